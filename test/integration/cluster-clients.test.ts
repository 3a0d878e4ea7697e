/**
 * Clients that people use, unchanged, on a cluster of real processes: on one node, and as clients of a cluster, which
 * find a master in each node and go on when one is gone.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Redis, Cluster as RedisCluster } from "ioredis";
import { createClient, createCluster } from "redis";
import { type Cluster, clusterOfFile, withCluster } from "../support/cluster.js";
import { findRedisPython, NO_REDIS_PY } from "../support/redis-py.js";
import { skipWithout } from "../support/requirement.js";
import { waitFor } from "../support/wait.js";

const KEYS = 200;
const keys = Array.from({ length: KEYS }, (_, i) => `key:${i}`);

const inCluster = clusterOfFile();

test("ioredis and node-redis read on each node what they wrote on another", async () => {
  await inCluster(async (cluster) => {
    const [first, second, third] = cluster.nodes;
    const writer = new Redis({ port: first.respPort });
    const results = await writer.pipeline(keys.map((key, i) => ["set", key, `${i}`])).exec();
    assert.ok(results?.every(([error, reply]) => error === null && reply === "OK"));
    assert.equal(await writer.mset({ "a{x}": "1", b: "2", c: "3" }), "OK");
    const reader = new Redis({ port: second.respPort });
    assert.deepEqual(
      await reader.mget(...keys),
      keys.map((_, i) => `${i}`),
    );
    const found = new Set<string>();
    for await (const page of reader.scanStream({ match: "key:*", count: 50 })) {
      for (const key of page as string[]) found.add(key);
    }
    assert.equal(found.size, KEYS);

    for (const RESP of [2, 3] as const) {
      const client = createClient({ url: `redis://127.0.0.1:${third.respPort}`, RESP });
      client.on("error", assert.fail);
      await client.connect();
      assert.equal(await client.dbSize(), KEYS + 3);
      assert.equal(await client.incr("b"), 1 + RESP);
      assert.equal(await client.set("brief", "1", { expiration: { type: "PX", value: 50_000 } }), "OK");
      assert.ok((await reader.pttl("brief")) > 0);
      assert.equal(await client.del("brief"), 1);
      await client.close();
    }
    assert.equal(await reader.get("b"), "4");
    await Promise.all([writer.quit(), reader.quit()]);
  });
});

/** Waits until the nodes have told each other where clients find them, as `CLUSTER SLOTS` says. */
async function waitForAddresses(cluster: Cluster): Promise<void> {
  const client = await cluster.resp("n1");
  await waitFor("all nodes are at addresses that are known", async () => {
    const slots = JSON.stringify(await client.call("CLUSTER", "SLOTS"));
    return cluster.nodes.every((node) => slots.includes(`${node.respPort}`));
  });
  client.close();
}

/** With ports as arguments: one node, then the cluster. Ends with status 0 when all is as it must be. */
const PYTHON = `
import sys, redis
from redis.cluster import RedisCluster, ClusterNode
ports = [int(word) for word in sys.argv[1:]]
one = redis.Redis(port=ports[0], decode_responses=True)
assert one.set("python", "1", ex=100) is True
assert one.incrby("python", 41) == 42
pipe = one.pipeline(transaction=False)
for i in range(300):
    pipe.set(f"py:{i}", i)
assert all(pipe.execute())
other = redis.Redis(port=ports[1], decode_responses=True)
assert other.get("python") == "42"
assert 0 < other.ttl("python") <= 100
assert len(set(other.scan_iter(match="py:*", count=70))) == 300
assert other.info("server")["redis_version"] == "7.0.15"
try:
    other.execute_command("INCR", "python", "x")
    raise SystemExit("no error")
except redis.ResponseError as error:
    assert "wrong number of arguments" in str(error), error
cluster = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", port) for port in ports], decode_responses=True)
for i in range(300):
    assert cluster.get(f"py:{i}") == str(i)
    assert cluster.set(f"py:{i}", "new")
assert {node.port for node in cluster.get_nodes()} == set(ports)
assert cluster.mget_nonatomic(["py:1", "py:2", "none"]) == ["new", "new", None]
print("done")
`;

const python = findRedisPython();
const noPython = python === undefined ? NO_REDIS_PY : undefined;

test("redis-py works, on one node and as the client of a cluster", {
  skip: skipWithout("redis-py", noPython),
}, async () => {
  await inCluster(async (cluster) => {
    await waitForAddresses(cluster);
    const ports = cluster.nodes.map((node) => `${node.respPort}`);
    const { status, stdout, stderr } = spawnSync(python ?? "", ["-", ...ports], {
      input: PYTHON,
      encoding: "utf8",
      timeout: 60_000,
    });
    assert.deepEqual([status, stdout], [0, "done\n"], stderr);
  });
});

// --- Programs in other languages, with the ports of a cluster as arguments ---

