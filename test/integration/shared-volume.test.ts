/** Two containers that were given the same volume: each has a network of its own, so no port tells one of the other. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { findNamespaces } from "../../torture/machine/namespaces.js";
import { minikeyPath } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const namespaces = findNamespaces();
const skip = skipWithout(
  "namespaces",
  "reason" in namespaces ? `no namespaces: ${namespaces.reason}` : undefined,
);

/** Resolves with what the node has said once it is up or has ended. It is ended with the test. */
async function startInContainer(t: TestContext, data: string, setUp = ":"): Promise<string> {
  assert.ok("command" in namespaces);
  const [unshare, ...ways] = namespaces.command;
  const script = `ip link set lo up; ${setUp}; exec "$0" "$@"`;
  const node = [process.execPath, minikeyPath, "start", "--data", data];
  const child = spawn(unshare, [...ways, "--mount", "sh", "-ec", script, ...node], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const closed = once(child, "close");
  t.after(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  let said = "";
  child.stderr.on("data", (chunk: Buffer) => {
    said += chunk.toString();
  });
  await waitFor("the node is up, or has ended", () => said.includes("is up") || child.stderr.readableEnded);
  return said;
}

test("a node is refused the data directory of a node in another container", { skip }, async (t) => {
  const data = makeTempDir(t);
  assert.match(await startInContainer(t, data), /^minikey: n1 is up/);
  assert.match(
    await startInContainer(t, data),
    /^minikey: data directory .* is in use by process \d+ in another container/,
  );
});

test("a node that cannot keep other containers out starts, and says so", { skip }, async (t) => {
  const said = await startInContainer(t, makeTempDir(t), 'mount --bind /dev/null "$(command -v flock)"');
  assert.match(said, /"warn".*flock.*another container could open this data directory.*\n.*is up/s);
});
