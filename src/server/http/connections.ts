/**
 * The server's open connections: the order of pipelined requests, and an end that does not wait for clients.
 *
 * A client may send requests without waiting for the answers. Only safe ones may run side by side (RFC 9112
 * §9.3.2): a `GET` behind a `PUT` must see it. So a request waits until those before it on its connection are
 * answered, unless it and all of them are safe. Past a bound they are refused at once: the refusals pile up
 * behind the unanswered ones until Node.js stops reading from that client.
 *
 * How many safe ones run side by side goes by the size of their answers (core/read-window.ts).
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { MinikeyError } from "../../core/errors.js";
import { pause } from "../../core/pause.js";
import { ReadWindow } from "../../core/read-window.js";
import type { Clock } from "../../ports/clock.js";
import { SAFE_METHODS } from "./errors.js";
import { SendWatch } from "./send-watch.js";

interface Connection {
  readonly socket: Socket;
  readonly window: ReadWindow;
  readonly sendWatch: SendWatch;
  /** What had been written to the socket when the window was adjusted last, or a pipeline began. */
  writtenBytes: number;
  /** Requests that have started and whose responses are not closed. */
  running: number;
  /** One of them is a write; then it is the only one. */
  writing: boolean;
  /** Requests of a pipeline that may start before other clients have their turn. Below 0 while they have it. */
  startsLeft: number;
  /** Of all requests, waiting ones too, in their order. */
  readonly open: ServerResponse[];
  readonly waiting: { readonly safe: boolean; readonly response: ServerResponse; readonly run: () => void }[];
  /** When the last answer had been sent, or the connection came. */
  quietSinceMs: number;
  /** The client has been told that its next request needs another connection (RFC 9112 §9.6). */
  isOver: boolean;
}

/** Of one connection: far more than any client that waits for answers now and then. */
const UNANSWERED_MAX = 1000;
/** For so long clients may hear with an answer that their connection ends when the node is about to stop. */
const LEAVE_MS = 2_000;
/** Whoever has asked nothing for so long will hardly do so at this very moment. */
const QUIET_MS = 250;
const LEAVE_POLL_MS = 20;
/** What is answered from memory starts the next request in the same turn. */
const STARTS_A_TURN = 32;
const SWEEP_MS = 5_000;

export class Connections {
  readonly #open = new Map<Socket, Connection>();
  readonly #clock: Clock;
  #isLeaving = false;

