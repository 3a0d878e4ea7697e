/**
 * What a server says of itself and of its clients: TIME, COMMAND, CLUSTER, CLIENT, INFO, CONFIG, in RESP2 and in
 * RESP3. That the replies are of the kinds that redis-server's are is in test/integration/differential.test.ts.
 */
import assert from "node:assert/strict";
import { afterEach, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../../../src/commands/check.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { SLOT_COUNT, slotOfKey } from "../../../../src/sharding/slots.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { RawConnection } from "../../../support/raw-replies.js";
import { type Decoded, decode, fieldsOf, plainOf } from "../../../support/reply-text.js";

const open: { stop(): unknown }[] = [];

afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each.stop();
});

const NODES = 3;
const PARTITIONS = 6;

interface Door {
  readonly port: number;
  readonly clock: HandClock;
  readonly database: MemoryDatabase;
  readonly connection: RawConnection;
  /** Sends the words of `line`. */
  readonly ask: (line: string) => Promise<Decoded>;
  readonly plain: (line: string) => Promise<unknown>;
}

async function openDoor(protocol: 2 | 3, clusterMasters?: "one" | "leaders"): Promise<Door> {
  const clock = new HandClock();
  const database = new MemoryDatabase({ clock, partitions: PARTITIONS });
  const server = await startRespServer({
    host: "127.0.0.1",
    port: 0,
    database,
    logger: new LogRecorder(),
    clock,
    limits: { valueBytesMax: DEFAULT_VALUE_BYTES_MAX },
    ...(clusterMasters === undefined ? {} : { clusterMasters }),
  });
  database.respAddresses = Array.from({ length: NODES }, (_, i) => `127.0.0.1:${server.port + i}`);
  const connection = await RawConnection.open(server.port);
  open.push({ stop: () => server.stop() }, { stop: () => connection.close() });
  await connection.call("HELLO", `${protocol}`);
  const ask = async (line: string): Promise<Decoded> => decode(await connection.call(...line.split(" ")));
  const plain = async (line: string): Promise<unknown> => plainOf(await ask(line));
  return { port: server.port, clock, database, connection, ask, plain };
}

const byNumber = (a: number, b: number): number => a - b;

