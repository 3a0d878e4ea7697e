/**
 * What programs rely on that call `minikey`: commands and flags, exit statuses, and what stands on stdout; not what is said
 * to people. The commands that run nodes are in nodes.mjs.
 */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { until } from "../support/product.mjs";
import { wordsOf } from "../support/transcript.mjs";

/** Checks run side by side, so each has keys of its own. Each has a directory of its own, and runs `minikey` in it. */
export default async function prepare({ cluster, product, promises, freePort }) {
  const directory = mkdtempSync(join(cluster.directory, "cli-"));
  const connect = cluster.respPorts.map((port) => `127.0.0.1:${port}`).join(",");
  const env = {
    MINIKEY_CONNECT: connect,
    MINIKEY_HTTP: cluster.httpPorts.map((port) => `127.0.0.1:${port}`).join(","),
  };
  const minikey = (line, options = {}) =>
    product.run(wordsOf(line), { cwd: directory, ...options, env: { ...env, ...options.env } });
  const [resp, http, peer] = [5, 15, 25].map((offset) => freePort + offset);
  return {
    ...{ promises, product, cluster, connect, directory, minikey, ports: { resp, http, peer } },
    write: (name, content) => writeFileSync(join(directory, name), content),
    /** The command ends with this status, and prints this: a text, a pattern, or `{json}`, a shape in one line. */
    prints: async (line, expected, status = 0, options = {}) => {
      const { stdout, ...ended } = await minikey(line, options);
      promises.equal(
        `minikey ${line}: exit status (${ended.stderr.trim().slice(0, 200)})`,
        ended.status,
        status,
      );
      if (expected instanceof RegExp) promises.holds(`minikey ${line}`, stdout, expected);
      else if (typeof expected === "string")
        promises.equal(`minikey ${line}`, stdout, expected === "" ? "" : `${expected}\n`);
      else if (expected !== undefined)
        promises.like(
          `minikey ${line}`,
          { lines: stdout.split("\n").length - 1, json: parsed(stdout) },
          { lines: 1, ...expected },
        );
    },
    /** `minikey start` with a cluster of one, until it is ready. */
    startNode: async (args, options = {}) => {
      const node = product.start(["start", ...args], { cwd: directory, ...options });
      await until("the node is ready", async () => {
        if (node.exitCode !== null) throw Object.assign(new Error(node.err), { isFinal: true });
        return (await fetch(`http://127.0.0.1:${http}/ready`)).ok;
      });
      return node;
    },
    /** By the signal; resolves with the exit status. */
    stop: async (node, signal = "SIGTERM") => {
      node.kill(signal);
      return (await node.ended).status;
    },
  };
}

function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return `not JSON: ${text.slice(0, 200)}`;
  }
}

// --- shell ---

export async function shell({ connect, prints }) {
  await prints(`shell --connect ${connect} -c 'SET text hello'`, "OK");
  await prints("shell --command 'GET text'", "hello");
  await prints("shell -c 'GET nothing'", "NOT FOUND", 1);
  await prints("shell -c 'INCR text'", "", 1);
  await prints("shell -v -c 'PUT mykey myvalue'", "[n1] OK\n[n2] OK\n[n3] OK");
  await prints(
    "shell --verbose -c 'GET mykey'",
    "[n1] VALUE myvalue\n[n2] VALUE myvalue\n[n3] VALUE myvalue",
  );
  await prints("shell --nonsense", "", 2);
}

export async function shellWithDocuments({ prints }) {
  const input = `
    JSON.SET person1 $ '{"name":"John","age":22}'
    GET person1
    QUERY person1.age
    COMPUTE 2 * (x + 3) WHERE x = QUERY person1.age
  `;
  await prints("shell", "OK\nperson1 -> [ name -> John | age -> 22 ]\nperson1.age -> 22\n50", 0, { input });
  await prints("shell --json", '"OK"\n{"name":"John","age":22}\n22\n50', 0, { input });
}

