/** The ways to named items are held against what their commands really read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DryRun } from "../../../../src/node/preloading/dry-run.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { coldReplica, ITEMS, run, wordsOf } from "./cold-replica.js";

/** `@` is an item, and `%` a number. */
const COMMANDS = {
  hash: [
    "HGET @",
    "HMGET @",
    "HEXISTS @",
    "HSTRLEN @",
    "HSET @ %",
    "HMSET @ %",
    "HSETNX @ %",
    "HINCRBY @ 1",
    "HINCRBYFLOAT @ 1",
    "HDEL @",
  ],
  set: ["SADD @", "SISMEMBER @", "SMISMEMBER @", "SREM @"],
  zset: [
    "ZSCORE @",
    "ZMSCORE @",
    "ZRANK @",
    "ZREVRANK @",
    "ZADD % @",
    "ZINCRBY % @",
    "ZINCRBY 0 @",
    "ZREM @",
  ],
};

for (const [key, commands] of Object.entries(COMMANDS)) {
  test(`without a dry run, the pages are loaded that a command reads of a ${key}`, {
    skip: IN_SHORT_RUNS,
  }, async (t) => {
    const { machine, preload, coolDown, loaded, read, missed } = await coldReplica();
    const dryRuns = t.mock.method(DryRun.prototype, "rounds").mock;
    let drawn = 0;
    // A tenth of the items are new.
    const draw = () => (drawn = (drawn + 617) % (ITEMS + 200));
    for (const text of commands) {
      let inVain = 0;
      for (let i = 0; i < 30; i += 1) {
        const words = wordsOf(
          text
            .replace(" ", ` ${key} `)
            .replace("@", `#${draw()}`)
            .replace("%", `${draw() - 500}`),
        );
        coolDown();
        preload([words]);
        read.clear();
        run(machine, [words]);
        inVain += loaded.filter((page) => !read.has(page)).length;
      }
      assert(missed.size === 0 && inVain <= 3, `${text}: ${missed.size} missed, ${inVain} in vain`);
    }
    assert.equal(dryRuns.callCount(), 0);
  });
}

for (const lostAfter of [2, 3]) {
  test(`a way begins anew when its page of round ${lostAfter} is replaced`, async () => {
    const { machine, preload, coolDown, missed } = await coldReplica();
    const rank = [wordsOf("ZRANK zset #7")];
    preload(rank, (round) => {
      if (round !== lostAfter) return;
      run(machine, [wordsOf("ZADD zset 1500 #7")]);
      coolDown();
      missed.clear();
    });
    run(machine, rank);
    assert.equal(missed.size, 0);
  });
}

test("no way leads into a collection of another type, or on from a score that is none", async () => {
  const { preload, loaded } = await coldReplica();
  preload(["HGET list #7", "ZINCRBY hash 1 #7", "SREM stream #7", "ZADD zset high #7"].map(wordsOf));
  assert.deepEqual(loaded, []);
});