/**
 * `looping` prints a line whenever it has written and read 40 keys, each as often as it takes; that of redis-py is the port
 * of the first master that it knows. `counting` adds up DBSIZE, KEYS and SCAN over the masters that it knows.
 */
const PROGRAMS = {
  "redis-py": {
    command: python ?? "python3",
    probe: "import redis.cluster",
    looping: `
import sys, logging, time
from redis.cluster import RedisCluster, ClusterNode
logging.disable(logging.CRITICAL)
client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]])
while True:
    for i in range(40):
        while True:
            try:
                if client.set(f"python:{i}", i) and client.get(f"python:{i}") == b"%d" % i: break
            except Exception: pass
        time.sleep(0.005)
    print(client.get_default_node().port, flush=True)
`,
    counting: `
import sys
from redis.cluster import RedisCluster, ClusterNode
client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]])
print(client.dbsize(), len(client.keys("*")), len(list(client.scan_iter(count=7))))
`,
  },
  "redis-rb": {
    command: "ruby",
    probe: 'require "redis"; Redis::Cluster',
    looping: `
require "redis"
$stdout.sync = true
client = Redis.new(cluster: ARGV.map { |port| "redis://127.0.0.1:#{port}" })
loop do
  40.times do |i|
    begin
      client.set("ruby:#{i}", i)
      raise "lost" if client.get("ruby:#{i}") != i.to_s
    rescue StandardError
      retry
    end
    sleep 0.005
  end
  puts "pass"
end
`,
    counting: `
require "redis"
client = Redis.new(cluster: ARGV.map { |port| "redis://127.0.0.1:#{port}" })
puts [client.dbsize, client.keys("*").size, client.scan_each(count: 7).to_a.size].join(" ")
`,
  },
  phpredis: {
    command: "php",
    probe: "exit(class_exists('RedisCluster') ? 0 : 1);",
    looping: `
$client = new RedisCluster(null, array_map(fn($port) => "127.0.0.1:$port", array_slice($argv, 1)));
while (true) {
  for ($i = 0; $i < 40; ) {
    try {
      if ($client->set("php:$i", $i) && $client->get("php:$i") === "$i") $i++;
    } catch (RedisClusterException $error) {}
    usleep(5000);
  }
  echo "pass\n";
}
`,
    counting: `
$client = new RedisCluster(null, array_map(fn($port) => "127.0.0.1:$port", array_slice($argv, 1)));
$size = $scanned = 0;
foreach ($client->_masters() as $master) {
  $size += $client->dbSize($master);
  $cursor = null;
  while (($keys = $client->scan($cursor, $master, "*", 7)) !== false) $scanned += count($keys);
}
echo $size, " ", count($client->keys("*")), " ", $scanned, "\n";
`,
  },
} as const;
type Language = keyof typeof PROGRAMS;
const LANGUAGES = Object.keys(PROGRAMS) as Language[];

/** What makes the interpreter run a program that is an argument. */
const evalFlag = (command: string): string =>
  command.includes("python") ? "-c" : command === "php" ? "-r" : "-e";

const runProgram = (command: string, program: string, args: readonly string[]) =>
  spawnSync(command, [evalFlag(command), program, ...args], { encoding: "utf8", timeout: 60_000 });

/** For `skip` of the test with this client. */
function skipLanguage(name: Language): string | false {
  const { command, probe } = PROGRAMS[name];
  const isThere = runProgram(command, probe, []).status === 0;
  return skipWithout(name, isThere ? undefined : `${name} is missing: not tested`);
}

// --- Fail-over ---

/** A client that writes and reads on and on. */
interface Loop {
  /** How often it has been through all its keys. */
  readonly passes: () => number;
  /** What a program has printed last. */
  readonly lastLine?: () => string;
  readonly stop: () => unknown;
}

function loopProgram(name: Language, ports: readonly string[]): Loop {
  const { command, looping } = PROGRAMS[name];
  const child = spawn(command, [evalFlag(command), looping, ...ports], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lines: string[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(line));
  return {
    passes: () => lines.length,
    lastLine: () => lines.at(-1) ?? "",
    stop: () => child.kill("SIGKILL"),
  };
}

interface Client {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
}

function loopClient(client: Client, close: () => void): Loop {
  const echo = async (key: string, value: string): Promise<string | null> => {
    await client.set(key, value);
    return await client.get(key);
  };
  let passes = 0;
  let isOver = false;
  const run = async (): Promise<void> => {
    for (let i = 0; !isOver; i = (i + 1) % 40) {
      while (!isOver && (await echo(`js:${i}`, `${i}`).catch(() => null)) !== `${i}`);
      if (i === 39) passes += 1;
      await sleep(5);
    }
  };
  const over = run();
  const stop = async (): Promise<void> => {
    isOver = true;
    close();
    await over;
  };
  return { passes: () => passes, stop };
}

async function loopNodeRedis(ports: readonly string[]): Promise<Loop> {
  const client = createCluster({
    rootNodes: ports.map((port) => ({ url: `redis://127.0.0.1:${port}` })),
    // So long after it lost a node it looks for the others: 5 s by default.
    topologyRefreshOnReconnectionAttemptStrategy: 100,
  });
  client.on("error", () => {});
  await client.connect();
  return loopClient(client, () => client.destroy());
}

function loopIoredis(ports: readonly string[]): Loop {
  const client = new RedisCluster(ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })));
  client.on("error", () => {});
  return loopClient(client, () => client.disconnect());
}

