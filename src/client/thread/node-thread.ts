/**
 * The thread of a node that has peers: a whole node, as `minikey start` runs it, but for a program in place of a command
 * line. Started by start-thread.ts.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../core/assert.js";
import { stayInGate } from "../../platform/lmdb/gate.js";
import { loadProgramOptions } from "../../server/config/program-options.js";
import { type RunningServer, startServer } from "../../server/start.js";
import { type LogLine, openProgramLogger } from "../log-lines.js";
import { type FromThread, type ThreadData, type ToThread, toSentError } from "./messages.js";

/** Lines that the program has not taken, as its event loop is blocked: more are left out. */
const LOG_LINES_MAX = 10_000;
/**
 * For so long a program that starts waits for its cluster to answer: for a leader, and for other instances that start, too. After
 * that it is the program's to say what it does without a majority.
 */
const READY_WAIT_MS = 10_000;
const READY_POLL_MS = 10;

const { options, log, exitGate } = workerData as ThreadData;
const port = parentPort;
assert(port !== null, "the node runs in a worker thread");
const send = (message: FromThread): void => port.postMessage(message);

let untakenLines = 0;

function sendLine(line: LogLine): void {
  if (untakenLines >= LOG_LINES_MAX) return;
  untakenLines += 1;
  send({ kind: "log", line });
}

/** Whatever is still open: the thread is to the node what a process is to others. */
function fail(error: unknown): void {
  send({ kind: "failed", error: toSentError(error) });
  process.exit(1);
}

function onStopped(): void {
  send({ kind: "stopped" });
  process.exit(0);
}

process.on("uncaughtException", fail);

let server: RunningServer | undefined;

port.on("message", (message: ToThread) => {
  switch (message.kind) {
    case "client":
      server?.program?.open(message.port);
      break;
    case "log-taken":
      untakenLines -= message.lines;
      break;
    case "stop":
      server?.stop().then(onStopped, fail);
      break;
    case "exit":
      process.exit(0);
  }
});

async function start(): Promise<void> {
  const config = await loadProgramOptions(options);
  const logger = await openProgramLogger(log, sendLine);
  server = await startServer(config, fail, { logger });
  const untilMs = performance.now() + READY_WAIT_MS;
  while (server.program?.isReady !== true && performance.now() < untilMs) await sleep(READY_POLL_MS);
  send({ kind: "started" });
}

if (stayInGate(exitGate)) start().catch(fail);
