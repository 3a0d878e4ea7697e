/**
 * npm packages that keep their data in Redis work unchanged on three nodes. Each has a program that checks its own
 * results and ends by itself. All run side by side on one cluster.
 */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join, parse } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { Cluster, withCluster } from "../support/cluster.js";
import { repositoryRoot } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";

const PROGRAM_TIMEOUT_MS = 120_000;
/** CI installs the further packages there, beside their programs. */
const FURTHER = join(repositoryRoot, ".ci/apps");
const isInstalled = existsSync(join(FURTHER, "node_modules"));
const skip = skipWithout(
  "apps",
  isInstalled ? undefined : "further packages are missing: npm ci --prefix .ci/apps",
);

const OWN = readdirSync(join(repositoryRoot, "test/apps"))
  .filter((file) => /^[^.]+\.ts$/.test(file))
  .map((file) => join(import.meta.dirname, file.replace(/ts$/, "js")));
const OTHERS = readdirSync(FURTHER)
  .filter((file) => file.endsWith(".mjs"))
  .map((file) => join(FURTHER, file));

async function run(cluster: Cluster, program: string, signal: AbortSignal): Promise<void> {
  const ports = cluster.nodes.map(({ respPort }) => `${respPort}`);
  const limits = { timeout: PROGRAM_TIMEOUT_MS, killSignal: "SIGKILL", signal } as const;
  try {
    await promisify(execFile)(process.execPath, [program, ...ports], limits);
  } catch (error) {
    cluster.printLogs();
    throw error;
  }
}

describe("a program for Redis works on a cluster", { concurrency: 3 }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start();
  });
  after(() => cluster.destroy());

  for (const program of OWN) it(parse(program).name, ({ signal }) => run(cluster, program, signal));
  for (const program of OTHERS)
    it(parse(program).name, { skip }, ({ signal }) => run(cluster, program, signal));
});

it("socket.io works with clients for a cluster, where each node counts its own subscribers", async ({
  signal,
}) => {
  const program = join(import.meta.dirname, "own-counts/socket-io-cluster-clients.js");
  await withCluster({ extraArgs: ["--subscriber-counts", "node"] }, (cluster) =>
    run(cluster, program, signal),
  );
});
