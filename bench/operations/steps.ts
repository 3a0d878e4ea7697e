/** What an operator does, timed: each step prints a row of the table. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import type { Cluster, ClusterNode } from "../../test/support/cluster.js";
import { minikeyPath } from "../../test/support/repository.js";

/** How long a step may take. */
export const STEP_MS_MAX = 3_600_000;
const SAMPLE_MS = 250;
const KIB_PER_MIB = 1024;

export function printTitles(keys: number): void {
  console.log(`| ${keys.toLocaleString("en")} keys | took | memory of the command | of a node |`);
  console.log("| --- | --- | --- | --- |");
}

/** Without the files that it has mapped, which the system takes back when it needs the room. */
function ownKib({ pid }: ClusterNode): number {
  if (pid === undefined) return 0;
  try {
    return Number(/^RssAnon:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return 0;
    throw error;
  }
}

const inMib = (kib: number): string => (kib === 0 ? "" : `${Math.round(kib / KIB_PER_MIB)} MiB`);

/** Runs the command `minikey`; fails when that does. */
export type Minikey = (...args: readonly string[]) => Promise<void>;

/** The row has the most memory that any command of the step needed, as GNU time tells it, and any node meanwhile. */
export async function step(
  name: string,
  cluster: Cluster | undefined,
  work: (minikey: Minikey) => Promise<void>,
): Promise<void> {
  let [commandKib, nodeKib] = [0, 0];
  const minikey: Minikey = async (...args) => {
    const address = cluster === undefined ? [] : ["--connect", cluster.addresses[0]];
    const words = ["-f", "%M", process.execPath, minikeyPath, ...args, ...address];
    const { stderr } = await promisify(execFile)("time", words, { timeout: STEP_MS_MAX });
    commandKib = Math.max(commandKib, Number(stderr.trim().split("\n").at(-1)));
  };
  const sample = (): void => {
    nodeKib = Math.max(nodeKib, ...(cluster?.nodes ?? []).map(ownKib));
  };
  const sampler = setInterval(sample, SAMPLE_MS);
  const startMs = performance.now();
  await work(minikey).finally(() => clearInterval(sampler));
  const seconds = (performance.now() - startMs) / 1000;
  console.log(`| ${name} | ${seconds.toFixed(1)} s | ${inMib(commandKib)} | ${inMib(nodeKib)} |`);
}

/** A step that has lost keys does not count. */
export async function expectKeys(cluster: Cluster, id: string, keys: number): Promise<void> {
  const client = await cluster.resp(id);
  const found = await client.call("DBSIZE");
  client.close();
  if (found !== keys) throw new Error(`${id} has ${String(found)} of ${keys} keys`);
}
