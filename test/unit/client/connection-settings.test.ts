/** Commands that change a connection, given to a client of `connect`, whose connections come and go. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Client } from "../../../src/client/client.js";
import { type ConnectOptions, connect } from "../../../src/client/connect.js";
import type { MinikeyError } from "../../../src/core/errors.js";
import { startMemoryServer } from "../../support/memory-server.js";
import { PATIENCE_MS, waitFor } from "../../support/wait.js";
import { ScriptedNode } from "./scripted-node.js";

/** A node with the keyspace `carts`, number 4, and the users `ann` and `bob`, whose passwords are their names. */
async function start(t: TestContext, options: ConnectOptions = {}) {
  const server = await startMemoryServer();
  const admin = connect(server.address);
  // On a busy machine a password's hash may take longer than a connection has by default.
  const client = connect(server.address, { connectTimeoutMs: PATIENCE_MS, ...options });
  t.after(async () => {
    await Promise.all([admin.close(), client.close()]);
    await server.stop();
  });
  await admin.createKeyspace("carts");
  for (const user of ["ann", "bob"]) {
    await admin.command("ACL", "SETUSER", user, "on", `>${user}`, "~*", "&*", "+@all");
  }
  const loseConnection = async (): Promise<void> => {
    const id = Number(await client.command("CLIENT", "ID"));
    assert.equal(await admin.command("CLIENT", "KILL", "ID", id), 1);
  };
  return { admin, client, loseConnection, database: server.database };
}

/** As the node sees the client. */
async function stateOf(client: Client) {
  const [info, read, write] = await Promise.all([
    client.command("CLIENT", "INFO"),
    client.command("CONSISTENCY", "READ"),
    client.command("CONSISTENCY", "WRITE"),
  ]);
  const field = (name: string) => new RegExp(` ${name}=(\\w+)`).exec(info as string)?.[1];
  return { db: field("db"), user: field("user"), resp: field("resp"), read, write };
}

const ANN = { keyspace: "carts", username: "ann", password: "ann" };
const AS_ANN = { db: "4", user: "ann", resp: "3", read: "linearizable", write: "quorum" };

test("calls behind RESET are in the client's keyspace, with its login and at the level that they ask for", async (t) => {
  const { admin, client } = await start(t, ANN);
  const readLevel = () => client.request(["CONSISTENCY", "READ"], { readConsistency: "stale" }).then(String);
  const replies = await Promise.all([readLevel(), client.command("RESET"), client.put("k", "v")]);
  assert.deepEqual(replies, ["stale", "RESET", true]);
  assert.deepEqual([await admin.get("k"), await client.get("k")], [null, "v"]);
  assert.deepEqual(await stateOf(client), AS_ANN);
  const [, , level] = await Promise.all([readLevel(), client.command("reset"), readLevel()]);
  assert.equal(level, "stale");
});

test("what a caller has set holds on later connections, until RESET", async (t) => {
  const { client, loseConnection } = await start(t, ANN);
  const commands = ["SELECT 2", "AUTH bob bob", "HELLO 2", "CONSISTENCY READ stale", "consistency write ALL"];
  await Promise.all(commands.map((command) => client.command(...command.split(" "))));
  await loseConnection();
  assert.deepEqual(await stateOf(client), { db: "2", user: "bob", resp: "2", read: "stale", write: "all" });
  await client.command("RESET");
  assert.deepEqual(await stateOf(client), AS_ANN);
  await loseConnection();
  assert.deepEqual(await stateOf(client), AS_ANN);
});

test("a login by HELLO holds too, and what is refused changes nothing", async (t) => {
  const { client, loseConnection } = await start(t, ANN);
  await client.command("HELLO", 3, "SETNAME", "auth", "AUTH", "bob", new TextEncoder().encode("bob"));
  for (const command of ["AUTH ann wrong", "HELLO 2 AUTH ann wrong", "CONSISTENCY READ no", "RESET now"]) {
    await assert.rejects(client.command(...command.split(" ")));
  }
  await loseConnection();
  assert.deepEqual(await stateOf(client), { ...AS_ANN, user: "bob" });
});

