/** Transactions name pages by their numbers: the same commands must make the same pages in every version that reads the log. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { apply, machineOn, newStore, type Words } from "./partition-fixture.js";

const STEPS = 6_000;

/** All types grow to three levels, and shrink again. */
function commandsAt(step: number): Words[] {
  const chosen = (step * 7_919) % (STEPS / 2);
  const item = `item ${chosen}`.padEnd(20 + (chosen % 50), ".");
  if (step < STEPS / 2) {
    return [
      ["HSET", "hash", item, item],
      ["SADD", "set", item],
      ["ZADD", "zset", `${chosen % 97}`, item],
      [step % 3 === 0 ? "LPUSH" : "RPUSH", "list", item],
      ["XADD", "stream", `1-${step + 1}`, "field", item],
    ];
  }
  if (step % 5 === 0) return [["ZREMRANGEBYRANK", "zset", "10", "11"]];
  return [
    ["HDEL", "hash", item],
    ["SREM", "set", item],
    ["ZREM", "zset", item],
    step % 2 === 0 ? ["RPOP", "list"] : ["LREM", "list", "1", item],
    ["XDEL", "stream", `1-${chosen}`],
  ];
}

test("pages are split, joined and numbered as they always were", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  for (let step = 0; step < STEPS; step += 1) {
    apply(machine, { session: 1, sequence: step + 1, acked: step, commands: commandsAt(step) });
  }
  const digest = createHash("sha256");
  for (const table of ["data", "meta"] as const) {
    for (const [key, { bytes, start, end }] of store.range(table))
      digest.update(key).update(bytes.subarray(start, end));
  }
  assert.deepEqual(
    [machine.view.pages.made, digest.digest("hex").slice(0, 16)],
    [64_907, "40d507a1d04fc19b"],
  );
});