test("clients of a cluster go on, with the object that they have, when any node is killed", async (t) => {
  await inCluster(async (cluster) => {
    await waitForAddresses(cluster);
    const ports = cluster.nodes.map((node) => `${node.respPort}`);
    const loops = new Map<string, Loop>();
    const goOn = async (when: string): Promise<void> => {
      const before = new Map([...loops].map(([name, loop]) => [name, loop.passes()]));
      for (const [name, loop] of loops) {
        // The pass that was under way may have been through the keys of that node.
        const hasGoneOn = () => loop.passes() >= before.get(name)! + 2;
        await waitFor(`${name} goes on ${when}`, hasGoneOn);
      }
    };
    const lose = async (id: string): Promise<void> => {
      await cluster.kill(id);
      await goOn(`without ${id}`);
      await cluster.restart(id);
      await goOn(`with ${id} again`);
    };
    try {
      for (const name of LANGUAGES) {
        const skip = skipLanguage(name);
        await t.test(name, { skip }, () => void loops.set(name, loopProgram(name, ports)));
      }
      loops.set("ioredis", loopIoredis(ports));
      loops.set("node-redis", await loopNodeRedis(ports));
      await goOn("at first");
      // redis-py 4.3 does not get over the loss of the first master that it knows, in a cluster of Redis either.
      const redisPy = loops.get("redis-py");
      const first =
        cluster.nodes.find(({ respPort }) => `${respPort}` === redisPy?.lastLine?.()) ?? cluster.nodes[0];
      const [other] = cluster.others(first.id);
      await lose(other.id);
      await redisPy?.stop();
      loops.delete("redis-py");
      await lose(first.id);
    } finally {
      for (const loop of loops.values()) await loop.stop();
    }
  });
});

// --- Counting ---

const COUNTED = 100;

test("clients of a cluster with one master count each key once", async (t) => {
  await withCluster({ extraArgs: ["--cluster-masters", "one"] }, async (cluster) => {
    await waitForAddresses(cluster);
    const writer = await cluster.resp("n1");
    await writer.pipeline(Array.from({ length: COUNTED }, (_, i) => ["SET", `key:${i}`, "1"]));
    await t.test("INFO of all nodes together counts an expired key once", async () => {
      const clients = await Promise.all(cluster.ids.map((id) => cluster.resp(id)));
      const expired = async (): Promise<number> => {
        const infos = await Promise.all(clients.map((client) => client.call("INFO", "stats")));
        const counts = infos.map((info) => Number(/expired_keys:(\d+)/.exec(String(info))?.[1]));
        return counts.reduce((sum, count) => sum + count);
      };
      assert.equal(await expired(), 0);
      await writer.call("SET", "brief", "1", "PX", "10");
      await waitFor("the key is gone", async () => (await writer.call("EXISTS", "brief")) === 0);
      await waitFor("it is counted", async () => (await expired()) === 1);
    });
    const ports = cluster.nodes.map((node) => `${node.respPort}`);
    for (const name of LANGUAGES) {
      await t.test(name, { skip: skipLanguage(name) }, () => {
        const { command, counting } = PROGRAMS[name];
        const { stdout, stderr } = runProgram(command, counting, ports);
        assert.equal(stdout, `${COUNTED} ${COUNTED} ${COUNTED}\n`, stderr);
      });
    }
    await t.test("ioredis", async () => {
      const client = new RedisCluster(ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })));
      await client.get("key:1");
      const sizes = await Promise.all(client.nodes("master").map((node) => node.dbsize()));
      assert.deepEqual(sizes, [COUNTED]);
      client.disconnect();
    });
    await t.test("a watch holds whichever node a client asks for the slots before its EXEC", async () => {
      const client = new RedisCluster(ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })));
      t.after(() => client.disconnect());
      // It asks a node by chance.
      const readSlots = promisify(client.refreshSlotsCache.bind(client));
      for (let i = 0; i < 20; i += 1) {
        await client.watch("key:1");
        await writer.call("SET", "key:1", "theirs");
        await readSlots();
        assert.equal(await client.multi().set("key:1", "mine").exec(), null);
      }
    });
    await t.test("node-redis", async () => {
      const client = createCluster({
        rootNodes: ports.map((port) => ({ url: `redis://127.0.0.1:${port}` })),
      });
      await client.connect();
      const masters = await Promise.all(client.masters.map((master) => client.nodeClient(master)));
      assert.deepEqual(await Promise.all(masters.map((master) => master.dbSize())), [COUNTED]);
      client.destroy();
    });
  });
});
