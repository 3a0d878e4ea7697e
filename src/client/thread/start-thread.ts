/**
 * A node in a thread of its own, for a program that is a member of a cluster: a program blocks its event loop now and then,
 * and a node that stands still for as long as an election is given up by the others.
 *
 *     program's thread                              node's thread
 *     Client ─ SharedChannel ─ FailoverChannel ══ RESP over a MessagePort ══ Connection ─ node
 *
 * Clients speak to it as they do over a socket (`PortStream`): what holds there of order, retries, time-outs and bounds
 * holds here. All calls of a turn are one message, and so are the replies of a turn.
 */
import { MessageChannel, Worker } from "node:worker_threads";
import { MinikeyError } from "../../core/errors.js";
import { within } from "../../core/within.js";
import { nodeStopping } from "../../node/protocol/refusal.js";
import { guardExit, newGate } from "../../platform/lmdb/gate.js";
import { PortStream } from "../../platform/port-stream.js";
import { threadFile } from "../../platform/thread-file.js";
import { inOptionNames } from "../../server/config/program-options.js";
import { Client } from "../client.js";
import { DEFAULTS } from "../connect.js";
import { FailoverChannel } from "../failover-channel.js";
import type { LogLine, LogWish } from "../log-lines.js";
import type { EmbeddedNode } from "../start-node.js";
import { type ClientWorld, type Link, type LinkEvents, systemWorld } from "../world.js";
import { type FromThread, fromSentError, type ThreadData, type ToThread } from "./messages.js";
import { SharedChannel } from "./shared-channel.js";
import { SharedConnections } from "./shared-connections.js";

export interface ThreadOptions {
  /** Of the node, as `startNode` takes them. */
  readonly node: Readonly<Record<string, unknown>>;
  readonly log: LogWish | undefined;
  readonly onLog: ((line: LogLine) => void) | undefined;
  /** The node cannot go on. Called at most once, and not before it has started. */
  readonly onFatal: (error: Error) => void;
}

/** How long `stop` waits for answers to what clients have asked: as long as the node for its own. */
const LAST_ANSWERS_MS = 1_000;
/** A thread cannot end before its calls to file systems, and that of a backup to NFS without its server never does. */
const THREAD_END_MS = 2_000;
/** Lines of the log are reported as taken in steps of this. */
const LINES_A_REPORT = 100;

/** Resolves when the node answers, or has no majority to do so for a while. Rejects as `startServer` does. */
export async function startInThread(options: ThreadOptions): Promise<EmbeddedNode> {
  const thread = new NodeThread(options);
  await thread.started;
  return { client: () => thread.client(), stop: () => thread.stop() };
}

class NodeThread {
  readonly started: Promise<void>;
  readonly #options: ThreadOptions;
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #clock: ClientWorld["clock"];
  readonly #connections: SharedConnections;
  #onStarted!: () => void;
  #onNotStarted!: (error: Error) => void;
  #onNodeStopped: () => void = () => undefined;
  #state: "starting" | "running" | "stopping" = "starting";
  /** Why it has ended, or will. */
  #failure: Error | undefined;
  #stopped: Promise<void> | undefined;
  #unreportedLines = 0;

  constructor(options: ThreadOptions) {
    this.#options = options;
    this.started = new Promise((resolve, reject) => {
      this.#onStarted = resolve;
      this.#onNotStarted = reject;
    });
    const exitGate = newGate();
    const workerData: ThreadData = { options: options.node, log: options.log, exitGate };
    const worker = startWorker(workerData);
    const releaseExit = guardExit(exitGate, () => this.#send({ kind: "exit" }));
    this.#worker = worker;
    const world = { ...systemWorld(), connect: (_: unknown, events: LinkEvents) => this.#connect(events) };
    this.#clock = world.clock;
    this.#connections = new SharedConnections(
      (keyspace) => new FailoverChannel([HERE], { ...DEFAULTS, ...NEVER_LOST, keyspace }, world),
    );
    worker.on("message", (message: FromThread) => this.#onMessage(message));
    // What the thread cannot tell itself: it has run out of memory, or its file does not run.
    worker.on("error", (error) => {
      // It has not left its gate, and the program may exit when it hears of this.
      releaseExit();
      this.#onFailed(error);
    });
    this.#exited = new Promise((resolve) => {
      worker.on("exit", (status) => {
        releaseExit();
        this.#onExit(status);
        resolve();
      });
    });
  }

