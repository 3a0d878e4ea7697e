/**
 * One connection to one node: handshake, pipelining, replies matched to commands by order.
 *
 *     connecting ──HELLO, SELECT answered──▶ ready ──error, end, destroy──▶ closed
 *
 * Invariants: replies come in the order of commands, so `#inFlight` is a queue; once closed, everything in it
 * is handed back exactly once, and nothing is called after that.
 */
import { Status } from "../commands/reply.js";
import { type ErrorCode, MinikeyError } from "../core/errors.js";
import { Queue } from "../core/queue.js";
import type { CancelTimer } from "../ports/clock.js";
import { type Address, formatAddress } from "./address.js";
import { mayTellVersion } from "./command-kinds.js";
import type { ConnectionSettings } from "./connection-settings.js";
import { askForPassword, explainRefusal, helloLogin } from "./login.js";
import { FIRST_PLACE, type Outgoing } from "./outgoing.js";
import { ReplyParser } from "./reply-parser.js";
import { RequestWriter } from "./request-writer.js";
import { StallWatch } from "./stall-watch.js";
import { BLOCKED_MS } from "./sweep-timer.js";
import { type KeyspaceEntry, toKeyspaces } from "./values.js";
import type { Argument, WireReply, WireRequest } from "./wire.js";
import type { ClientWorld, Link } from "./world.js";

/** Commands on their way to one node. */
export const IN_FLIGHT_MAX = 1024;
/**
 * What their replies may take together, if they are as long as those seen lately: a node disconnects who asks for more at
 * once than it keeps for one client.
 */
const EXPECTED_BYTES_MAX = 64 * 1024 * 1024;
/** Commands leave at once when they are so many bytes, and the next when the way is free. */
const UNSENT_BYTES_MAX = 1024 * 1024;

export interface ConnectionSetup extends ConnectionSettings {
  readonly connectTimeoutMs: number;
  /** Commands that are sent before the first answer; with each answer there may be one more. */
  readonly firstInFlightMax: number;
}

export interface ConnectionListener {
  onReady(): void;
  onReply(outgoing: Outgoing, reply: WireReply): void;
  /** The node is about to stop: what has been sent is answered, and nothing more should be. */
  onLeaving(): void;
  /** `message`, the channel and what was published. */
  onMessage(items: readonly WireReply[]): void;
  /** All replies of one chunk have been handed out, or the connection takes more: there is room to send. */
  onRoom(): void;
  /** `refused`: the node answered the connection's own commands with an error, so asking again is no use. */
  onClosed(reason: MinikeyError, unanswered: readonly Outgoing[], refused: boolean): void;
}

/** A command of the connection's own: its reply goes to `onReply`. */
interface Control {
  readonly onControlReply: (reply: WireReply) => void;
}

interface ControlHandlers {
  /** Takes errors too. */
  readonly onReply?: (reply: WireReply) => void;
  readonly onOk?: (reply: WireReply) => void;
}

/** What has not come when a connection takes too long to be ready. */
const MISSING = {
  tls: "no answer to TLS, which it may not speak on this port,",
  password: "no password from the function for it",
  answer: "no answer",
};

type InFlight = Outgoing | Control;

/** In an eventual keyspace a node cannot tell a repeat of a write from another write. `hidden`: the user may not know. */
export type KeyspaceKind = "strong" | "eventual" | "hidden";

export class NodeConnection {
  readonly address: Address;
  readonly #listener: ConnectionListener;
  readonly #setup: ConnectionSetup;
  readonly #clock: ClientWorld["clock"];
  readonly #link: Link;
  readonly #stallWatch: StallWatch;
  readonly #writer = new RequestWriter();
  readonly #inFlight = new Queue<InFlight>();
  #cancelHandshake: CancelTimer;
  #state: "connecting" | "ready" | "closed" = "connecting";
  #isWritable = true;
  #inFlightMax: number;
  /** Since the last reply was complete. */
  #arrivedBytes = 0;
  #repliesArrived = 0;
  /** The size of replies seen lately. */
  #replyBytes = 0;
  readonly #levels = { read: new Level(), write: new Level() };
  /** As the node has `CLIENT NO-VERSIONS`; undefined when it has refused that. */
  #ignoresVersions: boolean | undefined = undefined;
  #lastProgressMs: number;
  #kind: KeyspaceKind = "strong";
  /** It is asked what a caller has selected: nothing is sent until that is known. */
  #isAskingKind = false;
  #waitsFor: keyof typeof MISSING;