/** Lines `name:value` by name. */
function linesOf(text: unknown): Map<string, string> {
  const lines = String(text)
    .split("\r\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 1)]));
}

/** Words `name=value` by name. */
function wordsOf(line: string): Map<string, string> {
  return new Map(
    line.split(" ").map((word) => [word.slice(0, word.indexOf("=")), word.slice(word.indexOf("=") + 1)]),
  );
}

for (const protocol of [2, 3] as const) {
  const map = protocol === 2 ? "*" : "%";
  const text = protocol === 2 ? "$" : "=";
  const set = protocol === 2 ? "*" : "~";

  describe(`in RESP${protocol}`, () => {
    it("TIME is the wall clock in seconds and the microseconds beyond", async () => {
      const { clock, plain } = await openDoor(protocol);
      const [seconds, micros] = (await plain("TIME")) as string[];
      assert.equal(Number(seconds) * 1_000 + Number(micros) / 1_000, clock.wallMs());
      clock.advance(1_234);
      const [later, laterMicros] = (await plain("TIME")) as string[];
      const passedMs =
        (Number(later) - Number(seconds)) * 1_000 + (Number(laterMicros) - Number(micros)) / 1_000;
      assert.equal(passedMs, 1_234);
    });

    it("COMMAND counts, lists, filters, describes and explains what the table holds", async () => {
      const { ask, plain } = await openDoor(protocol);
      const listed = COMMANDS.specs.filter((spec) => !spec.internal).map((spec) => spec.name.toLowerCase());
      assert.equal(await plain("COMMAND COUNT"), listed.length);
      assert.deepEqual(((await plain("COMMAND LIST")) as string[]).toSorted(), listed.toSorted());
      assert.deepEqual(((await plain("COMMAND LIST FILTERBY PATTERN getr*")) as string[]).toSorted(), [
        "getrange",
      ]);
      assert.ok(((await plain("COMMAND LIST FILTERBY ACLCAT write")) as string[]).includes("set"));
      assert.ok(!((await plain("COMMAND LIST FILTERBY ACLCAT write")) as string[]).includes("get"));
      assert.deepEqual(await plain("COMMAND LIST FILTERBY MODULE json"), []);
      assert.equal((await ask("COMMAND LIST FILTERBY")).type, "-");

      const info = await ask("COMMAND INFO mset nosuch");
      assert.equal(info.type, "*");
      const [mset, none] = (info as { items: readonly Decoded[] }).items;
      assert.equal(none.type, "null");
      const items = (mset as { items: readonly Decoded[] }).items;
      const [name, arity, flags, ...keys] = items.slice(0, 6);
      assert.deepEqual([name, arity, ...keys].map(plainOf), ["mset", -3, 1, -1, 2]);
      assert.equal(flags.type, set);
      assert.ok((plainOf(flags) as string[]).includes("write"));
      assert.equal((plainOf(await ask("COMMAND INFO")) as unknown[]).length, listed.length);

      const docs = await ask("COMMAND DOCS get nosuch set");
      assert.equal(docs.type, map);
      const fields = fieldsOf(docs);
      assert.deepEqual([...fields.keys()], ["get", "set"]);
      const get = fields.get("get");
      assert.ok(get !== undefined && get.type === map);
      assert.match(String(plainOf(fieldsOf(get).get("summary") ?? get)), /\w+ \w+/);
    });

    it("COMMAND GETKEYS finds the keys of a command, and refuses what has none", async () => {
      const { plain, ask } = await openDoor(protocol);
      assert.deepEqual(await plain("COMMAND GETKEYS GET a"), ["a"]);
      assert.deepEqual(await plain("COMMAND GETKEYS mset a 1 b 2"), ["a", "b"]);
      assert.deepEqual(await plain("COMMAND GETKEYS RENAME a b"), ["a", "b"]);
      for (const line of ["COMMAND GETKEYS PING", "COMMAND GETKEYS NOPE x", "COMMAND GETKEYS GET a b c"]) {
        assert.equal((await ask(line)).type, "-", line);
      }
    });

    it("CLUSTER KEYSLOT, MYID, NODES, SLOTS, SHARDS and INFO tell one story", async () => {
      const { ask, plain, port } = await openDoor(protocol, "one");
      assert.equal(await plain("CLUSTER KEYSLOT hello"), slotOfKey("hello"));
      assert.equal(await plain("CLUSTER KEYSLOT 123456789"), 12_739);
      assert.equal(await plain("CLUSTER KEYSLOT {123456789}x"), 12_739);
      const myId = String(await plain("CLUSTER MYID"));
      assert.match(myId, /^[0-9a-f]{40}$/);

      const nodes = await ask("CLUSTER NODES");
      assert.equal(nodes.type, text);
      const lines = String(plainOf(nodes)).trimEnd().split("\n");
      assert.equal(lines.length, NODES);
      const parsed = lines.map((line) => line.split(" "));
      const [master, ...others] = parsed;
      assert.deepEqual(
        [master[0], master[1], master[2], master[7], master[8]],
        [myId, `127.0.0.1:${port}@0`, "myself,master", "connected", `0-${SLOT_COUNT - 1}`],
      );
      assert.deepEqual(
        others.map(([, address, flags, of, , , , link, slots]) => [address, flags, of, link, slots]),
        [1, 2].map((i) => [`127.0.0.1:${port + i}@0`, "slave", myId, "connected", undefined]),
      );

      const ids = parsed.map(([id]) => id);
      const slots = await plain("CLUSTER SLOTS");
      assert.deepEqual(slots, [
        [0, SLOT_COUNT - 1, ...ids.map((id, i) => ["127.0.0.1", port + i, id, ["name", `n${i + 1}`]])],
      ]);

      const shards = await ask("CLUSTER SHARDS");
      assert.equal(shards.type, "*");
      const [shard, ...none] = (shards as { items: readonly Decoded[] }).items;
      assert.deepEqual([shard.type, none], [map, []]);
      const fields = fieldsOf(shard);
      assert.deepEqual(plainOf(fields.get("slots")!), [0, SLOT_COUNT - 1]);
      const shardNodes = (fields.get("nodes") as { items: readonly Decoded[] }).items;
      assert.deepEqual(
        shardNodes.map((node) =>
          ["id", "port", "ip", "role", "health"].map((name) => plainOf(fieldsOf(node).get(name)!)),
        ),
        ids.map((id, i) => [id, port + i, "127.0.0.1", i === 0 ? "master" : "replica", "online"]),
      );

      const replicas = (await plain(`CLUSTER REPLICAS ${myId}`)) as string[];
      assert.deepEqual(replicas, lines.slice(1));
      assert.equal((await ask(`CLUSTER REPLICAS ${ids[1]}`)).type, "-", "it is no master");
      const links = (await ask("CLUSTER LINKS")) as { items: readonly Decoded[] };
      assert.deepEqual(
        links.items.map((link) => plainOf(fieldsOf(link).get("node")!)),
        [ids[1], ids[1], ids[2], ids[2]],
      );

      const info = await ask("CLUSTER INFO");
      assert.equal(info.type, text);
      const facts = linesOf(plainOf(info));
      assert.deepEqual(
        ["cluster_state", "cluster_slots_ok", "cluster_known_nodes", "cluster_size"].map((name) =>
          facts.get(name),
        ),
        ["ok", `${SLOT_COUNT}`, `${NODES}`, "1"],
      );
      assert.deepEqual(await plain("ROLE"), [
        "master",
        0,
        [1, 2].map((i) => ["127.0.0.1", `${port + i}`, "0"]),
      ]);
      const replication = linesOf(await plain("INFO replication"));
      // StackExchange.Redis refuses SELECT in a cluster; redis-py's client of clusters wants one.
      assert.equal(linesOf(await plain("INFO server")).get("redis_mode"), "standalone");
      assert.equal(linesOf(await plain("INFO cluster")).get("cluster_enabled"), "1");
      assert.deepEqual(
        ["role", "connected_slaves"].map((name) => replication.get(name)),
        ["master", "2"],
      );
      for (const line of ["CLUSTER KEYSLOT", "CLUSTER COUNTKEYSINSLOT 99999", "CLUSTER NOPE"]) {
        assert.equal((await ask(line)).type, "-", line);
      }
    });

    it("CLUSTER leaves out nodes that are gone, and sends clients on from a node that is cut off", async () => {
      const { database, plain, ask, port } = await openDoor(protocol, "one");
      const ports = async (): Promise<unknown[]> => {
        const [[, , ...nodes]] = (await plain("CLUSTER SLOTS")) as [[number, number, ...[string, number][]]];
        return nodes.map(([, nodePort]) => nodePort);
      };
      assert.deepEqual(await ports(), [port, port + 1, port + 2]);
      database.gone.add(1);
      assert.deepEqual(await ports(), [port, port + 2]);
      assert.match(String(await plain("CLUSTER NODES")), / slave,fail \w+ 0 0 1 disconnected\n$/);
      database.gone.add(2);
      for (const line of ["CLUSTER SLOTS", "CLUSTER SHARDS"]) {
        assert.match((await ask(line)).type === "-" ? String(await plain(line)) : "", /^CLUSTERDOWN /, line);
      }
      const [own] = String(await plain("CLUSTER NODES")).split("\n");
      assert.match(own, /myself,master - 0 0 1 connected$/, "no slots");
      // An eventual keyspace needs no majority.
      const { id } = await database.createKeyspace({ name: "s", consistency: "eventual", storage: "disk" });
      await plain(`SELECT ${id}`);
      assert.deepEqual(await ports(), [port]);
    });

    it("CLUSTER shows each leader as the master of its slots", async () => {
      const { database, plain, port } = await openDoor(protocol);
      const masters = async (): Promise<Map<number, number>> => {
        const rows = (await plain("CLUSTER SLOTS")) as [number, number, [string, number]][];
        const slots = new Map<number, number>();
        let next = 0;
        for (const [first, last, [, masterPort], ...others] of rows) {
          assert.deepEqual([first, others], [next, []]);
          next = last + 1;
          slots.set(masterPort, (slots.get(masterPort) ?? 0) + next - first);
        }
        assert.equal(next, SLOT_COUNT);
        const lines = String(await plain("CLUSTER NODES"))
          .trimEnd()
          .split("\n");
        const serving = lines.map((line) => line.split(" ")).filter((words) => words.length > 8);
        assert.deepEqual(
          serving.map(([, address, flags]) => [
            Number(/:(\d+)@/.exec(address)?.[1]),
            flags.includes("master"),
          ]),
          [...slots.keys()].toSorted(byNumber).map((each) => [each, true]),
        );
        assert.equal(((await plain("CLUSTER SHARDS")) as unknown[]).length, NODES);
        return slots;
      };
      assert.deepEqual([...(await masters()).keys()].toSorted(byNumber), [port, port + 1, port + 2]);
      assert.equal(
        ((await plain("ROLE")) as [string, number, unknown[]])[2].length,
        2,
        "the others are copies",
      );
      const own = (await masters()).get(port) ?? 0;
      database.gone.add(1);
      const after = await masters();
      assert.deepEqual([...after.keys()].toSorted(byNumber), [port, port + 2]);
      assert.ok((after.get(port) ?? 0) > own, "this node stands in for the one that is gone");
    });

    it("CLUSTER PARTITIONS tells who leads and who replicates which slots", async () => {
      const { database, plain } = await openDoor(protocol);
      type Row = [number, number, ...[string, number, string, string[]][]];
      const leaders = async (): Promise<string[]> => {
        const rows = (await plain("CLUSTER PARTITIONS")) as Row[];
        assert.equal(
          rows.reduce((sum, [first, last]) => sum + last - first + 1, 0),
          SLOT_COUNT,
        );
        for (const [, , ...nodes] of rows) assert.equal(nodes.length, NODES);
        return [...new Set(rows.map(([, , [, , , [, name]]]) => name))].sort();
      };
      assert.deepEqual(await leaders(), ["n1", "n2", "n3"]);
      // Nobody leads there: the first replica that is up stands in front.
      const { id } = await database.createKeyspace({ name: "s", consistency: "eventual", storage: "disk" });
      await plain(`SELECT ${id}`);
      assert.deepEqual(await leaders(), ["n1", "n2", "n3"]);
      database.gone.add(1);
      assert.deepEqual(await leaders(), ["n1", "n3"]);
      assert.equal(linesOf(await plain("CLUSTER INFO")).get("cluster_state"), "ok");
    });

    it("CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT find the keys of a slot", async () => {
      const { plain, ask } = await openDoor(protocol);
      for (const key of ["{a}1", "{a}2", "{a}3", "b", "c"]) await plain(`SET ${key} 1`);
      const slot = slotOfKey("a");
      assert.equal(await plain(`CLUSTER COUNTKEYSINSLOT ${slot}`), 3);
      assert.deepEqual(await plain(`CLUSTER GETKEYSINSLOT ${slot} 10`), ["{a}1", "{a}2", "{a}3"]);
      assert.deepEqual(await plain(`CLUSTER GETKEYSINSLOT ${slot} 1`), ["{a}1"]);
      assert.equal(await plain(`CLUSTER COUNTKEYSINSLOT ${slot + 1}`), 0);
      assert.equal((await ask(`CLUSTER GETKEYSINSLOT ${slot} -1`)).type, "-");
    });

    it("INFO counts reads of collections, too", async () => {
      const { plain } = await openDoor(protocol);
      for (const line of ["HSET h f v", "RPUSH l f", "SADD s f", "ZADD z 0 f", "XADD x 1-1 f v"])
        await plain(line);
      const reads = [
        ...["HGET h f", "HMGET h g f", "HGETALL h", "HSCAN h 0", "LRANGE l 0 -1", "LPOS l f", "SMEMBERS s"],
        ...["SISMEMBER s f", "ZSCORE z f", "ZRANK z f", "ZRANGE z 0 -1 WITHSCORES", "XRANGE x - +", "XLEN x"],
      ];
      const counts = async () => {
        const stats = linesOf(await plain("INFO stats"));
        return [Number(stats.get("keyspace_hits")), Number(stats.get("keyspace_misses"))];
      };
      for (const line of reads) await plain(line);
      assert.deepEqual(await counts(), [reads.length, 0]);
      for (const line of reads) await plain(line.replace(" ", " no-"));
      assert.deepEqual(await counts(), [reads.length, reads.length]);
    });

    it("HOTKEYS sees the keys of scripts, transactions and blocking commands, and no channels", async () => {
      const { plain } = await openDoor(protocol);
      // A key that a script does not declare is not seen.
      const script = "EVAL redis.call('RPUSH','blocked','x') 1 scripted";
      const lines = [script, "MULTI", "INCR queued", "EXEC", "BLPOP blocked 0"];
      for (const line of [...lines, "SPUBLISH channel x"]) await plain(line);
      const names = JSON.stringify(await plain("HOTKEYS")).match(/scripted|queued|blocked|channel/g);
      assert.deepEqual(names?.toSorted(), ["blocked", "queued", "scripted"]);
    });

    it("INFO counts the keys that reads found, and those that they did not", async () => {
      const { plain, database } = await openDoor(protocol);
      await plain("SET a 1");
      const reads = ["GET a", "GET x", "MGET a x a", "EXISTS a x", "TTL a", "TTL x", "TYPE a", "TYPE x"];
      for (const line of [...reads, "STRLEN a", "STRLEN x", "GETRANGE a 0 1", "GETRANGE x 0 1", "GET"])
        await plain(line);
      database.expiredKeys = 4;
      const stats = linesOf(await plain("INFO stats"));
      assert.deepEqual(
        ["keyspace_hits", "keyspace_misses", "expired_keys"].map((name) => stats.get(name)),
        ["8", "7", "4"],
      );
      await plain("CONFIG RESETSTAT");
      database.expiredKeys += 1;
      const anew = linesOf(await plain("INFO stats"));
      assert.deepEqual([anew.get("keyspace_hits"), anew.get("expired_keys")], ["0", "1"]);
      const memory = linesOf(await plain("INFO memory"));
      const sizes = ["used_memory", "used_memory_peak", "total_system_memory"].map((name) =>
        Number(memory.get(name)),
      );
      assert.ok(sizes[0] > 0 && sizes[0] <= sizes[1] && sizes[1] <= sizes[2], sizes.join());
      assert.match(memory.get("used_memory_peak_human") ?? "", /^[0-9.]+M$/);
    });

    it("CLIENT names, describes and lists connections", async () => {
      const { ask, plain, port } = await openDoor(protocol);
      const id = Number(await plain("CLIENT ID"));
      assert.equal((await ask("CLIENT GETNAME")).type, "null");
      assert.equal(await plain("CLIENT SETNAME tester"), "OK");
      assert.equal(await plain("CLIENT GETNAME"), "tester");
      assert.equal((await ask("CLIENT SETNAME two\nlines")).type, "-");
      assert.equal(await plain("CLIENT SETINFO LIB-NAME mylib"), "OK");
      assert.equal(await plain("CLIENT SETINFO lib-ver 1.2.3"), "OK");
      assert.equal((await ask("CLIENT SETINFO NOPE x")).type, "-");
      await plain("SELECT 2");

      const info = await ask("CLIENT INFO");
      assert.equal(info.type, text);
      const words = wordsOf(String(plainOf(info)).trimEnd());
      assert.deepEqual(
        ["id", "laddr", "name", "db", "cmd", "resp", "lib-name", "lib-ver"].map((name) => words.get(name)),
        [`${id}`, `127.0.0.1:${port}`, "tester", "2", "client|info", `${protocol}`, "mylib", "1.2.3"],
      );
      assert.match(words.get("addr") ?? "", /^127\.0\.0\.1:\d+$/);

      const other = await RawConnection.open(port);
      open.push({ stop: () => other.close() });
      const otherId = Number(plainOf(decode(await other.call("CLIENT", "ID"))));
      assert.ok(otherId > id);
      const ids = async (line: string): Promise<(string | undefined)[]> => {
        const list = await ask(line);
        assert.equal(list.type, text);
        const all = String(plainOf(list)).trimEnd();
        return all === "" ? [] : all.split("\n").map((each) => wordsOf(each).get("id"));
      };
      assert.deepEqual(await ids("CLIENT LIST"), [`${id}`, `${otherId}`]);
      assert.deepEqual(await ids(`CLIENT LIST ID ${otherId} 99999`), [`${otherId}`]);
      assert.deepEqual(await ids("CLIENT LIST TYPE NORMAL"), [`${id}`, `${otherId}`]);
      assert.deepEqual(await ids("CLIENT LIST TYPE pubsub"), []);
      for (const line of [
        "CLIENT LIST TYPE nosuch",
        "CLIENT LIST ID x",
        "CLIENT LIST ID",
        "CLIENT LIST FOO",
      ]) {
        assert.equal((await ask(line)).type, "-", line);
      }
    });

    it("INFO has sections, of which some can be asked for", async () => {
      const { ask, plain, connection, port } = await openDoor(protocol);
      assert.equal((await ask("INFO")).type, text);
      const titles = async (line: string): Promise<string[]> =>
        [...String(await plain(line)).matchAll(/^# (\w+)\r$/gm)].map(([, title]) => title);
      const all = [
        "Server",
        "Clients",
        "Memory",
        "Persistence",
        "Stats",
        "Replication",
        "CPU",
        "Modules",
        "Errorstats",
        "Cluster",
        "Keyspace",
      ];
      for (const line of ["INFO", "INFO all", "INFO DEFAULT", "INFO everything"]) {
        assert.deepEqual(await titles(line), all, line);
      }
      assert.deepEqual(await titles("INFO memory SERVER"), ["Server", "Memory"]);
      assert.equal(await plain("INFO nosuch"), "");
      const server = linesOf(await plain("INFO server"));
      assert.equal(server.get("redis_version"), "7.0.15");
      assert.equal(server.get("tcp_port"), `${port}`);
      const before = Number(linesOf(await plain("INFO stats")).get("total_commands_processed"));
      await connection.call("SET", "a", "1");
      await connection.call("SELECT", "2");
      await connection.call("MSET", "a", "1", "b", "2");
      const after = Number(linesOf(await plain("INFO stats")).get("total_commands_processed"));
      assert.equal(after - before, 4);
      const keyspace = linesOf(await plain("INFO keyspace"));
      assert.deepEqual(
        [...keyspace],
        [
          ["db0", "keys=1,expires=0,avg_ttl=0"],
          ["db2", "keys=2,expires=0,avg_ttl=0"],
        ],
      );
      await connection.call("EXPIRE", "a", "100");
      assert.equal(linesOf(await plain("INFO keyspace")).get("db2"), "keys=2,expires=1,avg_ttl=100000");
      await connection.call("EXPIRE", "b", "50");
      assert.equal(linesOf(await plain("INFO keyspace")).get("db2"), "keys=2,expires=2,avg_ttl=75000");
    });

    it("INFO counts errors by their first word, until CONFIG RESETSTAT", async () => {
      const { plain } = await openDoor(protocol);
      await plain("NOSUCH");
      await plain("INCR");
      await plain("KV.PUT d json any 0 0 {}");
      await plain("INCR d");
      assert.deepEqual(
        [...linesOf(await plain("INFO errorstats"))],
        [
          ["errorstat_ERR", "count=2"],
          ["errorstat_WRONGTYPE", "count=1"],
        ],
      );
      assert.equal(linesOf(await plain("INFO stats")).get("total_error_replies"), "3");
      assert.equal(await plain("CONFIG RESETSTAT"), "OK");
      assert.equal(linesOf(await plain("INFO stats")).get("total_error_replies"), "0");
      assert.equal(linesOf(await plain("INFO stats")).get("total_commands_processed"), "2");
    });

    it("INFO tells of eventual keyspaces when there are any", async () => {
      const { database, plain } = await openDoor(protocol);
      assert.doesNotMatch(String(await plain("INFO")), /# Eventual/);
      assert.equal(await plain("INFO eventual"), "");
      const counts = {
        lag: 9,
        lagMax: 8,
        hints: 7,
        tombstones: 6,
        readRepairs: 5,
        comparisons: 4,
        repaired: 3,
      };
      const lastRepair = {
        partition: 0,
        with: undefined,
        finishedMs: 1_234,
        durationMs: 1,
        recordsTaken: 20,
        recordsGiven: 3,
        bytes: 99,
      };
      database.replication = [
        { keyspace: keyspaceId(1), ...counts, lastRepair },
        { keyspace: keyspaceId(4), ...counts, lag: 0, lastRepair: undefined },
      ];
      assert.deepEqual(
        [...linesOf(await plain("INFO eventual"))],
        [
          [
            "db1",
            "lag=9,lag_max=8,hints=7,tombstones=6,read_repairs=5,comparisons=4,repaired=3," +
              "last_repair_ms=1234,last_repair_records=23,last_repair_bytes=99",
          ],
          [
            "db4",
            "lag=0,lag_max=8,hints=7,tombstones=6,read_repairs=5,comparisons=4,repaired=3," +
              "last_repair_ms=0,last_repair_records=0,last_repair_bytes=0",
          ],
        ],
      );
      assert.doesNotMatch(String(await plain("INFO server")), /# Eventual/);
      assert.match(String(await plain("INFO")), /# Cluster\r\n[^#]*# Eventual\r\ndb1:/);
    });

    it("CONFIG SET timeout has idle clients disconnected, and no others", async () => {
      const { clock, plain, port } = await openDoor(protocol);
      const idle = await RawConnection.open(port);
      open.push({ stop: () => idle.close() });
      await idle.call("PING");
      clock.advance(100_000);
      assert.equal(await plain("CONFIG SET timeout 10"), "OK");
      assert.deepEqual(await plain("CONFIG GET timeout"), ["timeout", "10"]);
      clock.advance(1_000);
      await idle.closed();
      assert.equal(await plain("PING"), "PONG");
    });

    it("commands take patterns of 64 KiB, and refuse longer ones", async () => {
      const { ask } = await openDoor(protocol);
      await ask("HSET h f 1");
      await ask("ZADD z 1 m");
      const longest = "?".repeat(65_536);
      const ofData = ["KEYS", "SCAN 0 MATCH", "HSCAN h 0 MATCH", "ZSCAN z 0 MATCH"];
      for (const start of [...ofData, "CONFIG GET", "PUBSUB CHANNELS", "COMMAND LIST FILTERBY PATTERN"]) {
        assert.notEqual((await ask(`${start} ${longest}`)).type, "-", start);
        const refusal = { type: "-", text: "ERR a pattern has at most 65536 bytes" };
        assert.deepEqual(await ask(`${start} ${longest}?`), refusal, start);
      }
    });

    it("CONFIG GET takes patterns, several, in any case", async () => {
      const { ask } = await openDoor(protocol);
      const got = async (line: string): Promise<Record<string, unknown>> => {
        const reply = await ask(line);
        assert.equal(reply.type, map);
        return Object.fromEntries([...fieldsOf(reply)].map(([name, value]) => [name, plainOf(value)]));
      };
      assert.deepEqual(await got("CONFIG GET maxmemory"), { maxmemory: "0" });
      assert.deepEqual(Object.keys(await got("CONFIG GET MAX*")), [
        "maxclients",
        "maxmemory",
        "maxmemory-policy",
      ]);
      assert.deepEqual(await got("CONFIG GET append* sav? nosuch"), {
        appendfsync: "always",
        appendonly: "yes",
        save: "",
      });
      assert.deepEqual(await got("CONFIG GET nosuch"), {});
      assert.ok(Object.keys(await got("CONFIG GET *")).length > 10);
      assert.equal((await ask("CONFIG GET")).type, "-");
      assert.equal((await ask("CONFIG SET maxmemory 1")).type, "-");
    });
  });
}