  client(): Client {
    return new Client(new SharedChannel(this.#connections));
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#shutDown();
    return this.#stopped;
  }

  async #shutDown(): Promise<void> {
    // The program has been told why.
    if (this.#failure !== undefined) return await this.#exited;
    this.#state = "stopping";
    await within(this.#clock, LAST_ANSWERS_MS, this.#connections.close(nodeStopping()));
    const nodeStopped = new Promise<void>((resolve) => {
      this.#onNodeStopped = resolve;
    });
    this.#send({ kind: "stop" });
    await Promise.race([nodeStopped, this.#exited]);
    await within(this.#clock, THREAD_END_MS, this.#exited);
    if (this.#failure !== undefined) throw this.#failure;
  }

  #send(message: ToThread): void {
    this.#worker.postMessage(message, message.kind === "client" ? [message.port] : []);
  }

  #onMessage(message: FromThread): void {
    switch (message.kind) {
      case "started":
        this.#state = "running";
        this.#onStarted();
        break;
      case "stopped":
        this.#onNodeStopped();
        break;
      case "log":
        this.#countLine();
        this.#options.onLog?.(message.line);
        break;
      case "failed":
        this.#onFailed(fromSentError(message.error));
        break;
    }
  }

  #countLine(): void {
    this.#unreportedLines += 1;
    if (this.#unreportedLines < LINES_A_REPORT) return;
    this.#send({ kind: "log-taken", lines: this.#unreportedLines });
    this.#unreportedLines = 0;
  }

  #onExit(status: number): void {
    if (this.#state !== "stopping" || status !== 0)
      this.#onFailed(new Error(`the node's thread ended with status ${status}`));
    if (this.#failure === undefined) this.#connections.abandon(nodeStopping());
  }

  /** The first reason is the one that counts. */
  #onFailed(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    error.message = inOptionNames(error.message);
    if (this.#state === "starting") {
      this.#onNotStarted(error);
      return;
    }
    const code = error instanceof MinikeyError ? error.code : "INTERNAL";
    // Calls that were sent say for themselves that their outcome is unknown.
    this.#connections.abandon(
      new MinikeyError(code, error.message, { outcome: "not-applied", cause: error }),
    );
    // Else `stop` says so.
    if (this.#state === "running") this.#options.onFatal(error);
  }

  #connect(events: LinkEvents): Link {
    const { port1, port2 } = new MessageChannel();
    this.#send({ kind: "client", port: port2 });
    const stream = new PortStream(port1, (bytes) => events.onData(bytes));
    stream.on("drain", () => events.onDrain());
    stream.on("end", () => events.onLost("the node takes no more"));
    stream.on("close", () => events.onLost("the node has ended"));
    stream.resume();
    process.nextTick(() => events.onConnected());
    return stream;
  }
}

function startWorker(workerData: ThreadData): Worker {
  try {
    return new Worker(threadFile("node-thread.js", import.meta.url), {
      workerData,
      name: "minikeydb",
      // Options of the program are not for this thread: some are refused (`--input-type`).
      execArgv: [],
    });
  } catch (cause) {
    if ((cause as Error).name !== "DataCloneError") throw cause;
    throw new MinikeyError("BAD_CONFIG", `an option is no plain value: ${(cause as Error).message}`, {
      cause,
    });
  }
}

/** How errors name the node. */
const HERE = { host: "this-process", port: 0 };

/**
 * The thread is there until it has ended, which is told. It may only seem silent when the program's own was blocked. And as
 * no connection is lost, no write needs a number to be sent again by: the node has its own for those that it passes on.
 */
const NEVER_LOST = {
  connectTimeoutMs: Number.POSITIVE_INFINITY,
  stallMs: Number.POSITIVE_INFINITY,
  session: false,
  retriesOverloaded: true,
};
