/**
 * What a local cluster is made of, and where that is written down: `DIR/cluster.json`, so that a second start
 * goes on with the same nodes, and one with other numbers is refused rather than half obeyed.
 */
import { existsSync } from "node:fs";
import { readFile, rename, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { SHAPE_LIMITS } from "../../server/config/node-config.js";
import {
  CLUSTER_FILE,
  IDENTITY_FILE,
  lockDirectory,
  makeDirectory,
  SECRET_FILE,
  syncDirectoryAt,
} from "../../server/directory-files.js";
import { asDiskFull } from "../../server/full-disk.js";
import { makeSecret } from "../../server/peer-security/cluster-secret.js";
import { ExitError, usageError } from "../failure.js";

/** What cannot change between two starts. */
export interface Shape {
  readonly nodes: number;
  readonly replicas: number;
  readonly partitions: number | undefined;
}

export interface NodePlan {
  readonly id: string;
  readonly dataDir: string;
  readonly logPath: string;
  readonly respPort: number;
  readonly httpPort: number;
  readonly peerPort: number;
}

export interface FirstPorts {
  readonly respPort: number;
  readonly httpPort: number;
  readonly peerPort: number;
}

const FORMAT = 1;
const NODES_DEFAULT = 3;
const NODES_MAX = 99;

/** The flags of this start, where given, against what is stored. Fails when they contradict it. */
export async function resolveShape(dataDir: string, wanted: Partial<Shape>): Promise<Shape> {
  const stored = await readShape(dataDir);
  if (stored === undefined) {
    requireNoNode(dataDir);
    const nodes = wanted.nodes ?? NODES_DEFAULT;
    const replicas = wanted.replicas ?? Math.min(nodes, 3);
    if (nodes > NODES_MAX) throw usageError(`--nodes ${nodes}: at most ${NODES_MAX} on one machine`);
    if (replicas > nodes) throw usageError(`--replicas ${replicas} needs as many nodes; --nodes is ${nodes}`);
    requireWithin("replicas", replicas);
    requireWithin("partitions", wanted.partitions);
    return { nodes, replicas, partitions: wanted.partitions };
  }
  for (const name of ["nodes", "replicas", "partitions"] as const) {
    const now = wanted[name];
    if (now === undefined || now === stored[name]) continue;
    throw new ExitError(
      `${dataDir} holds a cluster made with --${name} ${stored[name] ?? "(default)"}, so --${name} ${now} ` +
        "is not possible with it: leave the flag out, or choose another --data",
    );
  }
  return stored;
}

/** What the nodes would refuse must not be written down: no later start could put it right. */
function requireWithin(name: keyof typeof SHAPE_LIMITS, count = 1): void {
  if (count > SHAPE_LIMITS[name]) throw usageError(`--${name} ${count}: at most ${SHAPE_LIMITS[name]}`);
}

/** Who starts a cluster where a single node has its data looks for that, and would find an empty database. */
function requireNoNode(dataDir: string): void {
  if (!existsSync(join(dataDir, IDENTITY_FILE))) return;
  throw new ExitError(
    `${dataDir} holds the database of one node: \`minikey start --data ${dataDir}\` goes on with it; ` +
      "a new cluster needs another --data",
  );
}

async function readShape(dataDir: string): Promise<Shape | undefined> {
  const path = join(dataDir, CLUSTER_FILE);
  let text: string;
  try {
    text = await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new ExitError(`cannot read ${path}: ${(error as Error).message}`);
  }
  const shape = parseShape(text);
  if (shape === undefined) throw new ExitError(`${path} is damaged: it does not describe a cluster`);
  if (shape === "newer") throw new ExitError(`${path} was written by a newer version of MinikeyDB`);
  return shape;
}

function parseShape(text: string): Shape | "newer" | undefined {
  try {
    const { format, nodes, replicas, partitions } = JSON.parse(text) as Partial<Shape> & { format?: number };
    if (typeof format === "number" && format > FORMAT) return "newer";
    if (format !== FORMAT || !isCount(nodes) || !isCount(replicas)) return undefined;
    return { nodes, replicas, partitions: isCount(partitions) ? partitions : undefined };
  } catch {
    return undefined;
  }
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0;

/**
 * Makes the directory, and keeps it for this process until its end: of two clusters started at once there, each would get
 * some of the nodes. Rejects with `DATA_IN_USE`.
 */
export async function claimDirectory(dataDir: string): Promise<void> {
  await ensureDirectory(dataDir);
  await lockDirectory(dataDir).catch((error: unknown) => {
    const full = asDiskFull(error);
    throw full === undefined ? error : new ExitError(`${dataDir}: ${full.message}; free some space there`);
  });
}

/** Durably: a node syncs the name of its directory only when it has made it itself. */
export async function ensureDirectory(path: string): Promise<void> {
  try {
    await makeDirectory(path);
  } catch (error) {
    throw new ExitError(`cannot make ${path}: ${(error as Error).message}`);
  }
}

/** Durably, and in one step: with an empty file after a power loss, the cluster would not start again. */
async function replaceFile(path: string, text: string, mode?: number): Promise<void> {
  await writeFile(`${path}.new`, text, { mode, flush: true });
  await rename(`${path}.new`, path);
  await syncDirectoryAt(dirname(path));
}

export async function storeShape(dataDir: string, shape: Shape): Promise<void> {
  const path = join(dataDir, CLUSTER_FILE);
  try {
    await makeDirectory(dataDir);
    await replaceFile(path, `${JSON.stringify({ format: FORMAT, ...shape })}\n`);
  } catch (error) {
    throw new ExitError(`cannot write ${path}: ${(error as Error).message}`);
  }
}

/**
 * The file with the cluster's secret, made when there is none: so no other user of this machine can join. Undefined
 * for a node that is alone, and where the environment names a secret, which the nodes then read there.
 */
export async function ensureSecret(dataDir: string, { nodes }: Shape): Promise<string | undefined> {
  const { MINIKEY_CLUSTER_SECRET: secret = "", MINIKEY_CLUSTER_SECRET_FILE: file = "" } = process.env;
  if (nodes === 1 || secret !== "" || file !== "") return undefined;
  const path = join(dataDir, SECRET_FILE);
  try {
    if (existsSync(path)) return path;
    await replaceFile(path, `${makeSecret()}\n`, 0o600);
    return path;
  } catch (error) {
    throw new ExitError(`cannot write ${path}: ${(error as Error).message}`);
  }
}

/** n1, n2, … with the ports counting up. */
export function planNodes(dataDir: string, count: number, first: FirstPorts): NodePlan[] {
  return Array.from({ length: count }, (_, i) => {
    const id = `n${i + 1}`;
    const nodeDir = join(dataDir, id);
    return {
      id,
      dataDir: nodeDir,
      logPath: join(nodeDir, "node.log"),
      respPort: first.respPort + i,
      httpPort: first.httpPort + i,
      peerPort: first.peerPort + i,
    };
  });
}

/** The arguments of `minikey` that run one node of the plan. */
export function startArgs(node: NodePlan, all: readonly NodePlan[], host: string, shape: Shape): string[] {
  return [
    "start",
    "--id",
    node.id,
    "--data",
    node.dataDir,
    "--host",
    host,
    "--resp-port",
    String(node.respPort),
    "--http-port",
    String(node.httpPort),
    "--peer-port",
    String(node.peerPort),
    "--cluster",
    all.map((peer) => `${peer.id}=${host}:${peer.peerPort}`).join(","),
    "--replicas",
    String(shape.replicas),
    ...(shape.partitions === undefined ? [] : ["--partitions", String(shape.partitions)]),
  ];
}
