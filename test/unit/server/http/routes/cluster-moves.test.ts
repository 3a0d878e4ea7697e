/** `GET /cluster` of a whole node in a simulated cluster, whose time stands still while it is asked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterAnswer } from "../../../../../src/server/http/routes/cluster-answer.js";
import { ask, keysApart, startedCluster, until } from "../../../node/scenario.js";
import { startHarness } from "../harness.js";

const PARTITIONS = 4;

test("/cluster shows the moves with their progress and the time left, and none once they are over", async (t) => {
  const cluster = await startedCluster({ nodes: 2, newcomers: 1, partitions: PARTITIONS, distanceMs: 50 });
  const [first, second] = cluster.nodes;
  const node = first.node ?? assert.fail();
  for (const key of keysApart(PARTITIONS, PARTITIONS)) {
    const pairs = Array.from({ length: 10 }, (_, i) => [`{${key}}${i}`, "v".repeat(1_000)]);
    assert.equal(await ask(cluster, first, ["MSET", ...pairs.flat()]), "OK");
  }
  const { send } = await startHarness(t, { database: node });
  const shown = async () => {
    const answer = await send("GET", "/cluster");
    assert.equal(answer.status, 200, answer.text);
    return (answer.json() as ClusterAnswer).moves;
  };

  cluster.startSoon(second);
  await until(cluster, "a copy is under way, at a pace that is known", () => {
    const moves = node.moves();
    return moves?.secondsLeft !== undefined && moves.copies.some(({ copiedBytes }) => copiedBytes > 0);
  });
  const { copies, pace, secondsLeft } = (await shown()) ?? assert.fail("no moves are shown");
  const [{ to, state, bytes, copiedBytes }, ...later] = copies;
  assert.deepEqual([to, state], [second.id, "copying"]);
  assert(copiedBytes > 0 && copiedBytes <= bytes, `${copiedBytes} of ${bytes} bytes`);
  assert(later.length > 0 && later.every((copy) => copy.state === "waiting" && copy.copiedBytes === 0));
  assert.equal(pace, "gentle");
  assert(secondsLeft !== null && secondsLeft > 0, `${secondsLeft} s left`);

  await until(cluster, "all has moved", () => cluster.isInPlace && node.moves() === undefined, 60_000);
  assert.equal(await shown(), undefined);
});