  constructor(address: Address, setup: ConnectionSetup, world: ClientWorld, listener: ConnectionListener) {
    this.address = address;
    this.#setup = setup;
    this.#inFlightMax = setup.firstInFlightMax;
    this.#listener = listener;
    this.#clock = world.clock;
    this.#stallWatch = new StallWatch(address, world);
    this.#lastProgressMs = world.clock.monotonicMs();
    this.#waitsFor = world.usesTls === true ? "tls" : "answer";
    const parser = new ReplyParser(
      (reply) => this.#onReply(reply),
      (items) => this.#onPush(items),
    );
    this.#link = world.connect(address, {
      onConnected: () => this.#onConnected(),
      onData: (chunk) => this.#onData(parser, chunk),
      onDrain: () => {
        this.#isWritable = true;
        this.#listener.onRoom();
      },
      onLost: (why, isUntrusted = false) =>
        this.#close(this.#lost(why, isUntrusted ? "UNTRUSTED_CERTIFICATE" : "CONNECTION_LOST")),
    });
    this.#cancelHandshake = this.#limitHandshake();
  }

  get isReady(): boolean {
    return this.#state === "ready";
  }

  get kind(): KeyspaceKind {
    return this.#kind;
  }

  get inFlightCount(): number {
    return this.#inFlight.length;
  }

  hasRoomFor({ place }: Outgoing): boolean {
    const { length } = this.#inFlight;
    const inFlightMax = place === FIRST_PLACE ? IN_FLIGHT_MAX : this.#inFlightMax;
    const isLess = length < inFlightMax && length * this.#replyBytes <= EXPECTED_BYTES_MAX;
    return this.#state === "ready" && this.#isWritable && isLess && !this.#isAskingKind;
  }

  /** Whether the node has owed an answer for longer than `stallMs` without a sign of life (stall-watch.ts). */
  isStalled(nowMs: number, stallMs: number): boolean {
    const silentMs = this.#inFlight.length === 0 ? 0 : nowMs - this.#lastProgressMs;
    return this.#stallWatch.isStalled(silentMs, stallMs, () => {
      const calls: Outgoing[] = [];
      this.forEachInFlight((outgoing) => calls.push(outgoing));
      return calls;
    });
  }

  /** Adds a command to what the next `flush` writes. */
  send(outgoing: Outgoing, levels: Pick<ConnectionSettings, "readLevel" | "writeLevel">): void {
    const { args, readLevel = levels.readLevel, writeLevel = levels.writeLevel } = outgoing.request;
    this.#setLevels(readLevel, writeLevel);
    this.#setVersions(outgoing.request);
    outgoing.wasSent = true;
    this.#enqueue(
      outgoing,
      args,
      outgoing.sequence === 0 ? [] : ["ONCE", outgoing.sessionId, outgoing.sequence],
    );
    if (this.#writer.lengthBytes >= UNSENT_BYTES_MAX) this.flush();
  }

  /** A caller's own `CONSISTENCY` may have changed them: they are said again in front of the next command. */
  forgetLevels(): void {
    this.#levels.read.forget();
    this.#levels.write.forget();
  }

  /** Right behind a caller's `SELECT`. `selected` is asked when that is answered. */
  askKind(selected: () => string): void {
    this.#isAskingKind = true;
    this.#control(["KEYSPACE", "LIST"], {
      onReply: (reply) => {
        this.#kind = kindIn(reply, selected());
        this.#isAskingKind = false;
      },
    });
  }

  flush(): void {
    if (this.#writer.lengthBytes === 0 || this.#state === "closed") return;
    this.#isWritable = this.#link.write(this.#writer.take());
  }

  /** Drops the connection; what is unanswered goes back through `onClosed`. */
  destroy(reason: MinikeyError): void {
    this.#close(reason);
  }

  forEachInFlight(visit: (outgoing: Outgoing) => void): void {
    this.#inFlight.forEach((item) => {
      if (!("onControlReply" in item)) visit(item);
    });
  }

  #enqueue(item: InFlight, args: readonly Argument[], prefix: readonly Argument[] = []): void {
    if (this.#inFlight.length === 0) this.#lastProgressMs = this.#clock.monotonicMs();
    this.#inFlight.push(item);
    this.#writer.write(args, prefix);
  }

  /** A program that was blocked has not let the node answer: the time begins again, once. */
  #limitHandshake(isRepeat = false): CancelTimer {
    const { connectTimeoutMs } = this.#setup;
    const beganMs = this.#clock.monotonicMs();
    return this.#clock.after(connectTimeoutMs, () => {
      const wasBlocked = this.#clock.monotonicMs() - beganMs - connectTimeoutMs > BLOCKED_MS;
      if (wasBlocked && !isRepeat) this.#cancelHandshake = this.#limitHandshake(true);
      else this.destroy(this.#lost(`${MISSING[this.#waitsFor]} within ${connectTimeoutMs} ms`));
    });
  }

  #onConnected(): void {
    const { password } = this.#setup;
    this.#waitsFor = "answer";
    if (typeof password !== "function") {
      this.#greet(password);
      return;
    }
    this.#waitsFor = "password";
    askForPassword(password).then(
      (given) => {
        this.#waitsFor = "answer";
        if (this.#state === "connecting") this.#greet(given);
      },
      (error: MinikeyError) => this.#close(error, true),
    );
  }

  #greet(password: string | Uint8Array | undefined): void {
    const { username, keyspace, protocol } = this.#setup;
    this.#control(["HELLO", protocol, ...helloLogin(username, password)], {
      onReply: (reply) => {
        if (!(reply instanceof MinikeyError)) return;
        this.#close(explainRefusal(reply, formatAddress(this.address), username), !reply.retryable);
      },
    });
    // So the node says before it stops; some servers know no such thing.
    this.#control(["CLIENT", "SETINFO", "LIB-NAME", "minikeydb"], { onReply: () => undefined });
    this.#control(["CLIENT", "NO-VERSIONS", "OFF"], {
      onReply: (reply) => {
        if (reply instanceof Status) this.#ignoresVersions = false;
      },
    });
    // A server that has no levels (a plain Redis) refuses this; then nobody can ask for one.
    this.#control(["CONSISTENCY", "READ"], {
      onReply: (reply) => {
        this.#levels.read.start(reply);
      },
    });
    this.#control(["CONSISTENCY", "WRITE"], {
      onReply: (reply) => {
        this.#levels.write.start(reply);
        if (!needsSelect(keyspace)) this.#onHandshakeDone();
      },
    });
    if (needsSelect(keyspace)) this.#selectKeyspace(String(keyspace));
    this.flush();
  }

  /** By number at once; a name's number is looked up first. */
  #selectKeyspace(keyspace: string): void {
    if (/^\d+$/.test(keyspace)) {
      // First: by it the node learns of a keyspace that has just been made.
      this.#control(["SELECT", keyspace]);
      // A server that has numbers only (a plain Redis) refuses this, and has no eventual ones.
      this.#control(["KEYSPACE", "LIST"], {
        onReply: (reply) => {
          this.#kind = kindIn(reply, keyspace);
          this.#onHandshakeDone();
        },
      });
      return;
    }
    this.#control(["KEYSPACE", "LIST"], {
      onOk: (list) => {
        if (!this.#trySelect(list, keyspace)) this.#askForName(keyspace);
      },
    });
  }

  /** The whole list may be an old one: of one name the node makes sure. If it cannot, another may. */
  #askForName(name: string): void {
    this.#control(["KEYSPACE", "LIST", name], {
      onReply: (reply) => {
        // A node of version 0.1.0 takes no name: its list stands.
        if (reply instanceof MinikeyError && reply.code !== "WRONG_ARITY") this.#close(reply);
        else if (!this.#trySelect(reply, name)) {
          this.#close(new MinikeyError("KEYSPACE_NOT_FOUND", `no such keyspace: ${name}`), true);
        }
      },
    });
    this.flush();
  }

  /** False when the list has no such name. */
  #trySelect(list: WireReply, name: string): boolean {
    const found = findKeyspace(list, "name", name);
    if (found === undefined) return false;
    this.#kind = found.consistency;
    this.#control(["SELECT", found.id], { onOk: () => this.#onHandshakeDone() });
    this.flush();
    return true;
  }

  /** A command of the connection's own; unless its reply is handled, an error ends the connection. */
  #control(args: readonly Argument[], handlers: ControlHandlers = {}): void {
    const onControlReply = (reply: WireReply): void => {
      if (handlers.onReply !== undefined) handlers.onReply(reply);
      else if (reply instanceof MinikeyError) this.#close(reply, !reply.retryable);
      else handlers.onOk?.(reply);
    };
    this.#enqueue({ onControlReply }, args);
  }

  #onHandshakeDone(): void {
    this.#cancelHandshake();
    this.#state = "ready";
    this.#listener.onReady();
  }

  #onData(parser: ReplyParser, chunk: Buffer): void {
    this.#lastProgressMs = this.#clock.monotonicMs();
    try {
      parser.push(chunk);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      // Before that, the address may belong to another program by now: the next one is tried.
      this.#close(error, this.#state === "ready");
      return;
    }
    this.#noteReplyBytes(chunk.length);
    if (this.#state === "ready") this.#listener.onRoom();
  }

  /** Rises at once, falls by and by. */
  #noteReplyBytes(arrivedBytes: number): void {
    this.#arrivedBytes += arrivedBytes;
    if (this.#repliesArrived === 0) return;
    const meanBytes = this.#arrivedBytes / this.#repliesArrived;
    this.#replyBytes = Math.max(meanBytes, this.#replyBytes - this.#replyBytes / 8);
    this.#arrivedBytes = 0;
    this.#repliesArrived = 0;
  }

  #onReply(reply: WireReply): void {
    if (this.#state === "closed") return;
    this.#repliesArrived += 1;
    const item = this.#inFlight.shift();
    if (item === undefined) {
      throw new MinikeyError("PROTOCOL", "the server does not speak RESP: it sent a reply nobody asked for");
    }
    if ("onControlReply" in item) {
      item.onControlReply(reply);
    } else {
      if (item.place !== FIRST_PLACE) this.#inFlightMax = Math.min(this.#inFlightMax + 1, IN_FLIGHT_MAX);
      this.#listener.onReply(item, reply);
    }
  }

  #onPush(items: readonly WireReply[]): void {
    const kind = Buffer.isBuffer(items[0]) ? items[0].toString() : "";
    if (kind === "message") this.#listener.onMessage(items);
    // Nothing else answers these.
    else if (kind === "subscribe" || kind === "unsubscribe") this.#onReply(items);
    if (kind !== "STOPPING") return;
    if (this.#state === "ready") this.#listener.onLeaving();
    else this.#close(new MinikeyError("NOT_READY", `${formatAddress(this.address)} is stopping`));
  }

  /** Levels belong to the connection: they are changed in front of the command that wants another. */
  #setLevels(readLevel: string | undefined, writeLevel: string | undefined): void {
    const { read, write } = this.#levels;
    // An error ends the connection: what is behind it must not pass for done at that level.
    if (read.change(readLevel)) this.#control(["CONSISTENCY", "READ", read.current]);
    if (write.change(writeLevel)) this.#control(["CONSISTENCY", "WRITE", write.current]);
  }

  /** As a level, in front of the command that it matters to. */
  #setVersions({ args, ignoresVersion = false }: WireRequest): void {
    if (this.#ignoresVersions === undefined || this.#ignoresVersions === ignoresVersion) return;
    if (!mayTellVersion(args)) return;
    this.#ignoresVersions = ignoresVersion;
    this.#control(["CLIENT", "NO-VERSIONS", ignoresVersion ? "ON" : "OFF"], {
      // The user has lost the right to it. What is behind it may lack its version, and is asked for on a new connection.
      onReply: (reply) => {
        if (reply instanceof MinikeyError && !ignoresVersion) this.#close(this.#lost(reply.message));
      },
    });
  }

  #close(reason: MinikeyError, refused = false): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#cancelHandshake();
    this.#link.destroy();
    this.#stallWatch.endProbe();
    const unanswered: Outgoing[] = [];
    for (const item of this.#inFlight.takeAll()) if (!("onControlReply" in item)) unanswered.push(item);
    this.#listener.onClosed(reason, unanswered, refused);
  }

  #lost(why: string, code: ErrorCode = "CONNECTION_LOST"): MinikeyError {
    return new MinikeyError(code, `${formatAddress(this.address)}: ${why}`);
  }
}

