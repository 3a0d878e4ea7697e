import assert from "node:assert/strict";
import { test } from "node:test";
import type { WeighedView } from "../../../../../src/commands/types.js";
import { listOf } from "../../../../../src/core/lists.js";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";
import { WriteWeights } from "../../../../../src/node/requests/writes/write-weights.js";
import { readOf } from "../../partition/partition-fixture.js";

test("members of a sorted set weigh twice as much as fields of a hash", () => {
  const weights = new WriteWeights(new WritePlaces(), () => undefined);
  const weigh = (name: string): number => {
    const { spec, args } = readOf(name, "key", ...listOf(200, String));
    return weights.weigh(spec.opcode, args);
  };
  assert.deepEqual([weigh("HSET"), weigh("ZADD")], [202, 404]);
});

test("a long member weighs as several", () => {
  const weights = new WriteWeights(new WritePlaces(), () => undefined);
  const weigh = (name: string, ...rest: string[]): number => {
    const { spec, args } = readOf(name, "key", ...rest, "m".repeat(25_600));
    return weights.weigh(spec.opcode, args);
  };
  assert.deepEqual([weigh("SADD"), weigh("ZADD", "1"), weigh("RPUSH")], [103, 208, 3]);
});

test("the size of a value is expected in the reply of a write that answers it, where a replica tells it", () => {
  const view = { get: () => ({ start: 0, end: 5_000 }) } as unknown as WeighedView;
  const repliesOn = (localView: WeighedView | undefined): number[] => {
    const weights = new WriteWeights(new WritePlaces(), () => localView);
    return ["GETDEL", "PERSIST"].map((name) => {
      const { spec, args } = readOf(name, "key");
      weights.weigh(spec.opcode, args);
      return weights.replyBytes;
    });
  };
  assert.deepEqual(repliesOn(view), [5_000, 0]);
  assert.deepEqual(repliesOn(undefined), [0, 0]);
});
