/** Reads that wait for a lock or a purge: they keep their order in their connection, and hold up no other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Expiry } from "../../../../../src/node/requests/expiry.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { replies } from "../../connections.js";
import { ask, pass, until } from "../../scenario.js";
import { lock, send, startRoles, untilAnswered } from "../roles.js";

for (const [what, command, answer] of [
  ["read", "GET {t}b", null],
  ["write", "SET {t}b mine GET", null],
] as const) {
  test(`a read that waits for a lock shows nothing that was written after its connection's next ${what}`, async (t) => {
    const { cluster, leader, follower } = await startRoles();
    const release = await lock(t, cluster, leader, "{t}a");
    const answers = send(cluster, follower, "GET {t}a", command);
    await pass(cluster, 600);
    await ask(cluster, leader, ["SET", "{t}b", "new"]);
    release();
    await ask(cluster, leader, ["SET", "{t}a", "new"]);
    await untilAnswered(cluster, answers);
    assert.deepEqual(answers, ["old", answer]);
  });
}

test("a read that waits for a purge shows nothing that was written after its connection's next read", async (t) => {
  const { cluster, leader, follower } = await startRoles();
  t.mock.method(Expiry.prototype, "run", () => undefined);
  await ask(cluster, leader, ["SET", "{t}a", "old", "PX", "20"]);
  await pass(cluster, 50);
  const purges = t.mock.method(Requests.prototype, "purgeKey").mock;
  const answers = send(cluster, follower, "GET {t}a", "GET {t}b");
  await until(cluster, "the purge is asked for", () => purges.callCount() > 0);
  send(cluster, leader, "SET {t}b new", "SET {t}a new");
  await untilAnswered(cluster, answers);
  assert.deepEqual(answers, [null, null]);
});

for (const before of ["PING", "SET other 1"]) {
  test(`the purge of a key that was due when it was watched behind ${before} is no change`, async (t) => {
    const { cluster, leader, follower } = await startRoles();
    t.mock.method(Expiry.prototype, "run", () => undefined);
    await ask(cluster, leader, ["SET", "k", "v", "PX", "20"]);
    await pass(cluster, 50);
    const commands = [before, "WATCH k", "GET k", "MULTI", "INCR k", "EXEC"].map((line) => line.split(" "));
    assert.deepEqual((await replies(cluster, follower, commands)).at(-1), [1]);
  });
}

test("on a node without a replica, a read that waits for a lock keeps none of other connections waiting", async (t) => {
  const { cluster, leader, outsider = assert.fail() } = await startRoles(4);
  const release = await lock(t, cluster, leader, "locked");
  const answers = Array.from({ length: 40 }, (_, i) =>
    send(cluster, outsider, i % 20 === 3 ? "GET locked" : "GET free"),
  );
  const waiting = () => answers.filter((each) => each.includes(undefined));
  await until(cluster, "the others are answered", () => waiting().length === 2, 1_500);
  release();
  await until(cluster, "all are answered", () => waiting().length === 0);
  assert.deepEqual(
    answers.flat(),
    answers.map((_, i) => (i % 20 === 3 ? "old" : null)),
  );
});

test("nor do reads of the locked key that come in many turns, each beside others", async (t) => {
  const { cluster, leader, outsider = assert.fail() } = await startRoles(4);
  const release = await lock(t, cluster, leader, "locked");
  const locked: unknown[][] = [];
  const free: unknown[][] = [];
  for (let turn = 0; turn < 20; turn += 1) {
    locked.push(send(cluster, outsider, "GET locked"));
    free.push(send(cluster, outsider, "GET free"));
    await pass(cluster, 5);
  }
  await until(cluster, "the others are answered", () => free.every(([answer]) => answer === null), 1_500);
  release();
  await until(cluster, "all are answered", () => locked.every(([answer]) => answer === "old"));
});
