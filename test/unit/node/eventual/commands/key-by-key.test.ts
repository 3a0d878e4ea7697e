/** Commands over several partitions of an eventual keyspace, amid others of their connection. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLevels, newContext } from "../../../../../sim/cluster/client.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { outcomeOf, partitionOfKey, pass, until } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

async function started(levels: ClientLevels = {}) {
  assert.equal(new Set(["a", "b", "c"].map((key) => partitionOfKey(key, 3))).size, 3);
  const { cluster, keyspace } = await eventualCluster(3);
  await pass(cluster, 2_000);
  const [sim] = cluster.nodes;
  const context = newContext({ keyspace, ...levels });
  const answers: unknown[] = [];
  let count = 0;
  const send = (...commands: string[]) => {
    for (const command of commands) {
      const i = count++;
      cluster.submissions.submit(sim, command.split(" "), context, (answer) => (answers[i] = answer));
    }
  };
  const answered = async () => {
    await until(cluster, "all are answered", () => Object.keys(answers).length === count);
    return answers;
  };
  return { cluster, keyspace, sim, context, send, answered };
}

test("they keep their order, and none waits for another", async () => {
  const { context, send, answered } = await started();
  send(
    "SET a 1",
    "MGET a b",
    "MSET a 2 b 2 c 2",
    "GET b",
    "EXISTS a b c",
    "DEL a b",
    "MGET c b a",
    "SET a 3",
  );
  assert.equal(context.order?.hasWaiting, false);
  assert.deepEqual(await answered(), ["OK", ["1", null], "OK", "2", 3, 2, ["2", null, null], "OK"]);
  assert.equal(context.order?.hasOpenWrites || context.order?.hasOpenReads, false);
});

test("a read of large values waits, so that it can be spread over turns", async () => {
  const { context, send, answered } = await started();
  const large = "x".repeat(600_000);
  send(`SET a ${large}`, `SET b ${large}`, "MGET a b c");
  assert.equal(context.order?.hasWaiting, true);
  assert.deepEqual(await answered(), ["OK", "OK", [large, large, null]]);
});

test("so does one that names a key twice", async () => {
  const { context, send, answered } = await started();
  send("SET a 1", "MGET a b a");
  assert.equal(context.order?.hasWaiting, true);
  assert.deepEqual(await answered(), ["OK", ["1", null, "1"]]);
});

const MANY = Array.from({ length: 5_000 }, (_, i) => `k${i}`);
const pairsOf = (value: string): string => MANY.map((key) => `${key} ${value}`).join(" ");

for (const writeLevel of ["one", "quorum"] as const) {
  test(`writes of very many keys keep their order at level ${writeLevel}`, async () => {
    const { send, answered } = await started({ writeLevel });
    send("SET k4999 before", `MSET ${pairsOf("1")} k0 last`, "MGET k0 k1 k4999");
    send(`DEL ${MANY.join(" ")} k0 missing`, "SET k4999 behind", "MGET k0 k4999", "DBSIZE");
    const expected = ["OK", "OK", ["last", "1", "1"], MANY.length, "OK", [null, "behind"], 1];
    assert.deepEqual(await answered(), expected);
  });
}

/** An `MSET` of many keys, of which another connection has seen the first and not the last. */
async function amidMany(levels?: ClientLevels) {
  const writer = await started(levels);
  const { cluster, sim, keyspace } = writer;
  const other = newContext({ keyspace });
  let seen: unknown = 0;
  const look = () =>
    cluster.submissions.submit(sim, ["EXISTS", "k0", "k4999"], other, (answer) => (seen = answer));
  writer.send(`MSET ${pairsOf("1")}`);
  await until(cluster, "a key is there", () => {
    if (seen === 0) look();
    return seen !== 0;
  });
  assert.equal(seen, 1);
  return writer;
}

test("other connections have their turns amid a write of very many keys", async () => {
  const { answered } = await amidMany();
  assert.deepEqual(await answered(), ["OK"]);
});

test("one that fails amid its keys does not claim that nothing was written", async () => {
  const { cluster, answered } = await amidMany({ writeLevel: "quorum" });
  for (const other of cluster.nodes.slice(1)) cluster.crash(other);
  const [answer] = await answered();
  assert(answer instanceof MinikeyError);
  assert.equal(answer.code, "OUTCOME_UNKNOWN");
});

test("what waits for other replicas counts towards its connection's pause", async () => {
  const { context, send, answered } = await started({ writeLevel: "quorum" });
  send(`SET a ${"x".repeat(100_000)}`);
  assert((context.order?.keptBytes ?? 0) > 100_000);
  await answered();
  assert.equal(context.order?.keptBytes, 0);
});

test("a reader of streams that would wait from now on is refused by its own name", async () => {
  const { cluster, sim } = await started();
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(sim);
  await outcomeOf(cluster, "it is selected", connection.send(["SELECT", "1"]));
  const reply = connection.send("XREAD BLOCK 10 STREAMS a $".split(" "));
  assert.match(String(await outcomeOf(cluster, "it is refused", reply)), /XREAD cannot be kept/);
});