test("a caller's level holds for calls that name none, and for no other", async (t) => {
  const { client } = await start(t);
  await client.command("CONSISTENCY", "WRITE", "all");
  await client.put("k", "v", { consistency: "one" });
  assert.equal(await client.command("CONSISTENCY", "WRITE"), "all");
  await client.command("CONSISTENCY", "WRITE", "default");
  assert.equal(await client.command("CONSISTENCY", "WRITE"), "quorum");

  const exact = { readConsistency: "linearizable" } as const;
  await client.request(["CONSISTENCY", "READ", "stale"], exact);
  assert.deepEqual(await client.request(["CONSISTENCY", "READ"], exact), Buffer.from("linearizable"));
});

test("one call's level is taken back before a login as a user who may set none", async (t) => {
  const { admin, client } = await start(t, ANN);
  await admin.command("ACL", "SETUSER", "bob", "-consistency");
  await client.get("k", { consistency: "stale" });
  await client.command("AUTH", "bob", "bob");
  assert.equal(await client.put("k", "v"), true);
});

test("calls behind QUIT are carried out", async (t) => {
  const { client } = await start(t, ANN);
  const calls = [client.command("QUIT"), client.mset({ a: "1", b: "2" }), client.mget(["a", "b"])];
  assert.deepEqual(await Promise.all(calls), ["OK", undefined, ["1", "2"]]);
});

test("a client goes on listening after RESET", async (t) => {
  const { client } = await start(t);
  const heard: string[] = [];
  await client.subscribe("news", (text) => heard.push(text));
  await client.command("RESET");
  assert.equal(await client.publish("news", "1"), 1);
  await waitFor("it is heard", () => heard.length === 1);
});

test("after HELLO 2 replies are those of RESP2, and keyspaces are still known", async (t) => {
  const { client } = await start(t);
  const keyspaces = await client.keyspaces();
  await Promise.all([client.command("HSET", "h", "a", "1"), client.command("HELLO", 2)]);
  assert.deepEqual(await client.command("HGETALL", "h"), ["a", "1"]);
  assert.deepEqual(await client.keyspaces(), keyspaces);
});

test("RESP2 and subscriptions exclude each other: messages would pass for replies", async (t) => {
  const { client } = await start(t);
  const stop = await client.subscribe("news", () => undefined);
  await assert.rejects(client.command("HELLO", 2), { code: "UNSUPPORTED" });
  await Promise.all([stop(), client.command("HELLO", 2)]);
  await assert.rejects(
    client.subscribe("news", () => undefined),
    { code: "UNSUPPORTED" },
  );
  assert.equal(await client.put("k", "v"), true);
});

/** A client whose remembered login, `bob`, is refused: his password is `new` now. */
async function startLockedOut(t: TestContext) {
  const { admin, client, loseConnection } = await start(t, ANN);
  await client.command("AUTH", "bob", "bob");
  await admin.command("ACL", "SETUSER", "bob", "resetpass", ">new");
  await loseConnection();
  // This one may still leave on the connection that is lost.
  await assert.rejects(client.get("k"));
  await assert.rejects(client.get("k"), { code: "WRONG_PASSWORD" });
  return client;
}

const outcomesOf = (client: Client, commands: readonly string[]): Promise<unknown[]> =>
  Promise.all(
    commands.map((command) =>
      client.command(...command.split(" ")).catch((error: MinikeyError) => error.code),
    ),
  );

test("RESET brings back a client whose remembered login is refused", async (t) => {
  const client = await startLockedOut(t);
  const outcomes = await outcomesOf(client, ["GET k", "RESET", "ACL WHOAMI"]);
  assert.deepEqual(outcomes, ["WRONG_PASSWORD", "RESET", "ann"]);
  const ready = client.command("QUIT").then(() => Promise.all([client.ready(), client.command("RESET")]));
  assert.deepEqual(await ready, [undefined, "RESET"]);
});

