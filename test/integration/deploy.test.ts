/** The nodes of deploy/ run as their files say: commands, users, variables, secrets, names and signals. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { findNamespaces } from "../../torture/machine/namespaces.js";
import type { Deployed } from "../support/deployed-cluster.js";
import { runMinikey } from "../support/run-minikey.js";
import { makeTempDir } from "../support/temp-dir.js";

function obstacle(): string | false {
  const namespaces = findNamespaces();
  if ("reason" in namespaces) return `no network namespaces: ${namespaces.reason}`;
  return process.getuid?.() !== 0 && "only root can run programs as other users";
}
const skip = obstacle();

/** All that runs there ends with the program: processes that became other users would outlive it otherwise. */
const OWN_MACHINE = ["--net", "--mount-proc", "--pid", "--fork", "--kill-child"];

for (const [platform, count] of [
  ["compose", 3],
  ["kubernetes", 4],
] as const) {
  test(`${count} nodes of ${platform}.yaml are a cluster, and keep it over a restart`, {
    skip,
  }, async (t) => {
    const program = fileURLToPath(new URL("../support/deployed-cluster.js", import.meta.url));
    const secret = (await runMinikey(["secret"])).out.trim();
    const { stdout, stderr, status } = spawnSync(
      "unshare",
      [...OWN_MACHINE, process.execPath, program, platform, makeTempDir(t), secret],
      { encoding: "utf8", timeout: 300_000, killSignal: "SIGKILL" },
    );
    assert.equal(status, 0, stderr);
    assert.deepEqual(JSON.parse(stdout) as Deployed, {
      refusal: "NO_AUTH",
      kept: "hello\n",
      up: `${count} of ${count} nodes up`,
      exitStatuses: Array.from({ length: count }, () => 0),
    });
  });
}