/** A level of consistency that the server keeps for the connection. */
class Level {
  /** What was chosen of the server; empty when it has none to choose from, and when that is not known. */
  current = "";
  #initial = "";

  /** The server's answer to `CONSISTENCY READ` or `CONSISTENCY WRITE`: at the start nothing is chosen. */
  start(reply: WireReply): void {
    if (Buffer.isBuffer(reply) || reply instanceof Status) this.#initial = "default";
    this.current = this.#initial;
  }

  forget(): void {
    this.current = "";
  }

  /** Whether the server has to be told that this level (the initial one when undefined) is wanted now. */
  change(wanted: string | undefined): boolean {
    const level = wanted ?? this.#initial;
    if (level === this.current) return false;
    this.current = level;
    return true;
  }
}

/** Keyspace 0 is `default`, where every connection starts. */
function needsSelect(keyspace: string | number | undefined): boolean {
  return keyspace !== undefined && keyspace !== "default" && String(keyspace) !== "0";
}

/** In the answer to `KEYSPACE LIST` the keyspace that has this number, or name. */
function findKeyspace(reply: WireReply, field: "id" | "name", value: string): KeyspaceEntry | undefined {
  return toKeyspaces(reply).find((keyspace) => String(keyspace[field]) === value);
}

/** `keyspace`: its number or name. `list`: the reply to `KEYSPACE LIST`. */
function kindIn(list: WireReply, keyspace: string): KeyspaceKind {
  if (list instanceof MinikeyError && list.code === "NO_PERMISSION") return "hidden";
  const found = findKeyspace(list, /^\d+$/.test(keyspace) ? "id" : "name", keyspace);
  return found?.consistency === "eventual" ? "eventual" : "strong";
}
