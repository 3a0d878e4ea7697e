/** A directory of scheduled backups that does not answer, as one on NFS whose server is gone. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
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

test("SIGTERM ends a node whose scheduled backup hangs", async (t) => {
  const directory = makeTempDir(t);
  execFileSync("mkfifo", [join(directory, "fifo")]);
  const preload = join(directory, "hang.cjs");
  writeFileSync(preload, hangIn(directory));
  const environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  await withCluster({ nodes: 1, partitions: 1, environment }, async (cluster) => {
    const node = cluster.node("n1");
    const schedule = ["backup", directory, "--every", "1h", "--connect", cluster.addresses[0]];
    assert.equal((await runMinikey(schedule)).status, 0);
    await waitFor("the backup hangs", () => node.lifeLog.includes("the directory hangs"));
    assert.deepEqual(await cluster.stop("n1"), { code: null, signal: "SIGTERM" });
    assert.match(node.lifeLog, /stops without waiting for a backup.*has stopped, but a file system/s);
  });
});
