/** The rehearsal of a search goes the way that Lua goes: it ends where Lua's match does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { spanOf } from "../../../src/collections/node.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { LuaEngine } from "../../../src/scripts/engine.js";
import { Malformed, PatternSearch } from "../../../src/scripts/pattern-search.js";

const PIECES =
  String.raw`a b . %a %A %d %s %p %w %z %% %. [ab] [^a] [a-c] [%d-] []a] [a-] [^%s] * + - ? ( ) () $ ^ [ ] % %1 %2 %bab %b() %f[a] %f[%z]`.split(
    " ",
  );

const joined = (pieces: readonly string[], maxLength: number) =>
  fc.array(fc.constantFrom(...pieces), { maxLength }).map((some) => some.join(""));

function rehearsed(text: string, pattern: string): number | "malformed" {
  try {
    return new PatternSearch(latin1ToBytes(text), pattern, () => undefined).endOfMatch(0) ?? -1;
  } catch (error) {
    if (error instanceof Malformed) return "malformed";
    throw error;
  }
}

test("a rehearsal finds what Lua finds", async () => {
  const lua = await LuaEngine.load(() => 0);
  const name = lua.compiled.load(
    latin1ToBytes("return select(2, string.find(ARGV[1], '^' .. ARGV[2])) or -1"),
  );
  let matches = 0;
  const isSame = (text: string, pattern: string): void => {
    const args = [text, pattern].map((one) => spanOf(latin1ToBytes(one)));
    const found = lua.run(
      { name, keys: [], args, seed: 1, call: () => null, mayCall: () => true, log: () => {} },
      1,
    );
    // Lua sees that when the search is over.
    if (found instanceof MinikeyError && /unfinished capture/.test(found.message)) return;
    assert.equal(rehearsed(text, pattern), found instanceof MinikeyError ? "malformed" : found);
    if (typeof found === "number" && found > 0) matches += 1;
  };
  const texts = joined(["a", "a", "a", "b", "b", "c", "1", " ", "(", ")", "]", "-", "\0", "\xe9"], 8);
  fc.assert(fc.property(texts, joined(PIECES, 5), isSame), { numRuns: 30_000, seed: 1 });
  assert.ok(matches > 500, `${matches} matches`);
  for (const pattern of ["(a*)b%1", "(a+)(b?)%1%2", "()a%1", "(a-)%1b", "((a)a)b%2"])
    isSame("aabaab", pattern);
});
