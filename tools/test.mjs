/**
 * `npm test`: set-up, then every check and the tests, from the quickest to the slowest. Prints one line a
 * stage, failures in full, skipped tests with their reason, and last one line `N passed, N failed`.
 *
 * `npm test -- --all` runs the long tests, too. `npm test -- raft wal` builds and runs only the tests whose path contains one of the words.
 */
import "./lib/node-version.mjs";
import { setMaxListeners } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkLayers } from "./checks/layers.mjs";
import { checkTidy } from "./checks/tidy.mjs";
import { installPackage } from "./lib/installed-package.mjs";
import { compile, install, root, runMain, runTool, withLock } from "./lib/setup.mjs";
import { LONG_FILES, SUITES, takesLong, testFiles } from "./lib/suites.mjs";

const SECOND_MS = 1000;

/** The checks: each one thing that can pass or fail, with what it has to say. */
const CHECKS = [
  ["format", () => runTool("@biomejs/biome", "biome", ["check", "--max-diagnostics=50", "."])],
  ["lint", () => runTool("oxlint", "oxlint", ["--deny-warnings"])],
  ["types", () => compile(["."])],
  ["layers", () => problems(checkLayers(root))],
  ["tidy", () => problems(checkTidy(root))],
];

/** Of one process with tests. */
const TIMEOUT_MS = 600 * SECOND_MS;

/** So many of the files that took longest are named at the end. */
const SLOWEST = 12;

/** Of those that test/support/long-tests.ts has left out. */
const isLong = (skipped) => skipped.endsWith(": long");

const problems = (lines) => ({ status: lines.length > 0 ? 1 : 0, output: lines.join("\n") });
const write = (text) => process.stdout.write(text);

function line(name, outcome, startMs) {
  const seconds = ((performance.now() - startMs) / SECOND_MS).toFixed(1);
  write(`${name.padEnd(12)} ${outcome.padEnd(28)} ${seconds.padStart(7)} s\n`);
}

/** Runs one check; returns whether it passed. */
function runCheck([name, check]) {
  const startMs = performance.now();
  const { status, output } = check();
  if (status !== 0) write(`\n${output}\n\n`);
  line(name, status === 0 ? "passed" : "FAILED", startMs);
  return status === 0;
}

await runMain(async () => {
  const isAll = process.argv.includes("--all");
  const words = process.argv.slice(2).filter((word) => word !== "--all");
  const isShort = words.length === 0 && !isAll;
  /** @type {{ passed: number, failed: number, long: number, skipped: string[] }} */
  const totals = { passed: 0, failed: 0, long: 0, skipped: [] };
  /** @type {[file: string, tookMs: number][]} */
  const took = [];
  // Not above: a Node.js that is too old has no node:test, and is to say so in words.
  const { runTests } = await import("./lib/test-run.mjs");
  const stopping = new AbortController();
  // Every test file that runs listens.
  setMaxListeners(0, stopping.signal);
  const note = (text) => write(`${text}\n`);
  const checks = words.length === 0 ? CHECKS : CHECKS.filter(([name]) => name === "types");
  let compiled = true;
  await withLock(note, async () => {
    await install({ note });
    for (const check of checks) {
      const passed = runCheck(check);
      totals[passed ? "passed" : "failed"] += 1;
      if (check[0] === "types") compiled = passed;
    }
  });
  // Until here a signal ends the process; now there are tests to be stopped first.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    // `on`, for npm sends a second one, which would end this process while it removes its files.
    process.on(signal, () => {
      process.exitCode = 1;
      stopping.abort();
    });
  }

  // Temporary files of all tests: none of them leaves any behind.
  const scratch = mkdtempSync(join(tmpdir(), "minikey-test-"));
  process.once("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 3 }));
  process.env.TMPDIR = scratch;
  process.env.MINIKEYDB_TEST_SHORT = isShort ? "1" : "0";
  // Some releases of Node.js keep what npm has compiled there.
  process.env.NODE_DISABLE_COMPILE_CACHE = "1";
  // Node.js reads these certificates at every start, which can take longer than all else. Only npm may need them.
  process.env.MINIKEYDB_TEST_REGISTRY_CA = process.env.NODE_EXTRA_CA_CERTS ?? "";
  delete process.env.NODE_EXTRA_CA_CERTS;
  for (const suite of SUITES) {
    const files = testFiles(root, suite, { words, isAll });
    if (files.length === 0) continue;
    const startMs = performance.now();
    if (!compiled) {
      totals.failed += 1;
      line(suite.name, "NOT RUN: it does not compile", startMs);
      continue;
    }
    if (suite.ofPackage) {
      const project = join(scratch, "project");
      await installPackage(project);
      process.env.MINIKEYDB_TEST_PROJECT = project;
    }
    const result = await runTests(files, {
      root,
      write,
      signal: stopping.signal,
      timeoutMs: TIMEOUT_MS,
      takesLong,
      ...suite,
      concurrency: (isAll ? suite.concurrencyOfAll : undefined) ?? suite.concurrency,
    });
    if (stopping.signal.aborted) return;
    totals.passed += result.passed;
    totals.failed += result.failed;
    totals.long += result.skipped.filter(isLong).length;
    totals.skipped.push(...result.skipped.filter((skipped) => !isLong(skipped)));
    took.push(...result.tookMs);
    line(suite.name, `${result.passed} passed, ${result.failed} failed`, startMs);
    for (const note of result.notes) write(`  ${note}\n`);
  }

  const left = readdirSync(scratch).filter((name) => name !== "project");
  totals[left.length === 0 ? "passed" : "failed"] += 1;
  if (left.length > 0) write(`tests have left files behind in the temporary directory: ${left.join(", ")}\n`);

  const slowest = took.sort(([, a], [, b]) => b - a).slice(0, SLOWEST);
  const named = slowest.map(([file, ms]) => `${file} ${Math.round(ms / SECOND_MS)} s`);
  if (words.length === 0) write(`slowest: ${named.join(", ")}\n`);
  if (isShort)
    write(`${LONG_FILES} long files and ${totals.long} long tests are left to: npm test -- --all\n`);
  for (const skipped of totals.skipped) write(`skipped: ${skipped}\n`);
  const tail = totals.skipped.length > 0 ? `, ${totals.skipped.length} skipped` : "";
  write(`${totals.passed} passed, ${totals.failed} failed${tail}\n`);
  process.exitCode = totals.failed > 0 ? 1 : 0;
});
