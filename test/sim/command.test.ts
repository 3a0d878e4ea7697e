/** `npm run simulate`: what it takes, what it refuses, and that a timeline lives again. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { UsageError } from "../../sim/command/arguments.js";
import { replayCommand } from "../../sim/command/shrink.js";
import { headerLine, readHeader } from "../../sim/command/trace-header.js";
import { parseUsage } from "../../sim/command/usage.js";
import { planLife } from "../../sim/run/plan.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { TRACE_VERSION } from "../../sim/world/trace.js";
import { repositoryRoot } from "../support/repository.js";
import { makeTempDir } from "../support/temp-dir.js";

const MAIN = join(repositoryRoot, "dist/sim/main.js");

function simulate(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, [MAIN, ...args], { encoding: "utf8" });
}

/** With another judge of histories, from a file beside this one. */
function simulateWith(judge: string, ...args: string[]): ReturnType<typeof simulate> {
  const { href } = pathToFileURL(join(repositoryRoot, `dist/test/sim/${judge}.js`));
  return spawnSync(process.execPath, ["--import", href, MAIN, "--no-shrink", ...args], { encoding: "utf8" });
}

const REFUSED: readonly (readonly [args: readonly string[], says: RegExp])[] = [
  [["--scenario", "unheard-of"], /no scenario "unheard-of"; there are: any, calm, network/],
  [["--seed", "seven"], /"seven" is no seed: a whole number/],
  [["--seed", "-1"], /seed/],
  [["--seed", "1.5"], /"1.5" is no seed/],
  [["--seed", "4294967296"], /no seed/],
  [["--seeds", "9..3"], /the range 9\.\.3 is backwards: did you mean 3\.\.9\?/],
  [["--seeds", "3"], /"3" is no range of seeds/],
  [["--seeds", "1..x"], /"x" is no seed/],
  [["--seed", "1", "--seeds", "1..2"], /one too many/],
  [["--minutes", "0"], /--minutes takes a number above 0/],
  [["--minutes", "soon"], /--minutes takes a number above 0, not "soon"/],
  [["--duration", "-3"], /duration/],
  [["--faults", "crash,earthquake"], /no fault "earthquake"; there are: crash,/],
  [["--workloads", "mining"], /no workload "mining"; there are: /],
  [["--storage", "cloud"], /no storage "cloud"; there are: files, mixed, model/],
  [["--hints", "2.5"], /--hints takes a whole number, not "2.5"/],
  [["--nodes", "0"], /--nodes takes a number from 1 to 9/],
  [["--only", "one"], /--only takes numbers of faults/],
  [["--scenario", "group", "--nodes", "3"], /--nodes means nothing to --scenario group/],
  [["--trace", "t.txt", "--seeds", "1..2"], /--trace is of one life/],
  [["--unknown"], /unknown/i],
  [["7"], /positional|unexpected/i],
];

test("wrong usage is refused with what is wrong", () => {
  for (const [args, says] of REFUSED) {
    assert.throws(
      () => parseUsage(args),
      (error: unknown) => error instanceof UsageError && says.test(error.message),
      args.join(" "),
    );
  }
});

test("wrong usage ends with status 2 and one line", () => {
  const { status, stderr, stdout } = simulate("--scenario", "unheard-of");
  assert.equal(status, 2);
  assert.equal(stdout, "");
  assert.match(stderr, /^simulate: there is no scenario "unheard-of"; there are: any, .*\n$/);
});

test("what is asked for is what is run", () => {
  const { from, to, options } = parseUsage(["--seeds", "3..5", "--duration", "1.5", "--faults", "none"]);
  assert.deepEqual([from, to, options], [3, 5, { durationMs: 1_500, faults: [] }]);
  assert.equal(parseUsage(["--minutes", "2", "--seed", "9"]).from, 9);
});

const SHORT = ["--seed", "3", "--duration", "0.3", "--nodes", "1"];

test("a timeline is lived again, and where it differs is named", (t) => {
  const path = join(makeTempDir(t), "trace.txt");
  const written = simulate(...SHORT, "--trace", path);
  assert.equal(written.status, 0, written.stderr);
  assert.match(written.stderr, /times faster than real time.* commands answered$/m);
  const again = simulate("--replay", path);
  assert.equal(again.status, 0, again.stderr);
  assert.match(again.stderr, /^the same life, in every event: [0-9a-f]{16}\n$/);
  const text = readFileSync(path, "utf8");
  const lines = text.split("\n");
  assert.match(lines[1], /^ +0\.000 {2}n1 +/);
  lines[10] = "something else";
  writeFileSync(path, lines.join("\n"));
  const other = simulate("--replay", path);
  assert.equal(other.status, 1);
  assert.match(other.stderr, /^line 11 was\n {2}something else\nand is\n/);
});

const REGISTERS = [...SHORT, "--workloads", "registers"];
const TOLD = /seed 3 broke a promise: linearizability\nmade up for r0.*what was seen\n.*replay: npm run/s;

