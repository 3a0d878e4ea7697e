import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Glob } from "../../../src/commands/glob/glob.js";
import { PatternIndex } from "../../../src/commands/glob/pattern-index.js";

function matched(index: PatternIndex<string>, channel: string): string[] {
  const patterns: string[] = [];
  index.match(channel, (pattern) => patterns.push(pattern));
  return patterns;
}

const textOf = (...pieces: readonly string[]) =>
  fc.string({ unit: fc.constantFrom("a", "b", "a".repeat(63), ...pieces), maxLength: 4 });

test("a channel finds the patterns that match it, the oldest first, while they come and go", () => {
  const changes = fc.array(textOf("*", "?", "[ab]", "\\*"), { minLength: 60, maxLength: 60 });
  fc.assert(
    fc.property(changes, fc.array(textOf("*")), (patterns, channels) => {
      const index = new PatternIndex<string>();
      const present = new Set<string>();
      for (const pattern of patterns) {
        if (present.delete(pattern)) index.delete(pattern);
        else {
          present.add(pattern);
          index.add(pattern, pattern);
        }
      }
      for (const channel of channels) {
        const expected = [...present].filter((pattern) => new Glob(pattern).matches(channel));
        assert.deepEqual(matched(index, channel), expected);
      }
    }),
  );
});

test("of a pattern for each of many users, only that of the channel's user is tried", (t) => {
  const index = new PatternIndex<string>();
  for (let user = 0; user < 20_000; user += 1) index.add(`user:${user}:*`, `${user}`);
  const tries = t.mock.method(Glob.prototype, "matches").mock;
  assert.deepEqual([matched(index, "user:170:mail"), tries.callCount()], [["170"], 1]);
});

test("patterns with one prefix are found by what follows their wildcards, while they come and go", () => {
  const pieces = ["a", "b", "*", "?", "[ab]", "[^a]", "\\*"];
  const ends = fc.array(fc.string({ unit: fc.constantFrom(...pieces), maxLength: 5 }), {
    minLength: 200,
    maxLength: 200,
  });
  fc.assert(
    fc.property(ends, fc.array(textOf("*"), { minLength: 10 }), (patternEnds, channelEnds) => {
      const index = new PatternIndex<string>();
      const present = new Set<string>();
      for (const pattern of patternEnds.map((end) => `p*${end}`)) {
        if (present.delete(pattern)) index.delete(pattern);
        else {
          present.add(pattern);
          index.add(pattern, pattern);
        }
      }
      for (const channel of channelEnds.map((end) => `p${end}`)) {
        const expected = [...present].filter((pattern) => new Glob(pattern).matches(channel));
        assert.deepEqual(matched(index, channel), expected);
      }
    }),
    { numRuns: 30 },
  );
});

test("of a pattern for each of many users in any keyspace, few are tried", () => {
  const index = new PatternIndex<string>();
  for (let user = 0; user < 2_000; user += 1) index.add(`__keyspace@*__:user:${user}:*`, `${user}`);
  const users: string[] = [];
  const tried = index.match("__keyspace@0__:user:170:mail", (user) => users.push(user));
  assert.deepEqual([users, tried], [["170"], 17]);
});
