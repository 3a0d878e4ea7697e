/**
 * Commands for those who run a server: what they do beyond their replies, which test/integration/command-sweep.test.ts
 * compares with redis-server's.
 */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { MinikeyError } from "../../../../src/core/errors.js";
import type { ClusterStatus, ReplySink } from "../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../src/platform/clock.js";
import type { Clock } from "../../../../src/ports/clock.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { RawConnection } from "../../../support/raw-replies.js";
import { decode, plainOf } from "../../../support/reply-text.js";

const open: { stop(): unknown }[] = [];

afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each.stop();
});

async function startServer(database?: MemoryDatabase, clock?: Clock): Promise<number> {
  const server = await startMemoryServer(0, database, clock);
  open.push(server);
  return Number(server.address.split(":")[1]);
}

interface Client {
  readonly connection: RawConnection;
  /** Sends the words of `line`. */
  readonly ask: (line: string) => Promise<unknown>;
}

async function connect(port: number): Promise<Client> {
  const connection = await RawConnection.open(port);
  open.push({ stop: () => connection.close() });
  return { connection, ask: async (line) => plainOf(decode(await connection.call(...line.split(" ")))) };
}

test("KEYSPACE ALTER changes the number of replicas, and nothing else", async () => {
  const { ask } = await connect(await startServer());
  assert.equal(await ask("KEYSPACE ALTER default replicas 5"), "OK");
  const [first] = (await ask("KEYSPACE LIST")) as readonly (readonly unknown[])[];
  assert.equal(first[first.indexOf("replicas") + 1], 5);
  for (const bad of [
    "default PARTITIONS 5",
    "default REPLICAS 0",
    "default REPLICAS x",
    "other REPLICAS 2",
  ]) {
    assert.match(String(await ask(`KEYSPACE ALTER ${bad}`)), /ERR/, bad);
  }
});

test("FLUSHALL empties all keyspaces, after what was sent before it and before what follows", async () => {
  const { ask, connection } = await connect(await startServer());
  for (const keyspace of [0, 1, 3]) {
    await ask(`SELECT ${keyspace}`);
    await ask("SET old 1");
  }
  connection.send(Buffer.from("SET late 1\r\nFLUSHALL ASYNC\r\nSET new 1\r\nKEYS *\r\n"));
  const replies = [];
  for (let i = 0; i < 4; i += 1) replies.push(plainOf(decode(await connection.reply())));
  assert.deepEqual(replies, ["OK", "OK", "OK", ["new"]]);
  for (const keyspace of [0, 1]) {
    await ask(`SELECT ${keyspace}`);
    assert.equal(await ask("DBSIZE"), 0);
  }
});

/** Refuses the second FLUSHDB. */
class HalfFlushed extends MemoryDatabase {
  #flushes = 0;

  override submit(...[args, context, sink]: Parameters<MemoryDatabase["submit"]>): void {
    if (args.text(0) === "FLUSHDB") this.#flushes += 1;
    if (this.#flushes === 2) refuse(sink);
    else super.submit(args, context, sink);
  }
}

const refuse = (sink: ReplySink): void => sink.onReply(new MinikeyError("NO_QUORUM", "no majority"));

test("a FLUSHALL that came half way says that its outcome is not known", async () => {
  const { ask } = await connect(await startServer(new HalfFlushed({ clock: systemClock() })));
  assert.equal(await ask("FLUSHALL"), "TIMEOUT not every keyspace was flushed: no majority");
});

/** A node that has just been started. */
class StartingNode extends MemoryDatabase {
  hasMap = false;

