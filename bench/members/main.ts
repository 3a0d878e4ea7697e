/**
 * `npm run bench -- members`: a node that was started alone becomes one of five, one of them is killed and comes back, and
 * all but the last leave, while 1,000 clients read and write over HTTP. Prints how long each step took and what requests
 * were like meanwhile; fails when something that was answered is lost or old.
 *
 * `--keys`: so many are loaded first. `--from`, `--nodes`: the fewest and the most nodes. `--rate`: requests a second.
 * `--rest`: seconds at rest before and after each step, to compare its p99 with. `--bare`: the same clients ask a bare
 * `node:http` server instead, which does nothing. `--pace`: the cluster's `rebalance-pace`.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { ClusterAnswer } from "../../src/server/http/routes/cluster-answer.js";
import type { ClusterNode } from "../../test/support/cluster.js";
import { GrowingCluster, joining } from "../../test/support/growing-cluster.js";
import { Requests } from "../../test/support/http-requests.js";
import { RespClient } from "../../test/support/resp-client.js";
import { runMinikey } from "../../test/support/run-minikey.js";
import { waitFor } from "../../test/support/wait.js";
import { startBareHttp } from "../compare/http.js";
import { loadKeys } from "../compare/large.js";

const { values: flags } = parseArgs({
  options: {
    keys: { type: "string", default: "100000" },
    from: { type: "string", default: "1" },
    nodes: { type: "string", default: "5" },
    clients: { type: "string", default: "1000" },
    rate: { type: "string", default: "1000" },
    rest: { type: "string", default: "10" },
    pace: { type: "string", default: "gentle" },
    bare: { type: "boolean", default: false },
  },
});

/** Each step's requests are those of at least so long. */
const STEP_MS_MIN = 5_000;
/** How long a step may take: 10,000,000 keys move in it. */
const STEP_MS_MAX = 3_600_000;
const WARM_UP_MS = 10_000;
/** Asking takes the nodes time, too, which is not to count as that of the step. */
const WATCH_MS = 1_000;
const REPLICAS = 3;
const MIB = 1 << 20;

const endings: (() => void | Promise<void>)[] = [];
const table = [
  "| step | took | requests | failed | mean read | mean write | p99 | p99 at rest before | after | processors busy at rest | moved | its memory | its data |",
];
table.push(`|${" --- |".repeat(13)}`);
let [asked, failed] = [0, 0];

/** Whether every partition has its replicas, and none is still to be made, being filled, or about to go. */
async function isSettled(cluster: GrowingCluster, node: ClusterNode, holders: number): Promise<boolean> {
  const view = await cluster.view(node);
  const { partitions } = view;
  // Between two moves, all partitions look settled.
  if (((view as Partial<Pick<ClusterAnswer, "moves">>).moves?.copies.length ?? 0) > 0) return false;
  const nodes = new Set(partitions.flatMap(({ replicas }) => replicas.map((replica) => replica.node)));
  return (
    nodes.size === holders &&
    partitions.every(
      ({ replicas, leaving = [] }) =>
        leaving.length === 0 &&
        replicas.length === Math.min(REPLICAS, holders) &&
        replicas.every(({ role }) => role !== "learner"),
    )
  );
}

/** What requests were like since the last time; all of them count in the end. */
function take(requests: Requests): ReturnType<Requests["take"]> {
  const taken = requests.take();
  asked += taken.reads + taken.writes + taken.failed;
  failed += taken.failed;
  return taken;
}