test("a new login brings back a client whose remembered one is refused, if the node accepts it", async (t) => {
  const client = await startLockedOut(t);
  assert.deepEqual(await outcomesOf(client, ["AUTH bob wrong", "GET k"]), [
    "WRONG_PASSWORD",
    "WRONG_PASSWORD",
  ]);
  await assert.rejects(client.command("HELLO", 4, "AUTH", "bob", "new"));
  await assert.rejects(client.get("k"), { code: "WRONG_PASSWORD" });
  const outcomes = await outcomesOf(client, ["GET k", "AUTH bob new", "ACL WHOAMI"]);
  assert.deepEqual(outcomes, ["WRONG_PASSWORD", "OK", "bob"]);
  assert.deepEqual(await stateOf(client), { ...AS_ANN, user: "bob" });
});

for (const command of ["RESET", "AUTH ann ann"]) {
  test(`${command} brings back a client whose user may not set the remembered level`, async (t) => {
    const { admin, client } = await start(t, ANN);
    await outcomesOf(client, ["AUTH bob bob", "CONSISTENCY READ stale"]);
    await admin.command("ACL", "SETUSER", "bob", "-consistency");
    await assert.rejects(client.get("k"), { code: "NO_PERMISSION" });
    await client.command(...command.split(" "));
    assert.equal(await client.command("ACL", "WHOAMI"), "ann");
  });
}

for (const command of ["RESET", "SELECT 0"]) {
  test(`${command} brings back a client whose selected keyspace is dropped`, async (t) => {
    let isDropped = false;
    const node = await ScriptedNode.start((received) => {
      if (received === "KEYSPACE LIST") return "*0\r\n";
      return isDropped && received === "SELECT 20" ? "-ERR DB index is out of range\r\n" : "+OK\r\n";
    });
    const client = connect(node.address);
    t.after(() => client.close().then(() => node.stop()));
    await outcomesOf(client, ["SELECT 20", "QUIT"]);
    isDropped = true;
    await assert.rejects(client.command("GET", "k"), /out of range/);
    await client.command(...command.split(" "));
    assert.equal(await client.command("GET", "k"), "OK");
  });
}

for (const command of ["AUTH bob bob", "SELECT 3"]) {
  test(`${command} changes nothing when its OK comes after its timeout`, async (t) => {
    let answerLate = (_reply: string): void => undefined;
    const late = new Promise<string>((resolve) => (answerLate = resolve));
    const node = await ScriptedNode.start((received) => (received === command ? late : "*0\r\n"));
    const client = connect(node.address, { stallMs: PATIENCE_MS });
    t.after(() => client.close().then(() => node.stop()));
    await client.ready();
    await assert.rejects(client.request(command.split(" "), { timeoutMs: 100 }));
    answerLate("+OK\r\n");
    await client.command("KEYS", "*");
    assert.equal(node.connections, 2);
    assert.deepEqual(
      node.received.filter((received) => received !== "KEYSPACE LIST"),
      [command, "KEYS *"],
    );
  });
}

test("WAIT on a new connection counts only replicas that have the writes of the one before", async (t) => {
  const { client, loseConnection, database } = await start(t);
  // Of three replicas, one never confirms.
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  await client.put("k", "v");
  await loseConnection();
  await client.ping();
  assert.equal(await client.command("WAIT", 2, 0), 1);
});

test("a client whose keyspace by number is gone takes a new connection, which finds the next of that number", async (t) => {
  const node = await ScriptedNode.start((received, { connections }) => {
    if (received === "KEYSPACE LIST") return "*0\r\n";
    return received === "GET k" && connections === 1 ? "-ERR no keyspace has the number 6\r\n" : "+OK\r\n";
  });
  const client = connect(node.address, { keyspace: 6 });
  t.after(() => client.close().then(() => node.stop()));
  await assert.rejects(client.command("GET", "k"), { code: "KEYSPACE_NOT_FOUND" });
  assert.equal(await client.command("GET", "k"), "OK");
});

test("in an eventual keyspace an early WAIT lowers no later count", async (t) => {
  const { admin, client, database } = await start(t, { keyspace: "likes" });
  await admin.createKeyspace("likes", { consistency: "eventual" });
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  assert.equal(await client.command("WAIT", 2, 0), 0);
  await client.put("k", "v", { consistency: "all" });
  assert.equal(await client.command("WAIT", 2, 0), 2);
});
