/** `minikey status`: the nodes, their health, leaders, partitions and lag; also while some are down. */
import { setTimeout as sleep } from "node:timers/promises";
import Table from "cli-table3";
import { explainRefusal } from "../../client/login.js";
import { MinikeyError } from "../../core/errors.js";
import type { BackupSchedule } from "../../server/backup/schedule.js";
import { splitAddresses, unreachable } from "../connection.js";
import { type EndpointFlags, type Endpoints, readEndpoints } from "../endpoints.js";
import { ExitError } from "../failure.js";
import { askNode } from "./ask-node.js";
import {
  type ClusterView,
  type KeyspaceStatus,
  mergeViews,
  type NodeStatus,
  type NodeView,
} from "./cluster-view.js";
import { describeUpgrade } from "./formats.js";
import { describeMissedNodes } from "./missed-nodes.js";
import { describeCopy, describeMoves } from "./moves.js";
import { describeLag, describeRepair } from "./replication.js";

export interface StatusFlags extends Omit<EndpointFlags, "connect"> {
  readonly http: string;
  readonly watch?: boolean;
  readonly verbose?: boolean;
  readonly json?: boolean;
}

const DEFAULT_HTTP_PORT = 8000;
const WATCH_EVERY_MS = 1_000;
const CLEAR_SCREEN = "\u001b[H\u001b[2J\u001b[3J";

export async function runStatus(flags: StatusFlags): Promise<void> {
  const endpoints = await readEndpoints(
    { ...flags, connect: flags.http },
    splitAddresses(flags.http).map(asRedisUrl),
  );
  if (flags.watch !== true) {
    print(await readCluster(endpoints), flags);
    return;
  }
  const isScreen = process.stdout.isTTY && flags.json !== true;
  for (;;) {
    try {
      const view = await readCluster(endpoints);
      if (isScreen) process.stdout.write(CLEAR_SCREEN);
      print(view, flags);
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      if (isScreen) process.stdout.write(CLEAR_SCREEN);
      process.stderr.write(`minikey: ${error.message}\n`);
    }
    await sleep(WATCH_EVERY_MS);
  }
}

/** `https://user:password@host:8000` says what `rediss://…` does, and is read alike. */
function asRedisUrl(address: string): string {
  const text = address.replace(/^http(?=s?:\/\/)/i, "redis").replace(/\/$/, "");
  return /:\d+$/.test(text) ? text : `${text}:${DEFAULT_HTTP_PORT}`;
}

type Answer = NodeView | MinikeyError | string;

/** Asks the nodes given and those that they name. Fails when none answers. */
async function readCluster(endpoints: Endpoints): Promise<ClusterView> {
  const { addresses, login } = endpoints;
  const answers = new Map<string, Answer>();
  const ask = async (address: string): Promise<void> => {
    answers.set(address, await askNode(address, login));
  };
  await Promise.all(addresses.map(ask));
  const closed = addresses.find((address) => isRefusal(answers.get(address), "NO_AUTH"));
  if (closed !== undefined) {
    await logIn(endpoints, closed);
    return await readCluster(endpoints);
  }
  const named = viewsIn(answers).flatMap((view) => view.members.map((member) => member.httpAddress));
  if (named.length === 0) throw noAnswer(answers);
  const others = [...new Set(named)].filter((address) => address !== "" && !answers.has(address));
  await Promise.all(others.map(ask));
  return mergeViews(viewsIn(answers), (address) => {
    const answer = answers.get(address);
    return answer instanceof MinikeyError ? answer.message : typeof answer === "string" ? answer : undefined;
  });
}

const isRefusal = (answer: Answer | undefined, code?: string): answer is MinikeyError =>
  answer instanceof MinikeyError && (code === undefined || answer.code === code);