/** The size of each replica that is to be made. A node that is down says nothing of them. */
async function noteCopies(httpPort: number, copies: Map<string, number>): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${httpPort}/cluster`).catch(() => undefined);
  const answer = (await response?.json().catch(() => undefined)) as ClusterAnswer | undefined;
  for (const { keyspace, partition, to, bytes } of answer?.moves?.copies ?? [])
    copies.set(`${keyspace} ${partition} ${to}`, bytes);
}

/** `balance`: has clients go to all members. */
async function measureStep(
  what: string,
  requests: Requests,
  balance: () => void,
  step: () => Promise<ClusterNode>,
): Promise<void> {
  balance();
  // A node that is new has yet to compile what answers clients.
  await sleep(WARM_UP_MS);
  take(requests);
  const busyShare = await busyShareDuring(1_000 * Number(flags.rest));
  const atRest = take(requests);
  const startMs = performance.now();
  const copies = new Map<string, number>();
  const watcher = setInterval(() => void noteCopies(requests.ports[0], copies), WATCH_MS);
  const node = await step().finally(() => clearInterval(watcher));
  const tookMs = performance.now() - startMs;
  await sleep(STEP_MS_MIN - tookMs);
  const { reads, writes, failed: lost, meanReadMs, meanWriteMs, p99Ms } = take(requests);
  // With one node more or less, a write may need another disk, and the processors have another process to run.
  await sleep(1_000 * Number(flags.rest));
  const after = take(requests);
  const sizes = [
    [...copies.values()].reduce((sum, bytes) => sum + bytes, 0) / MIB,
    residentMib(node),
    dataMib(node),
  ];
  const cells = [
    ...[what, `${(tookMs / 1_000).toFixed(1)} s`, reads + writes + lost, lost],
    ...[meanReadMs, meanWriteMs, p99Ms, atRest.p99Ms, after.p99Ms].map((ms) => `${ms.toFixed(1)} ms`),
    `${Math.round(100 * busyShare)} %`,
    ...sizes.map((mib) => `${Math.round(mib)} MiB`),
  ];
  table.push(`| ${cells.join(" | ")} |`);
  console.error(table.at(-1));
}

/** Of all processors of the machine, whoever uses them. */
async function busyShareDuring(lengthMs: number): Promise<number> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;
  const before = idleMs();
  await sleep(lengthMs);
  return 1 - (idleMs() - before) / lengthMs;
}

function residentMib({ pid }: ClusterNode): number {
  if (pid === undefined) return 0;
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.round(Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024);
}

function dataMib({ dataDir }: ClusterNode): number {
  const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  // Allocated, not as long as it may grow.
  const bytes = files.map((file) => 512 * statSync(join(file.parentPath, file.name)).blocks);
  return Math.round(bytes.reduce((sum, each) => sum + each, 0) / MIB);
}

async function run(cluster: GrowingCluster): Promise<void> {
  const first = await cluster.add("n1");
  await cluster.waitReady(first);
  assert.equal(
    await (await cluster.connect(first)).call("CONFIG", "SET", "rebalance-pace", flags.pace),
    "OK",
  );
  const members = [first];
  const fewest = Number(flags.from);
  const addNode = async (): Promise<ClusterNode> => {
    const id = `n${members.length + 1}`;
    const node = await cluster.add(id, "--id", id, ...joining(first));
    await cluster.waitReady(node);
    members.push(node);
    await waitFor(`${id} has its share`, () => isSettled(cluster, node, members.length), {
      timeoutMs: STEP_MS_MAX,
      everyMs: WATCH_MS,
    });
    return node;
  };
  while (members.length < fewest) await addNode();
  await loadKeys(
    { ids: ["n1"], resp: (_, options) => RespClient.connect(first.respPort, options) },
    Number(flags.keys),
  );
  const requests = new Requests([first.httpPort], Number(flags.clients), Number(flags.rate));
  const balance = (): void => {
    requests.ports = members.map(({ httpPort }) => httpPort);
  };
  const measure = async (what: string, step: () => Promise<ClusterNode>) =>
    await measureStep(what, requests, balance, step);

  while (members.length < Number(flags.nodes)) await measure(`n${members.length + 1} joins`, addNode);
  const victim = members[1] ?? first;
  await measure(`\`kill -9\` of ${victim.id}, and its return`, async () => {
    await victim.end("SIGKILL");
    await sleep(1_000);
    cluster.start(victim);
    await cluster.waitReady(victim);
    return victim;
  });
  while (members.length > fewest) {
    const [node, next] = members;
    if (node === undefined || next === undefined) break;
    await measure(`${node.id} leaves`, async () => {
      const connect = ["--connect", `127.0.0.1:${next.respPort}`];
      const force = members.length <= REPLICAS ? ["--force"] : [];
      const drained = await runMinikey(["node", "drain", node.id, ...force, ...connect]);
      if (drained.status !== 0) throw new Error(drained.err);
      members.shift();
      balance();
      const removed = await runMinikey(["node", "remove", node.id, ...force, ...connect]);
      if (removed.status !== 0) throw new Error(removed.err);
      await node.exited;
      return next;
    });
  }
  await requests.stop();
  take(requests);

  const [last] = members;
  const client = await cluster.connect(last ?? first);
  const kept = Number(await client.call("DBSIZE"));
  if (kept < Number(flags.keys)) requests.broken.push(`${kept} of ${flags.keys} keys are left`);
  console.log(`${table.join("\n")}\n`);
  const reasons = [...requests.failures].map(([reason, count]) => `${count} × ${reason}`).join(", ");
  console.log(
    `${asked} requests, ${((100 * (asked - failed)) / asked).toFixed(3)} % answered${reasons && ` (${reasons})`}`,
  );
  console.log(
    requests.broken.length === 0
      ? "Nothing that was answered is lost, and no read was old."
      : `BROKEN: ${requests.broken.slice(0, 10).join("; ")}`,
  );
  if (requests.broken.length > 0) process.exitCode = 1;
}

async function runBare(): Promise<void> {
  const server = await startBareHttp();
  endings.push(() => server.stop());
  const requests = new Requests([server.port], Number(flags.clients), Number(flags.rate));
  await sleep(WARM_UP_MS);
  requests.take();
  await sleep(1_000 * Number(flags.rest));
  const { meanReadMs, meanWriteMs } = requests.take();
  await requests.stop();
  console.log(`mean read ${meanReadMs.toFixed(1)} ms, mean write ${meanWriteMs.toFixed(1)} ms`);
}

try {
  if (flags.bare) await runBare();
  else await GrowingCluster.run({ after: (end) => void endings.push(end) }, run);
} finally {
  for (const end of endings.toReversed()) await end();
}