export async function shellJson({ prints }) {
  await prints("shell --json -c 'STRLEN nothing'", "0");
  await prints("shell --json -c 'GET nothing'", "null", 1);
  await prints("shell --json", '"OK"\n"hello"\n["hello",null]', 0, {
    input: "SET json hello\nGET json\nMGET json nothing\n",
  });
  await prints("shell --json -c 'INCRBY n x'", { json: { error: String, code: "NOT_AN_INTEGER" } }, 1);
}

export async function shellFromPipe({ prints }) {
  const input = 'SET a 1\nINCR a\nSET b "two words"\nGET b\nSELECT 0\n';
  await prints("shell", "OK\n2\nOK\ntwo words\nOK", 0, { input });
  await prints("shell", "OK\nNOT FOUND\n1", 1, { input: "SET c 1\nGET nothing\nGET c\n" });
}

export async function shellWithServers({ cluster: { closedPort, respPorts }, prints, write }) {
  const [first, ...others] = respPorts;
  write("servers.txt", `127.0.0.1 ${first}\n\n${others.map((port) => `127.0.0.1:${port}\n`).join("")}`);
  write("people.txt", '"person7" -> [ "age" -> 7 ]\n');
  await prints(
    "shell --servers servers.txt --load people.txt -k 2 -c 'QUERY person7.age'",
    "person7.age -> 7",
  );
  await prints("shell -k 1 --timeout 10000 -c 'QUERY person7.age'", "person7.age -> 7");
  await prints(`shell --connect 127.0.0.1:${closedPort} --timeout 500 -c 'GET a'`, "", 1);
  write("servers.txt", "nonsense\n");
  await prints("shell --servers servers.txt -c 'GET a'", "", 2);
}

// --- load, generate ---

const loaded = (counts) => ({
  json: {
    loaded: Number,
    created: Number,
    replaced: Number,
    failed: Number,
    lastLine: Number,
    seconds: Number,
    recordsPerSecond: Number,
    ...counts,
  },
});

export async function load({ prints, write }) {
  write("records", '"r1" -> [ "name" -> "Ann" | "set" -> [ "x" -> 1.50 ] ]\nr2 : { a : 1 ; b : { } }\n');
  write("jsonl", '{"key":"j1","value":{"a":1}}\n{"key":"j2","value":"text"}\n');
  write("lines", "l1:v1\n\nl2:v:2\n");
  write("jsonl.gz", gzipSync('{"key":"j3","value":[1]}\n'));
  await prints("shell -c 'DEL r1 r2 j1 j2 j3 l1 l2'", /^\d+\n$/);
  await prints("load --json records", loaded({ loaded: 2, created: 2, replaced: 0, failed: 0, lastLine: 2 }));
  await prints("load --json --format jsonl jsonl", loaded({ loaded: 2, created: 2 }));
  await prints("load --json --format auto lines", loaded({ loaded: 2, created: 2, lastLine: 3 }));
  await prints("load --json --format json jsonl.gz", loaded({ loaded: 1 }));
  await prints("load --json --format lines --timeout 60000 -", loaded({ loaded: 1, replaced: 1 }), 0, {
    input: "l1:new\n",
  });
  await prints("load --json --format records records", loaded({ loaded: 2, replaced: 2 }));
  const values = [
    '{"name":"Ann","set":{"x":1.50}}',
    '{"a":1,"b":{}}',
    '{"a":1}',
    "text",
    "new",
    "v:2",
    "[1]",
  ];
  await prints("shell --json -c 'MGET r1 r2 j1 j2 l1 l2 j3'", { json: values });
}