test("a broken promise is told when its timeline cannot be written", (t) => {
  if (!existsSync("/dev/full")) {
    t.skip("this system has no /dev/full");
    return;
  }
  const { status, stderr } = simulateWith("broken-judge", ...REGISTERS, "--trace", "/dev/full");
  assert.match(stderr, /^the timeline cannot be written: .*ENOSPC/m);
  assert.match(stderr, TOLD);
  assert.equal(status, 1);
  const kept = simulate(...SHORT, "--trace", "/dev/full");
  assert.match(kept.stderr, /^simulate: the timeline cannot be written: .*ENOSPC/m);
  assert.equal(kept.status, 2);
});

test("a life that broke a promise breaks it again when its timeline is replayed", (t) => {
  const path = join(makeTempDir(t), "trace.txt");
  simulateWith("broken-judge", ...REGISTERS, "--trace", path);
  const { status, stderr } = simulateWith("broken-judge", "--replay", path);
  assert.match(stderr, /^the same life, in every event: /);
  assert.match(stderr, TOLD);
  assert.equal(status, 1);
});

test("histories that could not be judged are counted, of each life and of all", () => {
  const { status, stderr } = simulateWith("tired-judge", ...REGISTERS);
  assert.match(stderr, /^seed 3 .*: registers; histories that took too long to judge: [1-9]\d*$/m);
  assert.match(stderr, /^1 lives, .* answered; histories that took too long to judge: [1-9]\d*$/m);
  assert.equal(status, 0);
});

test("a timeline that cannot be opened is refused before the life begins", (t) => {
  const { status, stderr } = simulate(...SHORT, "--trace", join(makeTempDir(t), "missing", "trace.txt"));
  assert.match(stderr, /^simulate: the timeline cannot be written: .*ENOENT.*\n$/);
  assert.equal(status, 2);
});

test("the command to live a life again means that life, whatever the scenario", () => {
  for (const [name, { options }] of Object.entries(SCENARIOS)) {
    for (const seed of [1, 2, 3, 4]) {
      const life = { ...options, seed };
      const args = replayCommand(life).replace("npm run simulate -- ", "").split(" ");
      const { from, to, options: asked } = parseUsage(args);
      assert.deepEqual([from, to], [seed, seed]);
      assert.deepEqual(planLife({ ...asked, seed }), planLife(life), name);
      for (const option of ["group", "batchBudgetBytes", "compressesAll", "mixesEagerly"] as const)
        assert.equal(asked[option], options[option], `${option} of ${name}`);
    }
  }
});

const header = (options: unknown): string => JSON.stringify({ minikeyTrace: TRACE_VERSION, options });

const DAMAGED: readonly (readonly [line: string, says: RegExp])[] = [
  [`{"minikeyTrace":999,"options":{"seed":1}}`, /a timeline of version 999, and this simulator knows/],
  [`{"minikeyTrace":0}`, /a timeline of version 0/],
  ["hello", /no timeline of this simulator/],
  ["null", /no timeline of this simulator/],
  ["", /no timeline of this simulator/],
  [header(undefined), /"seed" must be a whole number from 0 to 4294967295, and is undefined/],
  [header([1]), /no option "0"/],
  [header({ seed: 1, speed: 2 }), /no option "speed"/],
  [header({ seed: -1 }), /"seed" must be .* and is -1/],
  [header({ seed: 1, durationMs: "x" }), /"durationMs" must be a number above 0, and is "x"/],
  [header({ seed: 1, durationMs: 7 }).replace("7", "1e999"), /"durationMs" must be/],
  [header({ seed: 1, nodes: 10 }), /"nodes" must be a whole number from 1 to 9, and is 10/],
  [header({ seed: 1, workloads: 7 }), /"workloads" must be a list, each one of .*registers.*, and is 7/],
  [header({ seed: 1, faults: ["earthquake"] }), /"faults" must be a list, .* and is \["earthquake"\]/],
  [header({ seed: 1, isFar: "yes" }), /"isFar" must be true or false, and is "yes"/],
];

test("a timeline of another version is refused, and so is what is none, or a damaged one", (t) => {
  for (const [line, says] of DAMAGED) {
    assert.throws(
      () => readHeader("life.txt", line),
      (error) =>
        error instanceof UsageError && error.message.startsWith("life.txt") && says.test(error.message),
      line,
    );
  }
  const path = join(makeTempDir(t), "trace.txt");
  writeFileSync(path, `${header({ seed: 1, durationMs: "x" })}\n`);
  const damaged = simulate("--replay", path);
  assert.equal(damaged.status, 2);
  assert.match(damaged.stderr, /^simulate: .*trace\.txt, line 1: "durationMs" must be .*\n$/);
  const missing = simulate("--replay", `${path}.gone`);
  assert.equal(missing.status, 2);
  assert.match(missing.stderr, /cannot be read/);
});

test("a timeline says whose life it is, whatever the scenario", () => {
  for (const { options } of Object.values(SCENARIOS)) {
    const life = { ...options, seed: 1 };
    assert.deepEqual(readHeader("life.txt", headerLine(life)), life);
  }
});

test("the help names scenarios, faults and workloads, each apart from what it is", () => {
  const { status, stdout } = simulate("--help");
  assert.equal(status, 0);
  for (const word of ["calm", "flip-bits", "crash-all", "--seeds A..B", "registers"]) {
    assert(stdout.includes(word), word);
  }
  assert.match(stdout, /^ {2}eventual-clocks {2,}the same/m);
});