  constructor(server: Server, clock: Clock) {
    this.#clock = clock;
    // Else Node.js ends a connection as soon as its client has closed its sending side, with the answers still to come.
    Object.assign(server, { httpAllowHalfOpen: true });
    server.once("listening", () =>
      server.once(
        "close",
        clock.every(SWEEP_MS, () => this.#closeStalled()),
      ),
    );
    server.on("connection", (socket: Socket) => {
      const connection: Connection = {
        socket,
        window: new ReadWindow(),
        sendWatch: new SendWatch(),
        writtenBytes: 0,
        running: 0,
        writing: false,
        startsLeft: STARTS_A_TURN,
        open: [],
        waiting: [],
        quietSinceMs: clock.monotonicMs(),
        isOver: false,
      };
      this.#open.set(socket, connection);
      socket.once("close", () => {
        this.#open.delete(socket);
        closeQueued(connection);
      });
    });
  }

  /**
   * Calls `run` when it is this request's turn: at once, unless requests are pipelined; with `OVERLOADED` when
   * too many of this connection are unanswered.
   */
  begin(
    { socket, method = "" }: IncomingMessage,
    response: ServerResponse,
    run: (refused?: MinikeyError) => void,
  ): void {
    const connection = this.#open.get(socket);
    if (connection === undefined) {
      run();
      return;
    }
    if (connection.isOver) {
      run(new MinikeyError("STOPPING", "the node is stopping"));
      return;
    }
    if (connection.running + connection.waiting.length >= UNANSWERED_MAX) {
      run(new MinikeyError("OVERLOADED", "too many unanswered requests on this connection"));
      return;
    }
    const safe = SAFE_METHODS.has(method);
    if (connection.open.length === 1) connection.writtenBytes = socket.bytesWritten;
    connection.open.push(response);
    response.on("close", () => this.#onClosed(connection, response));
    connection.waiting.push({ safe, response, run });
    if (connection.waiting.length === 1) this.#startNext(connection);
  }

  /** Requests are still answered; each connection ends with an answer (`endsWith`), or when its client has long been silent. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    const startMs = this.#clock.monotonicMs();
    for (let nowMs = startMs; this.#open.size > 0 && nowMs < startMs + LEAVE_MS; ) {
      this.closeIdle(nowMs - QUIET_MS);
      await pause(this.#clock, LEAVE_POLL_MS);
      nowMs = this.#clock.monotonicMs();
    }
  }

  /**
   * Whether the connection ends with the answer to `request`. Not while another request is under way on it: its answer would
   * not arrive. From then on none is carried out.
   */
  endsWith(request: IncomingMessage): boolean {
    const connection = this.#isLeaving ? this.#open.get(request.socket) : undefined;
    if (connection === undefined) return false;
    for (const response of connection.open) if (response.req !== request) return false;
    connection.isOver = true;
    return true;
  }

  /** The answer to `request` will end its connection: no later one is carried out. */
  endBehind({ socket }: IncomingMessage): void {
    const connection = this.#open.get(socket);
    if (connection !== undefined) connection.isOver = true;
  }

  /** Closes what has no request under way, and has had none since `sinceMs`. */
  closeIdle(sinceMs = Number.POSITIVE_INFINITY): void {
    for (const [socket, { running, waiting, quietSinceMs }] of this.#open) {
      if (running === 0 && waiting.length === 0 && quietSinceMs <= sinceMs) socket.destroy();
    }
  }

  closeAll(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }

  #closeStalled(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [socket, { sendWatch }] of this.#open)
      if (sendWatch.isStalled(socket, nowMs)) socket.destroy();
  }

  #startNext(connection: Connection): void {
    // An answer has ended the connection. Its client sends the rest again elsewhere (RFC 9112 §9.6).
    if (!connection.socket.writable) return;
    for (let next = connection.waiting[0]; next !== undefined; next = connection.waiting[0]) {
      if (connection.writing || connection.running >= (next.safe ? connection.window.size : 1)) return;
      if (connection.open.length > 1 && !this.#takeStart(connection)) return;
      connection.waiting.shift();
      connection.running += 1;
      connection.writing = !next.safe;
      next.run();
    }
  }

  /** False when the pipeline goes on in a later turn. */
  #takeStart(connection: Connection): boolean {
    connection.startsLeft -= 1;
    if (connection.startsLeft !== -1) return connection.startsLeft >= 0;
    setImmediate(() => {
      connection.startsLeft = STARTS_A_TURN;
      this.#startNext(connection);
    });
    return false;
  }

  #onClosed(connection: Connection, response: ServerResponse): void {
    if (!removeFrom(connection.open, response)) return;
    const at = connection.waiting.findIndex((one) => one.response === response);
    if (at >= 0) {
      connection.waiting.splice(at, 1);
      return;
    }
    // Alone, and with nothing behind it, a request says nothing of a pipeline.
    if (connection.open.length > 0) adjustWindow(connection, response);
    connection.running -= 1;
    connection.quietSinceMs = this.#clock.monotonicMs();
    connection.writing = false;
    this.#startNext(connection);
  }
}

/** False when it is not there. Mostly it is the first, and `splice` would make a list of it. */
function removeFrom(open: ServerResponse[], response: ServerResponse): boolean {
  const at = open.indexOf(response);
  if (at === 0) open.shift();
  else if (at > 0) open.splice(at, 1);
  return at >= 0;
}

/** An answer of a pipeline has been sent. */
function adjustWindow(connection: Connection, { statusCode }: ServerResponse): void {
  const { bytesWritten } = connection.socket;
  // Else those that wait would run out of time one window after the other.
  if (statusCode === 503) connection.window.open();
  else connection.window.onAnswer(bytesWritten - connection.writtenBytes, connection.waiting.length > 0);
  connection.writtenBytes = bytesWritten;
}

/**
 * Node.js tells only the response whose turn it is that the connection is gone. Those behind it would hold what they have
 * for good. The last go first, so that none of them starts now.
 */
function closeQueued({ open }: Connection): void {
  for (const response of open.toReversed()) {
    if (response.socket !== null) continue;
    response.destroy();
    response.emit("close");
  }
}