export async function loadOfBadLines({ prints, write }) {
  write("lines", "b1:v1\nbad\nb2:v2\n");
  await prints("shell -c 'DEL b1 b2'", /^\d+\n$/);
  await prints("load --strict lines", "", 1);
  await prints("shell -c 'EXISTS b1 b2'", "0");
  await prints("load --json lines", loaded({ loaded: 2, failed: 1 }), 1);
  await prints("load --json --from-line 3 lines", loaded({ loaded: 1, failed: 0 }));
  await prints("load missing", "", 1);
  await prints("load", "", 2);
  await prints("load --keyspace missing lines", "", 1);
}

export async function generate({ prints, write }) {
  write(
    "keys",
    "name string\nage int\nheight float\nstreet string\nlevel int\ncity string\nnumber int\nweight float\nprofession string\nfloor int\n",
  );
  const records = [
    '"key1" -> []',
    '"key2" -> [ "floor" -> [ "level" -> 599 | "number" -> 1620 ] ]',
    '"key3" -> [ "street" -> "DFO" | "number" -> [ "height" -> 5158.28 | "level" -> 2914 ] ]',
  ].join("\n");
  await prints("generate -k keys -n 3 -d 1 -l 4 -m 3 --seed 1", records);
  await prints("generate --key-file keys --lines 3 --depth 1 --longest 4 --most 3 --seed 1", records);
  await prints("generate -k keys", /^("key\d+" -> \[.*\]\n){1000}$/);
  await prints("generate", "", 2);
}

// --- keyspace, status, workload ---

export async function keyspace({ connect, minikey, prints, promises }) {
  const cart = {
    id: Number,
    name: "cli-cart",
    consistency: "strong",
    storage: "memory",
    replicas: 3,
    partitions: 4,
  };
  await prints(
    "keyspace create cli-cart --consistency strong --storage memory --replicas 3 --partitions 4",
    undefined,
  );
  await prints("keyspace create cli-cart", "", 1);
  await prints("keyspace create cli-seen --consistency eventual --json", { json: { name: "cli-seen" } });
  const { stdout } = await minikey("keyspace list --json");
  promises.like(
    "keyspace list --json",
    JSON.parse(stdout).filter(({ name }) => name.startsWith("cli-c")),
    [cart],
  );
  await prints("load --keyspace cli-cart --json -", loaded({ loaded: 1, created: 1 }), 0, {
    input: "k:in the cart\n",
  });
  await prints("shell", "OK\nin the cart", 0, { input: "SELECT cli-cart\nGET k\n" });
  await prints(`keyspace drop cli-cart --connect ${connect}`, undefined);
  await prints("keyspace drop cli-seen --json", { json: { name: "cli-seen" } });
  await prints("keyspace drop cli-cart", "", 1);
  await prints("keyspace drop", "", 2);
}

/** While another check makes a keyspace, a node may be `starting`, and its lag unknown and left out. */
export async function status({
  cluster: { closedPort, httpPorts, respPorts },
  minikey,
  prints,
  product,
  promises,
}) {
  const nodes = respPorts.map((port, i) => ({
    ...{
      id: `n${i + 1}`,
      state: /^(ready|starting)$/,
      respAddress: `127.0.0.1:${port}`,
      httpAddress: `127.0.0.1:${httpPorts[i]}`,
    },
    ...{
      version: String,
      uptimeSeconds: Number,
      leads: Number,
      holds: Number,
      lag: (lag) => lag === undefined || lag >= 0,
    },
  }));
  const keyspaces = {
    0: {
      id: 0,
      name: "default",
      consistency: "strong",
      storage: "disk",
      replicas: 3,
      partitions: Number,
      withoutLeader: Number,
    },
  };
  const replica = { node: String, role: String, lag: Number };
  const partitions = {
    0: {
      keyspace: 0,
      partition: 0,
      slots: Array.isArray,
      leader: (leader) => leader === null || /^n[123]$/.test(leader),
      replicas: [replica, replica, replica],
    },
  };
  await prints("status --json", { json: { clusterId: String, epoch: Number, nodes, keyspaces, partitions } });
  await prints(`status --http 127.0.0.1:${httpPorts[1]} --json`, { json: { nodes } });
  await prints("status -v", /n1.*\n[^]*n3/);
  await prints(`status --http 127.0.0.1:${closedPort} --json`, "", 1);
  const watching = product.start(["status", "--watch", "--json", "--http", `127.0.0.1:${httpPorts[0]}`]);
  await until("--watch prints again", () => watching.out.split("\n").length > 2);
  watching.kill("SIGINT");
  await watching.ended;
  promises.like("each line of --watch --json", parsed(watching.out.split("\n")[1]), { nodes });
  promises.equal("-w is --watch", (await minikey("status -w --nonsense")).status, 2);
}

