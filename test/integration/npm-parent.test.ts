/** Servers that npm or npx runs: they end with it, whatever ends it. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePortRange } from "../../torture/machine/ports.js";
import { isRunning } from "../support/is-running.js";
import { minikeyPath } from "../support/repository.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

interface Started {
  readonly child: ChildProcess;
  /** The process of the node. */
  readonly pid: number;
}

/** Runs a program in a project that has `minikey` installed, until the node whose data is in `data` answers. */
async function start(
  t: TestContext,
  program: string,
  argsOf: (flags: readonly string[]) => readonly string[],
  data: string,
): Promise<Started> {
  const project = makeTempDir(t);
  const bin = join(project, "node_modules/.bin");
  mkdirSync(bin, { recursive: true });
  symlinkSync(minikeyPath, join(bin, "minikey"));
  const first = await freePortRange(3);
  const flags = ["resp", "http", "peer"].flatMap((door, i) => [`--${door}-port`, `${first + i}`]);
  const scripts = { background: `minikey start ${flags.join(" ")} & wait` };
  writeFileSync(join(project, "package.json"), JSON.stringify({ scripts }));
  const child = spawn(program, argsOf(flags), { cwd: project, stdio: "ignore" });
  t.after(() => child.kill("SIGKILL"));
  await waitFor(
    "the node answers",
    async () => (await fetch(`http://127.0.0.1:${first + 1}/health`)).status === 200,
    { timeoutMs: 60_000 },
  );
  const pid = Number(readFileSync(join(project, data, "lock"), "utf8"));
  t.after(() => {
    if (isRunning(pid)) process.kill(pid, "SIGKILL");
  });
  return { child, pid };
}

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  test(`a cluster that npx runs ends when npx gets ${signal}`, async (t) => {
    const { child, pid } = await start(
      t,
      "npx",
      (flags) => ["minikey", "cluster", "--nodes", "1", ...flags],
      "data/n1",
    );
    assert.ok(isRunning(pid));
    child.kill(signal);
    await waitFor("the node has ended", () => !isRunning(pid));
  });
}

test("a node that an npm script runs beside other commands ends with npm", async (t) => {
  const { child, pid } = await start(t, "npm", () => ["run", "background"], "data");
  child.kill("SIGTERM");
  await waitFor("the node has ended", () => !isRunning(pid));
});
