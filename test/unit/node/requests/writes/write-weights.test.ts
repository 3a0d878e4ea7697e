import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../../../../src/core/lists.js";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";
import { WriteWeights } from "../../../../../src/node/requests/writes/write-weights.js";
import { readOf } from "../../partition/partition-fixture.js";

test("members of a sorted set weigh twice as much as fields of a hash", () => {
  const weights = new WriteWeights(
    new WritePlaces(),
    () => undefined,
    () => true,
  );
  const weigh = (name: string): number => {
    const { spec, args } = readOf(name, "key", ...listOf(200, String));
    return weights.weigh(spec.opcode, args, "majority");
  };
  assert.deepEqual([weigh("HSET"), weigh("ZADD")], [202, 404]);
});

test("a long member weighs as several", () => {
  const weights = new WriteWeights(
    new WritePlaces(),
    () => undefined,
    () => true,
  );
  const weigh = (name: string, ...rest: string[]): number => {
    const { spec, args } = readOf(name, "key", ...rest, "m".repeat(25_600));
    return weights.weigh(spec.opcode, args, "majority");
  };
  assert.deepEqual([weigh("SADD"), weigh("ZADD", "1"), weigh("RPUSH")], [103, 208, 3]);
});

test("a write that answers its value weighs by that only where its batch has no budget", () => {
  const weights = new WriteWeights(
    new WritePlaces(),
    () => undefined,
    (level) => level === "majority",
  );
  const weigh = (name: string): number[] => {
    const { spec, args } = readOf(name, "key");
    return (["majority", "all"] as const).map((level) => weights.weigh(spec.opcode, args, level));
  };
  assert.deepEqual(
    [weigh("GETDEL"), weigh("PERSIST")],
    [
      [2, 66],
      [66, 66],
    ],
  );
});
