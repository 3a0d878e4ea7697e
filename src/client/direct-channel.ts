/**
 * A channel inside the process: commands go straight to the node, without a socket or a protocol between. They keep their
 * order as those of a connection do (server/resp/connection.ts).
 */

import { Buffer } from "node:buffer";
import { isUint8Array } from "node:util/types";
import { deriverOf } from "../commands/derived/table.js";
import {
  DoubleReply,
  LongList,
  MapReply,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
  VerbatimReply,
} from "../commands/reply.js";
import { COMMANDS } from "../commands/table.js";
import type { Args, CommandSpec } from "../commands/types.js";
import { ArgsBlocks, type Word } from "../commands/words.js";
import { type Bytes, copyInto } from "../core/bytes.js";
import { EarlierRequests } from "../core/earlier-requests.js";
import { MinikeyError } from "../core/errors.js";
import { keyspaceId } from "../core/ids.js";
import { Queue } from "../core/queue.js";
import { type Database, type ReplySink, type RequestContext } from "../node/protocol/database.js";
import { selectNumber } from "../node/protocol/select-number.js";
import { unknownCommand } from "../server/resp/bad-requests.js";
import { Forwarded, type Outbox } from "../server/resp/forwarded.js";
import { type LocalOutcome } from "../server/resp/local/services.js";
import { InTurn } from "../server/resp/replies/in-turn.js";
import { unsupportedCommand } from "../server/resp/unsupported-commands.js";
import { DirectListening } from "./direct-listening.js";
import type { Holds } from "./holds.js";
import {
  type Argument,
  type Channel,
  clientClosed,
  type OnMessage,
  type StopListening,
  WireMap,
  type WireReply,
  type WireRequest,
  WireSet,
} from "./wire.js";

/** Answers what a node's servers answer without the data: `PING`, `KEYSPACE` … */
export interface LocalAnswers {
  run(
    spec: CommandSpec,
    args: Args,
    context: RequestContext,
    awaitEarlier: () => Promise<void>,
  ): LocalOutcome;
}

/** Longer values are decoded by their caller, outside of the node's turn: one may be too long for a string. */
const TEXT_BYTES_MAX = 64 * 1024;

/** No object literal, as requests are none (request.ts). */
class Sink implements ReplySink {
  readonly onReply: ReplySink["onReply"];

  constructor(onReply: ReplySink["onReply"]) {
    this.onReply = onReply;
  }
}

export class DirectChannel implements Channel {
  readonly #database: Database;
  readonly #local: LocalAnswers;
  readonly #holds: Holds;
  readonly #keyspace: string | number;
  readonly #context: RequestContext;
  readonly #listening: DirectListening;
  readonly #blocks = new ArgsBlocks();
  readonly #earlier = new EarlierRequests();
  /** Calls behind a local command that takes time, as `FLUSHALL` does. */
  readonly #held = new Queue<readonly [Args, WireRequest]>();
  #isHolding = false;
  #open = 0;
  #whenIdle: (() => void) | undefined;
  /** What `close` waits for. */
  #idle: Promise<void> | undefined;
  #isClosed = false;

  constructor(database: Database, local: LocalAnswers, holds: Holds, keyspace: string | number = 0) {
    this.#database = database;
    this.#local = local;
    this.#holds = holds;
    this.#listening = new DirectListening(database.pubsub);
    this.#keyspace = keyspace;
    this.#context = { keyspace: keyspaceId(0), readLevel: "default", writeLevel: "default" };
  }

