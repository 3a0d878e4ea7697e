/** A directory of scheduled backups that does not answer, as one on NFS whose server is gone. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Cluster, type ClusterNode, withCluster } from "../support/cluster.js";
import { packageRoot } from "../support/repository.js";
import { runMinikey } from "../support/run-minikey.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

/** Opening a FIFO that nobody writes to holds a thread of Node.js's pool in the system, as such a directory does. */
const hangIn = (directory: string): string => `
  const files = require("node:fs/promises");
  const { open } = files;
  files.open = (path, ...rest) => {
    if (!String(path).endsWith(".part")) return open(path, ...rest);
    console.error("the directory hangs");
    return open(${JSON.stringify(join(directory, "fifo"))}, "r");
  };
  require("node:module").syncBuiltinESMExports();
`;

/** A directory, and the environment of a process whose backups hang in it. */
function makeHanging(t: TestContext) {
  const directory = makeTempDir(t);
  execFileSync("mkfifo", [join(directory, "fifo")]);
  const preload = join(directory, "hang.cjs");
  writeFileSync(preload, hangIn(directory));
  return { directory, environment: { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` } };
}

/** The only node, once its backup hangs. */
async function scheduleIn(directory: string, cluster: Cluster): Promise<ClusterNode> {
  const node = cluster.node("n1");
  const schedule = ["backup", directory, "--every", "1h", "--connect", cluster.addresses[0]];
  assert.equal((await runMinikey(schedule)).status, 0);
  await waitFor("the backup hangs", () => node.lifeLog.includes("the directory hangs"));
  return node;
}

test("SIGTERM ends a node whose scheduled backup hangs", async (t) => {
  const { directory, environment } = makeHanging(t);
  await withCluster({ nodes: 1, partitions: 1, environment }, async (cluster) => {
    const node = await scheduleIn(directory, cluster);
    assert.deepEqual(await cluster.stop("n1"), { code: null, signal: "SIGTERM" });
    assert.match(node.lifeLog, /stops without waiting for a backup.*has stopped, but a file system/s);
  });
});

test("a second Ctrl-C ends it, too", async (t) => {
  const { directory, environment } = makeHanging(t);
  await withCluster({ nodes: 1, partitions: 1, environment }, async (cluster) => {
    const node = await scheduleIn(directory, cluster);
    // Those that follow the first too soon are the same wish.
    await waitFor("a second Ctrl-C is taken", () => {
      if (node.isRunning) node.signal("SIGINT");
      return node.lifeLog.includes("stopped at once");
    });
    await waitFor("the process has ended", () => !node.isRunning);
    assert.deepEqual(await node.exited, { code: null, signal: "SIGTERM" });
  });
});

const MEMBER_PROGRAM = `
  import { startNode } from "minikeydb";
  const node = await startNode({ id: "n1", dataDir: "data", partitions: 1 });
  process.on("SIGTERM", () => node.stop().then(() => console.log("stopped")));
  await node.client().command("BACKUP", "SCHEDULE", process.cwd(), 3600, 2);
`;

test("a program gets past the stop of its member whose scheduled backup hangs", async (t) => {
  const { directory, environment } = makeHanging(t);
  mkdirSync(join(directory, "node_modules"));
  symlinkSync(packageRoot, join(directory, "node_modules/minikeydb"));
  const program = spawn(process.execPath, ["--input-type=module", "-e", MEMBER_PROGRAM], {
    cwd: directory,
    env: { ...process.env, ...environment },
  });
  const ended = once(program, "close");
  let said = "";
  for (const stream of [program.stdout, program.stderr]) {
    stream.on("data", (chunk: Buffer) => {
      said += chunk.toString();
    });
  }
  try {
    await waitFor("the backup hangs", () => said.includes("the directory hangs"));
    program.kill("SIGTERM");
    await waitFor("the stop has resolved", () => said.includes("stopped"));
  } finally {
    program.kill("SIGKILL");
    await ended;
  }
});
