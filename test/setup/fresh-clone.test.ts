/**
 * What a new user does: clone, `npm start`, use, Ctrl-C, start again. The clone is of this repository as it is
 * checked in; its packages are those that lie here, so that no registry is needed.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePortRange } from "../../torture/machine/ports.js";
import { git, whyNoClone } from "../support/git.js";
import { repositoryRoot } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";
import { RespClient } from "../support/resp-client.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

/** Only against a hang: it compiles first, with what other tests leave it of the machine. */
const START_TIMEOUT_MS = 420_000;
const NODES = 3;
const TABLE = /redis-cli -p/;

/** `npm start` in `directory`, in a process group of its own, as a terminal would run it. */
class Started {
  readonly #child: ChildProcess;
  /** Its exit status, or the signal that ended it; all that it has started is gone then, too. */
  readonly ended: Promise<number | NodeJS.Signals | null>;
  output = "";

  constructor(t: TestContext, directory: string, args: readonly string[]) {
    this.#child = spawn("npm", ["start", "--", ...args], { cwd: directory, detached: true });
    const keep = (chunk: Buffer): void => {
      this.output += chunk.toString();
    };
    this.#child.stdout?.on("data", keep);
    this.#child.stderr?.on("data", keep);
    this.ended = new Promise((resolve) => {
      this.#child.once("close", (status, signal) => resolve(status ?? signal));
    });
    t.after(async () => {
      if (!this.#hasEnded) this.interrupt();
      await this.ended;
    });
  }

  async isUp(): Promise<void> {
    await waitFor(
      "the table of where to connect",
      () => {
        assert.ok(this.#hasEnded || TABLE.test(this.output), `so far it has said: ${this.output}`);
        return true;
      },
      { timeoutMs: START_TIMEOUT_MS, everyMs: 100 },
    );
    assert.match(this.output, TABLE);
  }

  get #hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Ctrl-C: the terminal sends it to npm and to the cluster, and npm sends it to the cluster once more. */
  interrupt(): void {
    assert.ok(this.#child.pid !== undefined);
    process.kill(-this.#child.pid, "SIGINT");
  }

  /** What a supervisor does: npm alone is told. */
  terminate(): void {
    this.#child.kill("SIGTERM");
  }

  /** Resolves when all is over, which the cluster has said, and npm has not reported as a failure. */
  async hasStopped(signal: NodeJS.Signals): Promise<void> {
    // Some shells end by the signal themselves, once the cluster has stopped.
    const end = await this.ended;
    assert.ok(end === 0 || end === signal, `${end}: ${this.output}`);
    assert.match(this.output, /^stopped$/m);
    assert.doesNotMatch(this.output, /^killing|npm error/m);
  }
}

test("npm start on a fresh clone builds and runs a cluster, Ctrl-C stops it, and the next start goes on", {
  skip: skipWithout("git", whyNoClone()),
}, async (t) => {
  const clone = join(makeTempDir(t), "clone");
  const cloned = git("clone", "--quiet", "--no-hardlinks", repositoryRoot, clone);
  assert.equal(cloned.status, 0, cloned.stderr);
  symlinkSync(join(repositoryRoot, "node_modules"), join(clone, "node_modules"));
  assert.equal(existsSync(join(clone, "dist")), false, "nothing is built yet");
  const first = await freePortRange(3 * NODES);
  const args = ["--resp-port", first, "--http-port", first + NODES, "--peer-port", first + 2 * NODES].map(
    String,
  );

  const started = new Started(t, clone, args);
  await started.isUp();
  assert.match(started.output, /^Building …\n/m);
  const client = await RespClient.connect(first);
  assert.equal(await client.call("SET", "hello", "world"), "OK");
  client.close();
  started.interrupt();
  await started.hasStopped("SIGINT");
  assert.ok(existsSync(join(clone, "data/n1/identity.json")), "its data is under ./data");

  const again = new Started(t, clone, args);
  await again.isUp();
  assert.doesNotMatch(again.output, /Building/);
  const other = await RespClient.connect(first + 2);
  assert.equal(await other.call("GET", "hello"), "world");
  other.close();
  again.terminate();
  await again.hasStopped("SIGTERM");
});