  /** Why no new call is taken. */
  get #refusal(): MinikeyError | undefined {
    return this.#isClosed ? clientClosed() : this.#holds.refusal;
  }

  listen(channel: string, onMessage: OnMessage): Promise<StopListening> {
    const refusal = this.#refusal;
    if (refusal !== undefined) return Promise.reject(refusal);
    return this.#listening.listen(channel, onMessage);
  }

  submit(request: WireRequest): void {
    const refusal = this.#refusal;
    if (refusal !== undefined) {
      request.onReply(refusal);
      return;
    }
    this.#open += 1;
    const args = this.#blocks.toArgs(request.args.map(wordOf));
    if (this.#isHolding || this.#held.length > 0) this.#held.push([args, request]);
    else this.#begin(args, request);
  }

  #begin(args: Args, request: WireRequest): void {
    if (!this.#select()) {
      this.#answer(request, new MinikeyError("KEYSPACE_NOT_FOUND", `no such keyspace: ${this.#keyspace}`));
      return;
    }
    // The node reads the levels before `submit` returns.
    this.#context.readLevel = request.readLevel ?? "default";
    this.#context.writeLevel = request.writeLevel ?? "default";
    this.#context.ignoresVersions = request.ignoresVersion === true;
    const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
    const refusal = spec === undefined ? unsupportedCommand(args) : undefined;
    if (refusal !== undefined) this.#answer(request, refusal);
    else if (spec?.internal === true) this.#answer(request, unknownCommand(args));
    else if (spec?.routing === "local") this.#runLocal(spec, args, request);
    else this.#submitToNode(args, request);
  }

  #submitToNode(args: Args, request: WireRequest, finish?: (reply: Reply) => Reply): void {
    const stretch = this.#earlier.begin();
    const onReply = (reply: Reply): void => {
      this.#answer(request, finish === undefined ? reply : finish(reply));
      this.#earlier.end(stretch);
    };
    this.#database.submit(args, this.#context, new Sink(onReply));
  }

  #runLocal(spec: CommandSpec, args: Args, request: WireRequest): void {
    const awaitEarlier = () => new Promise<void>((resolve) => this.#earlier.whenEnded(resolve));
    const reply = this.#local.run(spec, args, this.#context, awaitEarlier);
    if (reply instanceof InTurn) this.#earlier.whenEnded(() => this.#answer(request, reply.run() ?? null));
    else if (reply instanceof Forwarded) this.#forward(reply, request);
    else if (reply instanceof Promise) this.#await(reply, request, deriverOf(spec, args) === undefined);
    else this.#answer(request, reply ?? null);
  }

  /** A script: what it publishes leaves in its turn. */
  #forward(forwarded: Forwarded, request: WireRequest): void {
    const outbox: Outbox = [];
    this.#submitToNode(forwarded.args, request, (reply) => forwarded.finish(reply, outbox));
    this.#earlier.whenEnded(() => outbox.forEach((send) => send()));
  }

  /** Later calls wait for a local command. A derived one submits its commands of the data at once, so none need wait for it. */
  #await(reply: Promise<Reply | undefined>, request: WireRequest, isAlone: boolean): void {
    const stretch = this.#earlier.begin();
    const onReply = (answer: Reply | undefined): void => {
      this.#answer(request, answer ?? null);
      this.#earlier.end(stretch);
      if (isAlone) this.#goOn();
    };
    const answered = reply.then(onReply, (error: unknown) => onReply(toInternalError(error)));
    this.#isHolding = isAlone;
    if (isAlone) this.#holds.add(answered);
  }

  #goOn(): void {
    this.#isHolding = false;
    while (!this.#isHolding) {
      const next = this.#held.shift();
      if (next === undefined) return;
      const [args, request] = next;
      try {
        this.#begin(args, request);
      } catch (error) {
        this.#answer(request, toInternalError(error));
      }
    }
  }

  #answer(request: WireRequest, reply: Reply): void {
    const wire = request.wantsText === true ? toWireText(reply) : toWire(reply);
    this.#open -= 1;
    request.onReply(wire);
    if (this.#open === 0) this.#whenIdle?.();
  }

  forKeyspace(keyspace: string | number): Channel {
    return new DirectChannel(this.#database, this.#local, this.#holds, keyspace);
  }

  async ready(): Promise<void> {
    if (this.#isClosed) throw clientClosed();
    if (this.#holds.failure !== undefined) throw this.#holds.failure;
    await Promise.resolve();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#listening.close();
    if (this.#open === 0) return;
    this.#idle ??= new Promise((resolve) => {
      this.#whenIdle = resolve;
    });
    await this.#idle;
  }

  /** False when there is no such keyspace (any more). */
  #select(): boolean {
    const keyspace = this.#keyspace;
    if (typeof keyspace === "number" || /^\d+$/.test(keyspace)) {
      return selectNumber(this.#database, this.#context, Number(keyspace));
    }
    const named = this.#database.keyspaceByName(keyspace);
    if (named !== undefined) this.#context.keyspace = named.id;
    return named !== undefined;
  }
}

const toInternalError = (cause: unknown): MinikeyError =>
  new MinikeyError("INTERNAL", String(cause), { cause });

const wordOf = (word: Argument): Word =>
  typeof word === "string" || isUint8Array(word) ? word : String(word);

function bufferOf({ bytes, start, end }: Slice): Buffer {
  const buffer = Buffer.allocUnsafe(end - start);
  copyInto(buffer as unknown as Bytes, 0, bytes, start, end);
  return buffer;
}

/** As `toWire`, without buffers that would only be read as text. */
function toWireText(reply: Reply): WireReply {
  if (typeof reply === "string") return new VerbatimReply(reply);
  if (Array.isArray(reply)) return (reply as readonly Reply[]).map(toWireText);
  if (!(reply instanceof Slice) || reply.end - reply.start > TEXT_BYTES_MAX) return toWire(reply);
  return new VerbatimReply(reply.bytes.utf8Slice(reply.start, reply.end));
}

/** As RESP would bring it, with memory of its own. */
function toWire(reply: Reply): WireReply {
  if (reply instanceof Slice) return bufferOf(reply);
  if (typeof reply === "string") return Buffer.from(reply);
  if (reply instanceof MapReply) {
    return new WireMap(reply.entries.map(([key, value]) => [toWire(key), toWire(value)]));
  }
  if (reply instanceof ProtocolReply) return toWire(reply.resp3);
  if (reply instanceof SetReply) return new WireSet(reply.items.map(toWire));
  if (
    reply instanceof Status ||
    reply instanceof MinikeyError ||
    reply instanceof DoubleReply ||
    reply instanceof VerbatimReply ||
    reply === null ||
    typeof reply !== "object"
  ) {
    return reply;
  }
  return reply instanceof LongList ? toWire(reply.whole()) : reply.map(toWire);
}
