/** Which reads share a lock, and which wait for one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { newContext } from "../../../../../sim/cluster/client.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import type { Route } from "../../../../../src/node/cluster/router.js";
import { STARVING_MS } from "../../../../../src/node/requests/lulls.js";
import { LockedReads } from "../../../../../src/node/requests/reads/locked-reads.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { keysApart, pass, pipeline, startedCluster, until } from "../../scenario.js";

const DEADLINE_MS = 5_000;

function start() {
  const time = { nowMs: 0 };
  const locks: { readonly keys: string; end(error?: Error): Promise<void> }[] = [];
  const reads = new LockedReads({
    clock: { atTurnEnd: queueMicrotask, monotonicMs: () => time.nowMs },
    deadlines: { isOver: (_, deadlineMs) => time.nowMs > deadlineMs },
    readLocked: (keys) =>
      new Promise((resolve, reject) => {
        const end = (error?: Error) => {
          if (error === undefined) resolve(new Map());
          else reject(error);
          return endOfTurn();
        };
        locks.push({ keys: keys.join(""), end });
      }),
  });
  const outcomes: string[] = [];
  /** In one turn. Each letter is a key. */
  const read = (...all: string[]) => {
    for (const keys of all) {
      reads.read(keys.split(""), { keyspace: {} } as Route, DEADLINE_MS).then(
        () => outcomes.push(keys),
        (error: MinikeyError) => outcomes.push(`${keys} ${error.code}`),
      );
    }
    return endOfTurn();
  };
  return { time, locks, locked: () => locks.map(({ keys }) => keys), outcomes, read };
}

test("reads with a key in common share a lock, and those that come later the next one", async () => {
  const { locks, locked, outcomes, read } = start();
  await read("ab", "bc", "xy");
  await read("ab", "ad", "uv");
  assert.deepEqual(locked(), ["abc", "xy", "uv"]);
  await locks[0].end();
  assert.deepEqual(outcomes, ["ab", "bc"]);
  assert.deepEqual(locked().slice(3), ["abd"]);
});

test("when a shared lock fails, each read tries its own", async () => {
  const { locks, locked, outcomes, read } = start();
  const refusal = new MinikeyError("OVERLOADED", "too much");
  await read("ab", "ac");
  await locks[0].end(refusal);
  await locks[1].end(refusal);
  await locks[2].end();
  assert.deepEqual(locked(), ["abc", "ab", "ac"]);
  assert.deepEqual(outcomes, ["ab OVERLOADED", "ac"]);
});

test("a read of many keys gets its turn among short ones that never all end at once", async () => {
  const { time, locks, locked, read } = start();
  await read("ab", "xy");
  await read("abxy");
  time.nowMs = STARVING_MS;
  await read("ab", "xy", "uv");
  await locks[0].end();
  await locks[1].end();
  assert.deepEqual(locked(), ["ab", "xy", "uv", "abxy"]);
});

test("a read whose time is over locks nothing", async () => {
  const { time, locks, locked, outcomes, read } = start();
  await read("ab");
  await read("bc");
  time.nowMs = DEADLINE_MS + 1;
  await locks[0].end();
  assert.deepEqual([locked(), outcomes], [["ab"], ["ab", "bc CONFLICT"]]);
});

test("many MGETs of keys that are written all the time ask for few locks", async (t) => {
  const cluster = await startedCluster({ partitions: 4, distanceMs: 0.5, storage: "model" });
  const keys = keysApart(4, 4);
  for (let i = 0; i < 24; i += 1) {
    const next = () =>
      cluster.submissions.submit(cluster.nodes[i % 3], ["INCR", keys[i % 4]], newContext(), next);
    next();
    await pass(cluster, 3);
  }
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const replies = Array.from({ length: 90 }, (_, i) =>
    pipeline(cluster, i % 3, [["MGET", ...keys, `own${i}`]]),
  );
  await until(cluster, "all are answered", () => replies.every(({ length }) => length === 1));
  assert(holds.callCount() > 0 && holds.callCount() <= 9, `${holds.callCount()} locks`);
  for (const [reply] of replies) assert.equal((reply as unknown[]).length, keys.length + 1, String(reply));
});