const viewsIn = (answers: ReadonlyMap<string, Answer>): NodeView[] => {
  const views = new Map<string, NodeView>();
  for (const answer of answers.values()) {
    if (typeof answer !== "string" && !isRefusal(answer)) views.set(answer.nodeId, answer);
  }
  return [...views.values()];
};

function noAnswer(answers: ReadonlyMap<string, Answer>): ExitError {
  for (const [address, answer] of answers) {
    if (isRefusal(answer)) return new ExitError(`${address}: ${answer.message}`);
  }
  const reasons = [...answers].map(([address, reason]) => `${address}: ${reason as string}`);
  return unreachable({ message: `no node answers (${reasons.join("; ")})` }, "--http");
}

/** Resolves when there is a password to try. */
async function logIn(endpoints: Endpoints, address: string): Promise<void> {
  const { username, password } = endpoints.login;
  if (password !== undefined) throw explainRefusal(new MinikeyError("WRONG_PASSWORD", ""), address, username);
  await endpoints.askPassword(`${address} asks for a password`);
}

function print(view: ClusterView, flags: StatusFlags): void {
  process.stdout.write(
    flags.json === true ? `${JSON.stringify(view)}\n` : describe(view, flags.verbose ?? false),
  );
}

function describe(view: ClusterView, verbose: boolean): string {
  const up = view.nodes.filter((node) => node.state !== "down").length;
  const leaderless = view.keyspaces.reduce((sum, keyspace) => sum + keyspace.withoutLeader, 0);
  const eventual = view.keyspaces.filter((keyspace) => keyspace.consistency === "eventual");
  const without = eventual.reduce((sum, keyspace) => sum + keyspace.partitions, 0);
  const led = view.partitions.length - without;
  const partitions =
    (leaderless === 0
      ? `${led} partitions, all with a leader`
      : `${leaderless} of ${led} partitions WITHOUT a leader`) +
    (without === 0 ? "" : ` · ${without} eventual, which need none`);
  const upgrade = view.formats && describeUpgrade(view.formats);
  const parts = [
    `cluster ${view.clusterId} · ${up} of ${view.nodes.length} nodes up · ${partitions}`,
    ...(upgrade === undefined ? [] : [upgrade]),
    ...(view.moves === undefined ? [] : describeMoves(view.moves, describeSeconds)),
    ...describeMissedNodes(view),
    nodeTable(view),
    ...view.nodes.flatMap(describeProblem),
    keyspaceTable(view),
    ...(eventual.length > 0 ? [replicationTable(eventual)] : []),
    ...(verbose ? [partitionTable(view)] : []),
    ...(view.backups === undefined ? [] : [describeBackups(view.backups, Date.now())]),
  ];
  return `${parts.join("\n")}\n`;
}

/** A failure is seen as long as no later backup is whole. */
export function describeBackups(schedule: BackupSchedule, nowMs: number): string {
  const { directory, everySeconds, last, failure } = schedule;
  const ago = (thenMs: number): string => `${describeSeconds(Math.max(0, nowMs - thenMs) / 1_000)} ago`;
  const latest =
    last === undefined
      ? "none yet"
      : `the last ${ago(last.takenAtMs)} on ${last.node}: ${last.file}, ${last.keys.toLocaleString("en")} keys`;
  const unpruned =
    last?.pruneFailure && `\nold backups cannot be removed on ${last.node}: ${last.pruneFailure}`;
  const failed = failure && `\nBACKUP FAILED ${ago(failure.atMs)} on ${failure.node}: ${failure.message}`;
  return `backups every ${describeSeconds(everySeconds)} in ${directory} · ${latest}${unpruned ?? ""}${failed ?? ""}`;
}

const newTable = (head: string[]): Table.Table => new Table({ head, style: { head: [], border: [] } });

