/** Commands that the node answers by itself keep their order among those of the data, on a cluster that takes its time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLua } from "../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { Transfers } from "../../../../src/server/backup/transfers.js";
import { outcomeOf, pass, startedCluster } from "../../node/scenario.js";

/** A keyspace is made within that time. */
const MAKING_MS = 5_000;

type Command = string | readonly string[];

const publishing = (message: string): Command => ["EVAL", `redis.call('PUBLISH', 'c', '${message}')`, "0"];

/** Connections to one node, and the messages that are published there. */
async function started() {
  await loadLua();
  const cluster = await startedCluster({ storage: "model", distanceMs: 20 });
  const [sim] = cluster.nodes;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const open = () => {
    const connection = connections.open(sim);
    const send = async (...commands: readonly Command[]) =>
      await Promise.all(
        commands.map(
          async (one) => await connection.send(typeof one === "string" ? one.split(" ") : one, MAKING_MS),
        ),
      );
    const ask = async (...commands: readonly Command[]) =>
      (await outcomeOf(cluster, "all are answered", send(...commands))) as unknown[];
    return { send, ask };
  };
  const heard: string[] = [];
  await outcomeOf(
    cluster,
    "it listens",
    sim.node?.pubsub.subscribe("channel", ["c", "__keyevent@0__:set"], {
      onMessage: ({ bytes, start, end }) => heard.push(bytes.latin1Slice(start, end)) > 0,
    }),
  );
  /** Kills the connection while all of these are under way. */
  const sendAndBreak = async (...commands: readonly Command[]) => {
    const [victim, killer] = [open(), open()];
    const [id] = await victim.ask("CLIENT ID");
    await killer.ask("PING");
    const replies = victim.send(...commands);
    await pass(cluster, 10);
    assert.deepEqual(await killer.ask(`CLIENT KILL ID ${String(id)}`), [1]);
    assert.equal(((await outcomeOf(cluster, "it is closed", replies)) as unknown[]).at(-1), undefined);
    await pass(cluster, 1_000);
  };
  return { heard, ask: open().ask, sendAndBreak };
}

const MESSAGES = [
  ...["MULTI", publishing("1"), "PUBLISH c 2", "EXEC", publishing("3")],
  ...["MULTI", publishing("4"), publishing("5"), "EXEC", "PUBLISH c 6", publishing("7")],
];

test("what scripts publish does not overtake the messages before it, nor is it overtaken", async () => {
  const { ask, heard, sendAndBreak } = await started();
  await ask("SET a 1", ...MESSAGES);
  assert.equal(heard.splice(0).join(""), "1234567");
  await sendAndBreak("SET a 1", ...MESSAGES);
  assert.equal(heard.join(""), "1234567");
});

test("a transaction with an INFO publishes behind the writes and messages before it", async () => {
  const { ask, heard } = await started();
  await ask("SET a 1", "PUBLISH c 1", "MULTI", "INFO server", "PUBLISH c 2", "EXEC");
  assert.deepEqual(heard, ["1", "2"]);
});

test("a transaction that only publishes does so also when its connection breaks", async () => {
  const { heard, sendAndBreak } = await started();
  await sendAndBreak("SET a 1", "MULTI", "PUBLISH c m", "EXEC");
  assert.deepEqual(heard, ["m"]);
});

test("FLUSHALL empties a keyspace that the write before it has made", async () => {
  const { ask } = await started();
  assert.deepEqual(await ask("SELECT 10", "SET k v", "FLUSHALL", "GET k"), ["OK", "OK", "OK", null]);
});

test("a keyspace is dropped behind the commands before that", async () => {
  const { ask } = await started();
  await ask("KEYSPACE CREATE doomed NUMBER 3", "SELECT 3", "SET k v");
  const writes = Array.from({ length: 5 }, () => ["KEYS k", "SET k v"]).flat();
  assert.deepEqual((await ask(...writes, "KEYSPACE DROP doomed")).slice(-3), [["k"], "OK", "OK"]);
});

test("a backup begins behind the writes before it", async (t) => {
  const { ask, heard } = await started();
  t.mock.method(Transfers.prototype, "beginBackup", () => Promise.resolve(heard.join()));
  assert.equal((await ask("SET a 1", "PUBLISH c written", "BACKUP START")).at(-1), "written");
});

test("notifications are switched off behind the writes before that, and not inside a transaction", async () => {
  const { ask, heard } = await started();
  const notify = (classes: string) => ["CONFIG", "SET", "notify-keyspace-events", classes];
  await ask(notify("E$"));
  const [, refusal] = await ask("MULTI", notify(""), "EXEC");
  assert.match(String(refusal), /CONFIG inside MULTI/);
  await ask("KEYS *", "KEYS *", "SET a 1", notify(""), "SET b 1");
  assert.deepEqual(heard, ["a"]);
});

test("a name that a transaction gives its connection is seen by the next command, and undoes no later one", async () => {
  const { ask } = await started();
  const replies = await ask(
    "MULTI",
    "SET a 1",
    "CLIENT SETNAME first",
    "EXEC",
    "CLIENT GETNAME",
    "CLIENT SETNAME second",
  );
  assert.deepEqual([replies[4], ...(await ask("CLIENT GETNAME"))], ["first", "second"]);
});