  override status(): ClusterStatus {
    return { ...super.status(), epoch: this.hasMap ? 1 : 0 };
  }
}

test("clients of a node that has just been started wait until it has found its cluster, and not for ever", async () => {
  const other = await connect(await startServer());
  for (const isFound of [true, false]) {
    const clock = new HandClock();
    const database = new StartingNode({ clock });
    const { ask } = await connect(await startServer(database, clock));
    let isAnswered = false;
    const answer = ask("PING").finally(() => {
      isAnswered = true;
    });
    clock.advance(1_000);
    // What came later to another server has been answered.
    for (let i = 0; i < 3; i += 1) await other.ask("PING");
    assert.equal(isAnswered, false);
    database.hasMap = isFound;
    clock.advance(isFound ? 10 : 4_000);
    assert.equal(await answer, "PONG");
  }
});

/** The node has not joined its cluster yet. */
class NewNode extends MemoryDatabase {
  override status(): ClusterStatus {
    return { ...super.status(), keyspaces: [] };
  }
}

test("a FLUSHALL is refused while the node knows no keyspaces", async () => {
  const { ask } = await connect(await startServer(new NewNode({ clock: systemClock() })));
  assert.equal(await ask("FLUSHALL"), "LOADING the node has not joined its cluster yet");
});

/** Keyspaces come in the order in which they were made, whatever their numbers. */
class LastMadeFirst extends MemoryDatabase {
  override status(): ClusterStatus {
    const status = super.status();
    return { ...status, keyspaces: status.keyspaces.toReversed() };
  }
}

test("INFO lists databases by their numbers", async () => {
  const { ask } = await connect(await startServer(new LastMadeFirst({ clock: systemClock() })));
  for (const number of [0, 2, 1]) {
    await ask(`SELECT ${number}`);
    await ask("SET a 1");
  }
  const info = String(await ask("INFO keyspace"));
  assert.deepEqual(info.match(/^db\d+/gm), ["db0", "db1", "db2"]);
});

test("READONLY, READWRITE and ASKING of a cluster's clients are accepted, and change nothing", async () => {
  const { ask } = await connect(await startServer());
  for (const line of ["READONLY", "ASKING", "READWRITE", "READONLY"]) assert.equal(await ask(line), "OK");
  assert.equal(await ask("SET a 1"), "OK");
  assert.equal(await ask("GET a"), "1");
  assert.match(String(await ask("READONLY x")), /^ERR wrong number of arguments/);
});

test("CLIENT KILL ends the connections that all filters match, the caller's only with SKIPME no", async () => {
  const port = await startServer();
  const caller = await connect(port);
  const addressOf = async ({ ask }: Client): Promise<string> =>
    /(?<= )addr=(\S+)/.exec(String(await ask("CLIENT INFO")))![1];
  const victim = async (): Promise<Client & { id: number; address: string }> => {
    const client = await connect(port);
    return { ...client, id: Number(await client.ask("CLIENT ID")), address: await addressOf(client) };
  };
  const byId = await victim();
  const byAddress = await victim();
  const byOldForm = await victim();
  const spared = await victim();
  assert.equal(await caller.ask(`CLIENT KILL ID ${byId.id} ADDR ${byAddress.address}`), 0);
  assert.equal(await caller.ask(`CLIENT KILL ID ${byId.id} TYPE normal USER default`), 1);
  await byId.connection.closed();
  assert.equal(await caller.ask(`CLIENT KILL LADDR 127.0.0.1:${port} ADDR ${byAddress.address}`), 1);
  await byAddress.connection.closed();
  assert.equal(await caller.ask(`CLIENT KILL ${byOldForm.address}`), "OK");
  await byOldForm.connection.closed();
  assert.equal(await caller.ask("CLIENT KILL TYPE replica"), 0);
  assert.equal(await spared.ask("PING"), "PONG");
  assert.equal(await caller.ask("CLIENT KILL TYPE normal SKIPME no"), 2, "the caller is told first");
  await spared.connection.closed();
  await caller.connection.closed();
});

test("CLIENT LIST shows what a client has said of itself, and its last command with the subcommand", async () => {
  const { ask } = await connect(await startServer());
  for (const line of ["CLIENT NO-EVICT on", "CLIENT NO-TOUCH on", "CLIENT SETINFO LIB-NAME mine"]) {
    assert.equal(await ask(line), "OK");
  }
  assert.match(String(await ask("CLIENT LIST")), / flags=eT .* cmd=client\|list .* lib-name=mine /);
  await ask("RESET");
  assert.match(String(await ask("CLIENT LIST")), / flags=N /);
});

test("ACL LOG numbers its entries, and says when each was made and last counted", async () => {
  const { ask } = await connect(await startServer());
  const beforeMs = Date.now();
  await ask("ACL SETUSER u on nopass +acl");
  await ask("AUTH u x");
  for (const line of ["GET a", "DEL a", "GET a"]) await ask(line);
  const entries = (await ask("ACL LOG")) as readonly (readonly unknown[])[];
  const all = (name: string) => entries.map((entry) => Number(entry[entry.indexOf(name) + 1]));
  assert.deepEqual(all("entry-id"), [0, 1]);
  const [[first, second], [last]] = [all("timestamp-created"), all("timestamp-last-updated")];
  assert.ok(beforeMs - 1_000 <= first && first <= second && second <= last);
});

test("CONFIG SET takes no name that every object has for a unit", async () => {
  const { ask } = await connect(await startServer());
  assert.match(String(await ask("CONFIG SET maxmemory 1constructor")), /must be a memory value/);
  assert.equal(await ask("CONFIG SET maxmemory 0GB"), "OK");
});

test("CONFIG SET does not read a number that is far too long", async () => {
  const { ask } = await connect(await startServer());
  const digits = "9".repeat(1_000);
  assert.match(String(await ask(`CONFIG SET timeout ${digits}`)), /couldn't be parsed into an integer/);
  assert.match(String(await ask(`CONFIG SET maxmemory ${digits}kb`)), /must be a memory value/);
});

test("CONFIG SET requirepass does not claim to have removed a password", async () => {
  const { ask } = await connect(await startServer());
  const remove = () => ask("CONFIG SET requirepass ");
  assert.equal(await remove(), "OK");
  assert.equal(await ask("ACL SETUSER default >secret"), "OK");
  assert.equal(await ask("AUTH secret"), "OK");
  assert.match(String(await remove()), /removed by ACL SETUSER default on nopass/);
  assert.equal(await ask("ACL SETUSER default on nopass"), "OK");
  assert.equal(await remove(), "OK");
});

test("CONFIG REWRITE is refused in the words that tools look for, and says why", async () => {
  const { ask } = await connect(await startServer());
  assert.match(
    String(await ask("CONFIG REWRITE")),
    /ERR The server is running without a config file that it may write: that of --config is only read$/,
  );
});

test("CONFIG GET gives the greatest integer back as it was set", async () => {
  const { ask } = await connect(await startServer());
  assert.equal(await ask("CONFIG SET slowlog-max-len 9223372036854775807"), "OK");
  assert.deepEqual(await ask("CONFIG GET slowlog-max-len"), ["slowlog-max-len", "9223372036854775807"]);
});

test("ACL LOG keeps as many entries as acllog-max-len says", async () => {
  const { ask } = await connect(await startServer());
  assert.deepEqual(await ask("CONFIG GET acllog-max-len"), ["acllog-max-len", "128"]);
  await ask("CONFIG SET acllog-max-len 2");
  for (const user of ["a", "b", "c"]) await ask(`AUTH ${user} x`);
  const entries = (await ask("ACL LOG")) as readonly (readonly unknown[])[];
  assert.deepEqual(
    entries.map((entry) => entry[entry.indexOf("username") + 1]),
    ["c", "b"],
  );
});

test("ACL LOG counts a script's denial once, however often the node runs the script", async (t) => {
  const database = new MemoryDatabase({ clock: systemClock() });
  const { scripts } = database;
  const carryOut = scripts.carryOut.bind(scripts);
  t.mock.method(scripts, "carryOut", (...run: Parameters<typeof carryOut>) => {
    carryOut(...run);
    return carryOut(...run);
  });
  const { ask, connection } = await connect(await startServer(database));
  await ask("ACL SETUSER u on nopass ~own +@all");
  await ask("AUTH u x");
  const logOf = async (script: string): Promise<string[]> => {
    await ask("ACL LOG RESET");
    await connection.call("EVAL", script, "0");
    const entries = (await ask("ACL LOG 1000")) as readonly (readonly unknown[])[];
    return entries.map(([, count, , , , context, , object]) => [count, context, object].join(" "));
  };
  assert.deepEqual(await logOf("for _, key in ipairs({'a', 'b', 'a'}) do redis.pcall('GET', key) end"), [
    "2 lua a",
    "1 lua b",
  ]);
  assert.deepEqual(
    await logOf("for i = 1, 200 do redis.pcall('GET', i) end"),
    Array.from({ length: 128 }, (_, i) => `1 lua ${200 - i}`),
  );
  // The second try reads what the first has written.
  assert.deepEqual(await logOf("redis.pcall('GET', 'try' .. redis.call('INCR', 'own'))"), [
    "1 lua try2",
    "1 lua try1",
  ]);
});

test("ACL LOG keeps only the beginning of a long key or user name", async () => {
  const { ask, connection } = await connect(await startServer());
  await ask("ACL SETUSER u on nopass ~own +@all");
  await ask("AUTH u x");
  await connection.call("EVAL", "for i = 1, 2 do redis.pcall('GET', ('k'):rep(5000) .. i) end", "0");
  await connection.call("GET", "g".repeat(5000));
  await connection.call("AUTH", "n".repeat(5000), "x");
  const entries = (await ask("ACL LOG")) as readonly (readonly unknown[])[];
  assert.deepEqual(
    entries.map(([, count, , , , , , object, , user]) => [count, object, user]),
    [
      [1, "AUTH", "n".repeat(1024)],
      [1, "g".repeat(1024), "u"],
      [2, "k".repeat(1024), "u"],
    ],
  );
});

test("CLUSTER MYSHARDID names the shard by its master", async () => {
  const { ask } = await connect(await startServer());
  assert.equal(await ask("CLUSTER MYSHARDID"), await ask("CLUSTER MYID"));
});

test("WAIT says how many other replicas certainly have the connection's writes", async () => {
  const database = new MemoryDatabase({ clock: systemClock() });
  const { ask } = await connect(await startServer(database));
  assert.equal(await ask("WAIT 1 0"), 0, "a node alone has no others");
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  assert.equal(await ask("WAIT 1 0"), 1, "a majority of three");
  assert.deepEqual(await ask("WAITAOF 1 1 0"), [1, 1]);
  await ask("CONSISTENCY WRITE all");
  assert.equal(await ask("WAIT 1 0"), 2);
  await database.createKeyspace({ name: "loose", consistency: "eventual", storage: "disk" });
  await ask("CONSISTENCY WRITE default");
  await ask("SELECT 4");
  assert.equal(await ask("WAIT 1 0"), 0, "one replica is enough there");
  await ask("CONSISTENCY WRITE quorum");
  assert.equal(await ask("WAIT 1 0"), 1);
});

/** A keyspace lies on as many of the nodes as it is to have replicas. */
class FewReplicas extends MemoryDatabase {
  override status(): ClusterStatus {
    const status = super.status();
    const partitions = status.partitions.map((partition) => ({
      ...partition,
      replicas: partition.replicas.slice(0, this.keyspaceById(partition.keyspace)!.replicas),
    }));
    return { ...status, partitions };
  }
}

test("INFO counts no more connected replicas than WAIT can, since Redisson's locks wait for them", async () => {
  const database = new FewReplicas({ clock: systemClock() });
  const { ask } = await connect(await startServer(database));
  database.respAddresses = [1, 2, 3, 4, 5].map((port) => `127.0.0.1:${port}`);
  const connectedIn = (info: unknown): number => Number(/^connected_slaves:(\d+)/m.exec(String(info))![1]);
  for (const replicas of [1, 3, 5]) {
    await ask(`KEYSPACE ALTER default replicas ${replicas}`);
    const connected = connectedIn(await ask("INFO ALL"));
    assert.equal(connected, replicas - 1);
    assert.deepEqual(await ask(`WAITAOF 1 ${connected} 1000`), [1, connected]);
  }
  database.gone.add(4);
  assert.equal(connectedIn(await ask("INFO replication")), 3, "a node that is gone is not connected");

  await database.createKeyspace({ name: "lone", consistency: "strong", storage: "disk" });
  await ask("KEYSPACE ALTER lone replicas 1");
  await ask(`SELECT ${database.keyspaceByName("lone")!.number}`);
  assert.equal(connectedIn(await ask("INFO replication")), 0, "of the connection's keyspace");
  await ask("MULTI");
  await ask("INFO replication");
  assert.equal(connectedIn(await ask("EXEC")), 0);
});

for (const write of ["SET k v", "EVAL return 0", "BLPOP k 0.01", "FLUSHALL"]) {
  test(`WAIT goes by the level that ${write} was sent at`, async () => {
    const database = new MemoryDatabase({ clock: systemClock() });
    const { ask } = await connect(await startServer(database));
    database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
    await ask(write);
    await ask("CONSISTENCY WRITE all");
    await ask(write);
    assert.equal(await ask("WAIT 2 10"), 1);
  });
}
