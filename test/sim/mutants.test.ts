/** The hunt for mutants (`npm run mutants`) works from end to end. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MUTANTS } from "../../sim/mutants/all.js";
import { repositoryRoot } from "../support/repository.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const MAIN = join(repositoryRoot, "dist/sim/mutants/main.js");

function hunt(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, [MAIN, ...args], { encoding: "utf8" });
}

test("a mutant is caught, by which property and at which seed is told, and the product keeps that seed", () => {
  const { status, stdout, stderr } = hunt("--only", "joint-vote-by-one-majority");
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /^joint-vote-by-one-majority +election safety +seed \d+ .*leads term/m);
  assert.match(stdout, /1 of 1 mutants caught/);
});

test("a mutant that lives ends the hunt with status 1", () => {
  const { status, stdout } = hunt("--only", "lease-without-bound", "--seeds-max", "2");
  assert.equal(status, 1);
  assert.match(stdout, /^lease-without-bound +LIVES after 2 seeds/m);
});

test("a hunt that is interrupted while it compiles says so, judges nobody, and leaves no files", async (t) => {
  const directory = makeTempDir(t);
  const child = spawn(process.execPath, [MAIN, "--only", "vote-twice"], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, TMPDIR: directory },
    detached: true,
  });
  t.after(() => child.kill("SIGTERM"));
  const ended = once(child, "close");
  let said = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      said += chunk;
      // As npm does, which hears the first one, too.
      child.kill("SIGINT");
    });
  }
  await waitFor("it compiles", () =>
    Promise.resolve(readdirSync(directory).some((name) => existsSync(join(directory, name, "dist")))),
  );
  assert(child.pid !== undefined);
  // As Ctrl-C: to all that belong to the command.
  process.kill(-child.pid, "SIGINT");
  assert.deepEqual(await ended, [130, null]);
  assert.equal(said, "mutants: SIGINT: the hunt is given up\n");
  assert.deepEqual(readdirSync(directory), []);
});

test("wrong usage ends with status 2 and one line", () => {
  for (const args of [
    ["--only", "nobody"],
    ["--jobs", "0"],
    ["--jobs", "1.5"],
    ["--seeds-max", "many"],
    ["--unheard"],
    ["x"],
  ]) {
    const { status, stdout, stderr } = hunt(...args);
    assert.equal(status, 2, stderr);
    assert.equal(stdout, "");
    assert.match(stderr, /^mutants: .*\n$/);
  }
});

test("the list names every mutant with its mistake", () => {
  const { status, stdout } = hunt("--list");
  assert.equal(status, 0);
  for (const { name, mistake } of MUTANTS) assert(stdout.includes(name) && stdout.includes(mistake), name);
});
