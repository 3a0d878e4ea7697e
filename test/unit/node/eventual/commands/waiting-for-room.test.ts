/** A write of an eventual keyspace that has had to wait for its disk stays before the commands behind it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { EventualReplica } from "../../../../../src/node/eventual/replicas/replica.js";
import { pass, until } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

test("a read that comes when such a write is on its way to the disk finds it", async (t) => {
  const { cluster, keyspace } = await eventualCluster(3);
  await pass(cluster, 1_000);
  const [context, answers] = [newContext({ keyspace }), [] as unknown[]];
  const send = (...words: string[]) =>
    cluster.submissions.submit(cluster.nodes[0], words, context, (answer) => answers.push(answer));
  const room = t.mock.getter(EventualReplica.prototype, "hasRoom", () => false).mock;
  const writes = t.mock.method(EventualReplica.prototype, "write").mock;
  send("SET", "k", "v");
  await pass(cluster, 50);
  room.restore();
  await until(cluster, "the write is taken", () => writes.callCount() > 0);
  assert.equal(answers.length, 0);
  send("GET", "k");
  await until(cluster, "both are answered", () => answers.length === 2);
  assert.deepEqual(answers, ["OK", "v"]);
});
