/**
 * Runs compiled test files, some of them to a process, and counts. What passes is silent; a failure is told in full
 * as it happens, with what its process wrote; figures that tests report (`t.diagnostic`) and the reasons of
 * skipped tests are collected.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { run } from "node:test";
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { startedProcesses } from "./started-processes.mjs";

const TEST_PROCESS = new URL("./test-process.mjs", import.meta.url).href;

/** How long a process that has taken too long may take to end what it has started. */
const GRACE_MS = 2000;

/** Totals that the runner adds at its end, among the diagnostics of the tests. */
const TOTALS = /^(?:tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;

/**
 * @param {string[]} files absolute paths of compiled tests
 * @param {{ root: string, concurrency: number, timeoutMs: number, filesPerProcess?: number, takesLong?: (file: string) => boolean, nodeFlags?: string[], signal?: AbortSignal, write: (text: string) => void }} options
 *   `timeoutMs` bounds each process; `signal` ends those that run and starts no more
 * @returns {Promise<{ passed: number, failed: number, skipped: string[], notes: string[], tookMs: Map<string, number> }>}
 *   `tookMs`: of each file
 */
export async function runTests(files, options) {
  const {
    root,
    concurrency,
    timeoutMs,
    filesPerProcess = 1,
    takesLong,
    nodeFlags = [],
    signal,
    write,
  } = options;
  const result = { passed: 0, failed: 0, skipped: [], notes: [], tookMs: new Map() };
  const waiting = [...files];
  const directory = mkdtempSync(join(tmpdir(), "minikey-run-"));
  const work = async (worker) => {
    const script = join(directory, `${worker}.mjs`);
    while (waiting.length > 0 && signal?.aborted !== true) {
      // Fewer and fewer, so that all end at about the same time.
      const fair = Math.ceil(waiting.length / (2 * concurrency - 1));
      const next = waiting.splice(0, takesLong?.(waiting[0]) ? 1 : Math.min(filesPerProcess, fair));
      const sources = next.map((file) => sourceOf(file, root));
      const named = next.map((file, i) => ({ url: pathToFileURL(file).href, source: sources[i] }));
      const call = `await runFiles(${JSON.stringify(named)});`;
      writeFileSync(script, `import { runFiles } from ${JSON.stringify(TEST_PROCESS)};\n${call}\n`);
      await runProcess(script, sources, { timeoutMs, signal, write, result });
    }
  };
  // Node.js 20 starts them with this process's flags, and knows no other way.
  const ownFlags = process.execArgv.splice(0, process.execArgv.length, ...process.execArgv, ...nodeFlags);
  try {
    await Promise.all(Array.from({ length: concurrency }, (_, worker) => work(worker)));
  } finally {
    process.execArgv.splice(0, process.execArgv.length, ...ownFlags);
    rmSync(directory, { recursive: true });
  }
  return result;
}

const sourceOf = (file, root) =>
  relative(root, file)
    .replace(/^dist\//, "")
    .replace(/\.js$/, ".ts");

/** Runs a script with `runFiles` in it, and counts its tests into `result`. */
async function runProcess(script, sources, { timeoutMs, signal, write, result }) {
  /** The suites, the file's first, and the test within: those of the next result, and those that run. */
  const names = [];
  const running = [];
  const ended = new Set();
  /** What Node.js says of how the process ended, if it does: not when it ended well, nor after a failed test. */
  let death;
  let isTooLate = false;
  let testsOfFile = 0;
  let failures = 0;
  let output = "";
  const titleOf = (data) => [...names.slice(0, data.nesting), data.name].join(" > ");

  const fail = (title, error) => {
    result.failed += 1;
    failures += 1;
    write(`\n✗ ${title}\n${indent(describeError(error))}\n`);
  };

  const onEnd = (data, passed) => {
    if (data.name === script) {
      if (!passed) death = data.details.error;
      return;
    }
    if (data.nesting === 0) {
      ended.add(data.name);
      result.tookMs.set(data.name, data.details.duration_ms);
    }
    // Of a suite that is skipped, its tests are never heard of.
    if (data.details.type === "suite" && passed && !isSkipped(data)) {
      if (data.nesting === 0 && testsOfFile === 0) fail(data.name, "the file holds no test");
      return;
    }
    // A test that failed only because one inside it did has been told of already.
    if (!passed && data.details.error?.failureType === "subtestsFailed") return;
    testsOfFile += 1;
    if (isSkipped(data)) {
      const reason = typeof data.skip === "string" && data.skip !== "" ? data.skip : "NO REASON GIVEN";
      result.skipped.push(`${titleOf(data)}: ${reason}`);
    } else if (passed && data.todo === undefined) {
      result.passed += 1;
    } else {
      fail(titleOf(data), data.details.error);
    }
  };

  const events = run({ files: [script], concurrency: 1, signal });
  // Not left to `run`: newer releases of Node.js bound each test instead, and none that never lets go.
  const end = (signalName) => {
    isTooLate = true;
    for (const child of startedProcesses) if (child.spawnargs.includes(script)) child.kill(signalName);
  };
  const timers = [setTimeout(end, timeoutMs, "SIGTERM"), setTimeout(end, timeoutMs + GRACE_MS, "SIGKILL")];
  events.on("test:start", (data) => {
    if (data.nesting === 0) testsOfFile = 0;
    names.length = data.nesting;
    names.push(data.name);
  });
  events.on("test:dequeue", (data) => {
    running.length = data.nesting;
    running.push(data.name);
  });
  events.on("test:pass", (data) => onEnd(data, true));
  events.on("test:fail", (data) => onEnd(data, false));
  events.on("test:diagnostic", (data) => {
    if (!TOTALS.test(data.message)) result.notes.push(data.message);
  });
  const keep = (data) => {
    output += data.message;
  };
  events.on("test:stdout", keep);
  events.on("test:stderr", keep);
  for await (const event of events) void event;
  timers.forEach(clearTimeout);
  if (signal?.aborted !== true) {
    const reason = isTooLate ? `not done after ${timeoutMs / 1000} s` : describeEnd(death);
    const [stopped, ...others] = sources.filter((source) => !ended.has(source));
    if (stopped !== undefined) {
      fail(running[0] === stopped ? running.join(" > ") : stopped, reason);
      for (const source of others) fail(source, "not run: its process had ended");
    } else if (death !== undefined && failures === 0) fail(sources.join(", "), reason);
  }
  if (failures > 0 && output !== "") {
    write(`\nOutput of ${sources.join(", ")}:\n${indent(output.trimEnd())}\n`);
  }
}

function describeEnd(death) {
  if (death === undefined) return "its process ended early";
  const { signal, exitCode } = death;
  return signal ? `its process was ended by ${signal}` : `its process ended with status ${exitCode}`;
}

/** `skip` is `true` or the reason; some releases of Node.js name it, unset, where nothing is skipped. */
function isSkipped({ skip }) {
  return skip !== undefined && skip !== false;
}

function describeError(error) {
  if (error === undefined) return "a test that is still to be done";
  const cause = error.cause ?? error;
  if (typeof cause === "string") return cause;
  // The message of a failed assertion holds both values already.
  const text = cause.code === "ERR_ASSERTION" ? cause.stack : inspect(cause, { depth: 6 });
  return text.replace(/\n\s+at [^\n]*\(?node:internal\/[^\n]*/g, "");
}

const indent = (text) => text.replace(/^(?=.)/gm, "  ");
