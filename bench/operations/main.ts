/**
 * `npm run bench -- operations [--keys N] [--only PART,…]`: how long the tasks of an operator take on three nodes, and with
 * how much memory. Keys have 16 bytes, values 64; there are 1,000,000 unless `--keys` says otherwise. The parts:
 *
 * - `cluster`: upgrade, backup, export, restarts, rebuild, recovery; then restore and load into new clusters. Needs the
 *   repository's history, for the first release.
 * - `redis`, `etcd`: imports. Need the programs `redis-server` and `etcd`.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { withCluster } from "../../test/support/cluster.js";
import { buildRelease, FIRST_RELEASE } from "../../test/support/release.js";
import { loadKeys } from "../compare/large.js";
import { measureLosses, measureUpgrade } from "./nodes.js";
import { measureEtcdImport, measureRedisImport } from "./sources.js";
import { expectKeys, printTitles, step } from "./steps.js";

const MIB = 1 << 20;

const { values: flags } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    only: { type: "string", default: "cluster,redis,etcd" },
  },
});
const keys = Number(flags.keys);
const directory = mkdtempSync(join(tmpdir(), "minikey-bench-operations-"));
const notes: string[] = [];

async function measureCluster(): Promise<void> {
  const [release, backup, lines] = ["release", "backup", "keys.jsonl"].map((name) => join(directory, name));
  mkdirSync(release);
  const { program } = await buildRelease(FIRST_RELEASE, release);
  await withCluster({ program }, async (cluster) => {
    await loadKeys(cluster, keys);
    await measureUpgrade(cluster, keys);
    await step("`minikey backup`", cluster, (minikey) => minikey("backup", backup));
    await step("`minikey export`", cluster, (minikey) => minikey("export", lines));
    await measureLosses(cluster, keys);
  });
  await step("`minikey backup verify`", undefined, (minikey) => minikey("backup", "verify", backup));
  for (const [name, ...words] of [
    ["`minikey restore`", "restore", backup],
    ["`minikey load` of the export", "load", lines],
  ]) {
    await withCluster({}, async (cluster) => {
      await step(name, cluster, (minikey) => minikey(...words));
      await expectKeys(cluster, "n1", keys);
    });
  }
  const [backupMib, linesMib] = [backup, lines].map((file) => Math.round(statSync(file).size / MIB));
  notes.push(`The backup has ${backupMib} MiB, the export ${linesMib} MiB.`);
}

const PARTS = new Map([
  ["cluster", measureCluster],
  ["redis", () => measureRedisImport(keys)],
  ["etcd", () => measureEtcdImport(keys, directory)],
]);

try {
  const wanted = flags.only.split(",").map((name) => {
    const part = PARTS.get(name);
    if (part === undefined) throw new Error(`there is no part ${name}: ${[...PARTS.keys()].join(", ")}`);
    return part;
  });
  printTitles(keys);
  for (const measure of wanted) await measure();
  for (const note of notes) console.log(`\n${note}`);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
