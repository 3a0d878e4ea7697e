/** Ctrl-C while a load reads from a pipe. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect } from "../../../../src/client/connect.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { minikeyPath } from "../../../support/repository.js";
import { waitFor } from "../../../support/wait.js";

async function startLoad(t: TestContext, ...flags: string[]) {
  const server = await startMemoryServer();
  const client = connect(server.address);
  const args = ["load", "-", "--format", "lines", "--connect", server.address, ...flags];
  const child = spawn(process.execPath, [minikeyPath, ...args]);
  t.after(async () => {
    child.kill("SIGKILL");
    await client.close();
    await server.stop();
  });
  return { client, child, err: text(child.stderr) };
}

test("the half line of a producer that the same Ctrl-C has ended is not stored", async (t) => {
  const { client, child, err } = await startLoad(t);
  child.stdin.write("a:whole\nb:hal");
  await waitFor("the first line is stored", async () => (await client.count()) === 1);
  // It finds the end of its input and the signal at the same moment.
  child.kill("SIGSTOP");
  await once(child.stdin.end(), "finish");
  child.kill("SIGINT");
  child.kill("SIGCONT");
  assert.match(await err, /--from-line 2\n$/);
  assert.equal(await client.count(), 1);
});

test("a load that has not come to --from-line names no earlier line", async (t) => {
  const { child, err } = await startLoad(t, "--from-line", "2000000");
  // More than a pipe holds: so the load has begun when this is written.
  await new Promise((resolve) => child.stdin.write("k:v\n".repeat(1_000_000), resolve));
  child.kill("SIGINT");
  assert.match(await err, /go on with --from-line 2000000\n$/);
});