function nodeTable(view: ClusterView): string {
  const hasZones = view.nodes.some(({ zone }) => zone !== "");
  const place = hasZones ? ["zone"] : [];
  const table = newTable(["node", "state", ...place, "RESP", "HTTP", "leads", "replicas", "lag", "up"]);
  for (const node of view.nodes) {
    table.push([
      node.id,
      describeState(node),
      ...(hasZones ? [node.zone] : []),
      node.respAddress,
      node.httpAddress,
      node.leads,
      node.holds,
      node.lag ?? "?",
      node.uptimeSeconds === undefined ? "" : describeSeconds(node.uptimeSeconds),
    ]);
  }
  return table.toString();
}

function describeState({ state, isDraining, holds }: NodeStatus): string {
  const own = state === "down" ? "DOWN" : state;
  return isDraining ? `${own}, ${holds === 0 ? "drained" : "draining"}` : own;
}

/** A refused connection is what `DOWN` means; all else may be a node that runs, asked in the wrong way. */
const describeProblem = ({ id, problem }: NodeStatus): string[] =>
  problem === undefined || problem === "connection refused" ? [] : [`${id}: ${problem}`];

function keyspaceTable(view: ClusterView): string {
  const table = newTable(["keyspace", "number", "consistency", "storage", "replicas", "partitions"]);
  for (const { name, id, consistency, storage, replicas, partitions, splittingInto } of view.keyspaces) {
    const shares = splittingInto === undefined ? partitions : `${partitions}, soon ${splittingInto}`;
    table.push([name, id, consistency, storage, replicas, shares]);
  }
  return table.toString();
}

function replicationTable(keyspaces: readonly KeyspaceStatus[]): string {
  const table = newTable(["eventual", "lag", "hints", "tombstones", "repaired", "by reads", "last repair"]);
  const nowMs = Date.now();
  for (const { name, replication } of keyspaces) {
    if (replication === undefined) {
      table.push([name, "?", "?", "?", "?", "?", "?"]);
      continue;
    }
    const { hints, tombstones, repaired, readRepairs, lastRepair } = replication;
    const repair = describeRepair(lastRepair, nowMs, describeSeconds);
    table.push([name, describeLag(replication), hints, tombstones, repaired, readRepairs, repair]);
  }
  return table.toString();
}

function partitionTable(view: ClusterView): string {
  const keyspaces = new Map(view.keyspaces.map((one) => [one.id, one]));
  const copies = view.moves?.copies;
  const table = newTable([
    "keyspace",
    "partition",
    "slots",
    "leader",
    "replicas (lag)",
    ...(copies ? ["moves to"] : []),
  ]);
  for (const { keyspace, partition, slots, leader, replicas, leaving = [] } of view.partitions) {
    const own = copies?.filter((copy) => copy.keyspace === keyspace && copy.partition === partition);
    table.push([
      keyspaces.get(keyspace)?.name ?? keyspace,
      partition,
      slots.map(([first, last]) => `${first}–${last}`).join(" "),
      leader ?? (keyspaces.get(keyspace)?.consistency === "eventual" ? "none needed" : "NONE"),
      replicas
        .map(
          (one) => `${one.node}${one.role === "learner" ? " learner" : ""} (${one.lag < 0 ? "?" : one.lag})`,
        )
        .concat(leaving.map((node) => `${node} leaves`))
        .join(" "),
      ...(own === undefined ? [] : [own.map(describeCopy).join(", ")]),
    ]);
  }
  return table.toString();
}

/** `45s`, `3m 20s`, `5h 2m`, `12d 3h`. */
export function describeSeconds(seconds: number): string {
  const whole = Math.floor(seconds);
  const units: [string, number][] = [
    ["d", 86_400],
    ["h", 3_600],
    ["m", 60],
    ["s", 1],
  ];
  const first = units.findIndex(([, size]) => whole >= size);
  if (first < 0) return "0s";
  return units
    .slice(first, first + 2)
    .map(([unit, size], i) => `${Math.floor((i === 0 ? whole : whole % units[first][1]) / size)}${unit}`)
    .join(" ");
}
