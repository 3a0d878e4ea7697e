import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { Glob } from "../../../../src/commands/glob/glob.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";

/**
 * What a pattern means, said as simply as can be, without sets: a star takes any number of characters, tried
 * one by one.
 */
function meansMatch(pattern: string, text: string): boolean {
  if (pattern === "") return text === "";
  if (pattern[0] === "*") {
    for (let taken = 0; taken <= text.length; taken += 1) {
      if (meansMatch(pattern.slice(1), text.slice(taken))) return true;
    }
    return false;
  }
  if (text === "") return false;
  if (pattern[0] === "\\" && pattern.length > 1) {
    return pattern[1] === text[0] && meansMatch(pattern.slice(2), text.slice(1));
  }
  return (pattern[0] === "?" || pattern[0] === text[0]) && meansMatch(pattern.slice(1), text.slice(1));
}

const letters = (characters: string, maxLength: number) =>
  fc
    .array(fc.constantFrom(...Array.from(characters)), { minLength: 1, maxLength })
    .map((parts) => parts.join(""));

describe("glob patterns", () => {
  it("match what they mean", () => {
    fc.assert(
      fc.property(letters("ab*?\\", 8), letters("ab\\", 8), (pattern, text) => {
        assert.equal(new Glob(pattern).matches(text), meansMatch(pattern, text), `${pattern} on ${text}`);
      }),
      { numRuns: 5_000 },
    );
  });

  it("match sets of characters as redis-server does, the odd ones included", () => {
    const examples: readonly (readonly [string, string, boolean])[] = [
      ["[abc]", "b", true],
      ["[abc]", "d", false],
      ["[a-c]x", "bx", true],
      ["[c-a]", "b", true],
      ["[^a-c]", "b", false],
      ["[^a-c]", "d", true],
      ["[\\]]", "]", true],
      ["[a", "a", true],
      ["[a", "b", false],
      ["[", "[", false],
      ["[^", "x", true],
      ["[]", "]", false],
      ["[a-]", "a", true],
      ["[a-]", "-", false],
      ["\\", "\\", true],
      ["a\\*", "a*", true],
      ["[\xf0-\xff]", "\xf8", true],
    ];
    for (const [pattern, text, expected] of examples) {
      assert.equal(new Glob(pattern).matches(text), expected, `${pattern} on ${text}`);
    }
  });

  it("know what every match starts with", () => {
    fc.assert(
      fc.property(letters("ab*?[]\\", 8), letters("ab[", 8), (pattern, text) => {
        const glob = new Glob(pattern);
        if (glob.matches(text)) assert.ok(text.startsWith(glob.prefix));
      }),
      { numRuns: 2_000 },
    );
    assert.equal(new Glob("user:*").prefix, "user:");
    assert.equal(new Glob("us\\*r?").prefix, "us*r");
  });

  it("match any set of bytes, ranges compared as signed", () => {
    const byte = fc
      .integer({ min: 0, max: 255 })
      .filter((code) => !"\\]^-".includes(String.fromCharCode(code)));
    const signed = (code: number): number => (code < 128 ? code : code - 256);
    fc.assert(
      fc.property(fc.array(fc.tuple(byte, byte), { maxLength: 5 }), fc.boolean(), (ranges, isNegated) => {
        const inside = ranges.map(([one, other]) => String.fromCharCode(one, 0x2d, other)).join("");
        const glob = new Glob(`[${isNegated ? "^" : ""}${inside}]`);
        for (let code = 0; code < 256; code += 1) {
          const isInside = ranges.some(
            ([one, other]) => (signed(code) - signed(one)) * (signed(code) - signed(other)) <= 0,
          );
          assert.equal(glob.matches(String.fromCharCode(code)), isInside !== isNegated, `byte ${code}`);
        }
      }),
      { numRuns: 300 },
    );
  });

  it("find long segments in texts that nearly match everywhere", () => {
    const runs = (others: readonly string[], maxLength: number) =>
      fc
        .array(fc.tuple(fc.nat(70), fc.constantFrom(...others)), { minLength: 1, maxLength })
        .map((each) => each.map(([length, other]) => "a".repeat(length) + other).join(""));
    const segment = fc.oneof(runs(["b"], 3), runs(["b", "?", "[^a]", "[b\xff]", "\xff"], 3));
    fc.assert(
      fc.property(segment, segment, runs(["b", "b", "\xff"], 12), fc.nat(2), (one, other, text, tail) => {
        const pattern = `*${one}*${other}*${"?".repeat(tail)}`;
        const meaning = new RegExp(pattern.slice(1).replaceAll("?", ".").replaceAll("*", ".*"), "s");
        const padded = "a".repeat(300) + text;
        assert.equal(new Glob(pattern).matches(padded), meaning.test(padded), `${pattern} on ${padded}`);
      }),
      { numRuns: 2_000 },
    );
  });

  it("find a segment at whichever place the search changes its method", () => {
    for (const glob of [new Glob("*aaaaaaab*"), new Glob("*aaa?aaab*")]) {
      for (let length = 7; length < 300; length += 1)
        assert.ok(glob.matches(`${"a".repeat(length)}b`), `${length}`);
    }
  });

  it("read each byte of a text a few times, however long they are", () => {
    const run = "a".repeat(1_000);
    const text = "a".repeat(20_000);
    const patterns = [`*${run}b`, `*${run}b*`, `*${run}b${run}*`, `*${"?".repeat(1_000)}b*`];
    for (const pattern of [...patterns, `*${"[ab]".repeat(1_000)}b*`, `${"*a".repeat(600)}*b*`]) {
      let reads = 0;
      const charCodeAt = (at: number): number => {
        reads += 1;
        return text.charCodeAt(at);
      };
      assert.equal(
        new Glob(pattern).matches(Object.assign(new String(text), { charCodeAt }) as string),
        false,
      );
      assert.ok(reads <= 4 * text.length, `${reads} reads for ${pattern.slice(-12)}`);
    }
  });

  it("take memory of about their own size", { skip: IN_SHORT_RUNS }, () => {
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const usedBytes = (): number => {
      // The second frees the buffers of what the first has found.
      collect();
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      return heapUsed + arrayBuffers;
    };
    const kept: Glob[] = [];
    for (const unit of ["?", "[a]", "[^]", "a", "\\a", "*a"]) {
      const pattern = unit.repeat(1_000);
      const beforeBytes = usedBytes();
      for (let i = 0; i < 300; i += 1) kept.push(new Glob(pattern));
      const eachBytes = (usedBytes() - beforeBytes) / 300;
      assert.ok(eachBytes < 6 * pattern.length, `${eachBytes} bytes for 1,000 of ${unit}`);
    }
    assert.ok(kept.every((glob) => !glob.matches("")));
  });
});