export async function workload({ prints, write }) {
  write("clients", "# id  test file\n0 client-0\n1,client-1\n");
  write("client-0", "a:1\nb:2\n");
  write("client-1", "c:3\n");
  const endState = { round: String, keys: 3, isEqual: true };
  const summary = (mode, keyspace = `workload-${mode}`) => ({
    ...{
      mode,
      keyspace,
      operations: 24,
      writes: 6,
      reads: 18,
      errors: 0,
      staleReads: Number,
      outOfOrder: Number,
      seconds: Number,
    },
    ...{ convergence: { writes: 6, missed: 0 }, endStates: [endState, endState] },
  });
  const common = "workload --clients clients --wait-ms 10..20 --timeout 20000 --json";
  const all = ["eventual", "sequential", "linearizable"].map((mode) => summary(mode));
  await prints(`${common} --seed 7 --mode all`, { json: { seed: 7, interrupted: false, modes: all } });
  await prints(`${common} -a`, { json: { seed: Number, modes: all } });
  await prints(`${common} -e -l`, { json: { modes: [all[0], all[2]] } });
  await prints(`${common} -s --keyspace cli-work`, { json: { modes: [summary("sequential", "cli-work")] } });
  await prints(
    "workload --clients clients --wait-ms 10 -v -l",
    /Client 0 Node \d - PUT a 1 -> [^]*Client 1 Node 3 - GET c -> Result 3 --> Expected 3\n/,
  );
  // Without a mode the keyspace is eventual, and no time is promised in which a node has a write.
  await prints(
    "workload --clients clients --wait-ms 10 -v",
    /Client 0 Node \d - PUT a 1 -> [^]*Client 1 Node 3 - GET c -> Result (3 --> Expected 3|null --> Expected 3 \(stale\))\n/,
  );
  await prints("workload --clients missing", "", 1);
  await prints("workload", "", 2);
}

export async function workloadUntilStopped({ cluster, directory, product, promises, write }) {
  write("clients", "0 client-0\n");
  write("client-0", "s1:1\ns2:2\n");
  const connect = cluster.respPorts.map((port) => `127.0.0.1:${port}`).join(",");
  const running = product.start(
    [
      "workload",
      "--clients",
      "clients",
      "--connect",
      connect,
      "--keyspace",
      "cli-stopped",
      "--wait-ms",
      60_000,
      "-v",
      "--json",
    ],
    { cwd: directory },
  );
  await until("it has written", () => running.err.includes("PUT s1"));
  running.kill("SIGINT");
  const { status, stdout } = await running.ended;
  promises.equal("exit status after Ctrl-C", status, 130);
  promises.like("the summary of what was done", parsed(stdout), {
    interrupted: true,
    modes: [{ mode: "eventual", writes: Number }],
  });
}

export async function help({ prints }) {
  await prints("help start", /--data/);
  await prints("--help", /start[^]*cluster[^]*shell[^]*load[^]*generate[^]*workload[^]*status[^]*keyspace/);
  await prints("shell -h", /--connect/);
  await prints("--version", /^\d+\.\d+\.\d+\S*\n$/);
  await prints("-V", /^\d+\.\d+\.\d+\S*\n$/);
  await prints("nonsense", "", 2);
}
