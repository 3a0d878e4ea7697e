/**
 * One client's connection: reads its commands, and ends it. Commands are passed on as they are parsed, so that a pipeline of
 * them is carried out together; reply-stream.ts puts their replies in order.
 *
 * Bounds: no more commands are read at the limits of flow-limits.ts, during a break (local/local-breaks.ts), or while the node has
 * too much to do. A client that lets `outputBytesMax` pile up is disconnected, and the replies that still come for it are discarded.
 */
import { hasArity } from "../../commands/check.js";
import { wrongArity } from "../../commands/errors.js";
import type { Reply } from "../../commands/reply.js";
import { specOf } from "../../commands/table.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { guessWeight } from "../../commands/weight.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { KeyspaceId } from "../../core/ids.js";
import type { CancelTimer } from "../../ports/clock.js";
import type { KeptArguments } from "../metrics/kept-arguments.js";
import { type CommandMeasure, NOTICED_US, toStamp } from "../metrics/request-meter.js";
import { throwOutside } from "../throw-outside.js";
import {
  isCrossProtocolRequest,
  logCrossProtocol,
  logDropped,
  logFailed,
  unknownCommand,
} from "./bad-requests.js";
import { type Answer, block, isBlocking } from "./blocked-command.js";
import { BlockedInput } from "./blocked-input.js";
import type { ClientSocket, ConnectionHost } from "./connection-host.js";
import { KEPT_BYTES_PAUSE, OUTPUT_BYTES_PAUSE } from "./flow-limits.js";
import { Forwarded } from "./forwarded.js";
import { GoneSocket } from "./gone-socket.js";
import { CLOSE_LINGER_MS, Departure, type Leaver } from "./leaving.js";
import { LocalBreaks, mayBeCostly } from "./local/local-breaks.js";
import type { Client, LocalOutcome } from "./local/services.js";
import { type RequestHandler, RequestParser } from "./parsing/parser.js";
import { InTurn } from "./replies/in-turn.js";
import type { PendingReply } from "./replies/pending-reply.js";
import { type Recipient, ReplyStream } from "./replies/reply-stream.js";
import type { Session } from "./session.js";
import { refusalInSubscribedMode } from "./subscribed-mode.js";

export class Connection implements RequestHandler, Recipient, Client, Leaver {
  readonly session: Session;
  readonly #host: ConnectionHost;
  socket: ClientSocket;
  isSecure = false;
  readonly breaks: LocalBreaks;
  readonly #parser: RequestParser;
  readonly #replies: ReplyStream;
  readonly #blockedInput: BlockedInput;
  #flushIsDue = false;
  /** When the commands at hand were read, as `RequestMeter` has it. */
  #arrivedUs = 0;

  #paused = false;
  /** When it went on last in the middle of a large command. */
  #resumedMs = 0;
  /** A local command that takes time holds up the ones behind it. */
  #held = false;
  #cancelLinger: CancelTimer | undefined = undefined;
  /** The node is about to stop. */
  #departure: Departure | undefined = undefined;

  constructor(host: ConnectionHost, socket: ClientSocket, session: Session) {
    this.#host = host;
    this.socket = socket;
    this.session = session;
    this.breaks = new LocalBreaks(host.clock);
    this.#replies = new ReplyStream(host, this);
    this.session.context.isClientBehind = (sink) =>
      this.#departure === undefined && this.#replies.isClientBehind(sink);
    this.#parser = new RequestParser(this, host.limits);
    this.#blockedInput = new BlockedInput(host.limits.blockedInputBudget);
    this.#listen(socket);
  }

  #listen(socket: ClientSocket): void {
    socket.on("end", () => this.#onInputEnd());
    socket.on("drain", () => this.#host.flushLater(this));
    socket.on("error", (error) => logFailed(this.#host, this.session.remoteAddress, error));
    socket.on("close", () => {
      if (socket === this.socket) this.#onSocketClosed();
    });
  }

  /** From now on, replies go through `socket`: that of TLS over the one before. */
  useSocket(socket: ClientSocket): void {
    this.socket = socket;
    this.isSecure = true;
    this.#listen(socket);
    if (this.session.closing) this.close();
  }

  // --- Input ---

  /** `bytes[start, end)` has arrived; from `roomStart` to `start` the buffer is free. */
  onInput(bytes: Bytes, start: number, end: number, roomStart: number, nowMs: number): void {
    if (this.session.closing) return;
    this.session.lastActiveMs = nowMs;
    this.#arrivedUs = toStamp(nowMs);
    this.#parser.feed(bytes, start, end, roomStart);
    if (!this.#tryReadOn()) this.socket.pause();
  }

  /** Commands that are held back are carried out first. */
  #onInputEnd(): void {
    const { context, blocked } = this.session;
    context.hasClientLeft = true;
    blocked?.onInputEnd();
    if (!this.#paused || this.inputBytes === 0) this.#host.onEnded(this);
  }

  onCommand(args: Args): void {
    const session = this.session;
    if (session.closing) return;
    this.#host.onCommand();
    const spec = specOf(args);
    if (spec === undefined || spec.internal) this.#refuse(args);
    else {
      session.onCommand(spec, args, this.#host.access.catalog);
      const denied =
        this.#host.access.refusal(session.principal, spec, args, session.context) ??
        refusalInSubscribedMode(session, this.#host.access, spec, args);
      if (denied === undefined) this.#take(spec, args);
      else this.#deny(spec, denied);
    }
    if (this.#mustPause()) this.#pause();
  }

  #take(spec: CommandSpec, args: Args): void {
    const session = this.session;
    this.#host.requests.hotKeys.note(spec, args, session.context);
    if (session.transaction.holds(spec)) this.#reply(session.transaction.queue(spec, args, session.context));
    else if (spec.routing === "local") this.#runLocal(spec, args);
    else if (spec.waits !== undefined && isBlocking(session, spec, args)) this.#block(spec, args);
    else this.#submit(spec, args);
  }

  /** It begins to wait when those before it have taken effect: they may put something else at its key. */
  #block(spec: CommandSpec, args: Args): void {
    const measure = this.#measureOf(spec);
    const turn = this.pendingCount === 0 ? undefined : this.#replies.reserve(0);
    const blocked = block(
      this.#host,
      this,
      spec,
      args,
      this.#hold(measure, this.#host.slowLog.keep(measure, args)),
    );
    if (turn === undefined) blocked.begin();
    else turn.task = new InTurn(() => blocked.begin());
  }

  #deny(spec: CommandSpec, error: MinikeyError): void {
    this.#host.requests.onRefused(this.#measureOf(spec), error);
    this.#host.onDenied(this, error);
    this.#reply(this.session.transaction.refuse(error, spec));
  }

  #submit(spec: CommandSpec, args: Args): void {
    if (spec.access === "read" && this.socket instanceof GoneSocket) return;
    const measure = this.#measureOf(spec);
    const keptArgs = this.#host.slowLog.keep(measure, args);
    const pending = this.#enqueue(measure, keptArgs, guessWeight(spec, args));
    if (spec.access === "read") {
      pending.isRead = true;
      pending.keysAsked = spec.keys.last === 1 ? 1 : args.count - 1;
    }
    this.#host.database.submit(args, this.session.context, pending);
  }

  onRefused(problem: MinikeyError): void {
    if (this.session.closing) return;
    this.#host.onCommand();
    this.#reply(this.session.transaction.refuse(problem));
  }

  onProtocolError(problem: string): void {
    if (this.session.closing) return;
    this.#host.logger.info("protocol error from a client", { client: this.session.remoteAddress, problem });
    this.end(new MinikeyError("PROTOCOL", `Protocol error: ${problem}`));
  }

  /** Tells the client why its connection ends. */
  end(reason: MinikeyError): void {
    this.#reply(reason);
    this.finish();
  }

  /** Ends a connection that has been silent in the middle of a large command: others need its room. */
  dropInputStalledSince(sinceMs: number): void {
    if (!this.#parser.holdsBudget || Math.max(this.session.lastActiveMs, this.#resumedMs) > sinceMs) return;
    this.#parser.close();
    if (this.session.closing) return;
    this.end(
      new MinikeyError("OVERLOADED", "the rest of a large command has not come, and others need its room"),
    );
  }

  #refuse(args: Args): void {
    if (isCrossProtocolRequest(args)) {
      logCrossProtocol(this.#host, this.session.remoteAddress);
      this.close();
    } else this.#reply(this.session.transaction.refuse(this.breaks.spend(() => unknownCommand(args))));
  }

  /** Has logged in, or needs not to. */
  get isKnown(): boolean {
    return (this.session.principal ?? this.#host.access.anonymous()) !== undefined;
  }

  #runLocal(spec: CommandSpec, args: Args): void {
    if (!hasArity(spec, args.count)) {
      this.#reply(this.session.transaction.refuse(wrongArity(spec.name.toLowerCase()), spec));
      return;
    }
    const measure = this.#measureOf(spec);
    const keptArgs = this.#host.slowLog.keep(measure, args);
    const reply = mayBeCostly(spec) ? this.#runTimed(spec, args) : this.#host.runLocal(this, spec, args);
    if (reply instanceof InTurn) {
      this.#enqueue(measure, keptArgs).task = reply;
      reply.whenReady(() => this.#replies.beginTasks());
      this.#replies.beginTasks();
      return;
    }
    if (reply instanceof Forwarded) {
      const pending = this.#enqueue(measure, keptArgs, guessWeight(specOf(reply.args), reply.args));
      pending.forwarded = reply;
      this.#host.database.submit(reply.args, this.session.context, pending);
      return;
    }
    if (reply instanceof Promise) {
      reply.then(this.#hold(measure, keptArgs), throwOutside);
      return;
    }
    this.#count(measure, this.#arrivedUs, reply ?? null, keptArgs);
    if (reply !== undefined) this.#reply(reply);
  }

  /** Apart from `#runLocal`, where V8 would make room for the closure at each call. */
  #runTimed(spec: CommandSpec, args: Args): LocalOutcome {
    return this.breaks.spend(() => this.#host.runLocal(this, spec, args));
  }

  /** Waits with the next commands until this one is answered by what is returned: see `Answer`. */
  #hold(measure: CommandMeasure, args: KeptArguments | undefined): Answer {
    const pending = this.#enqueue(measure, args);
    this.#held = true;
    return (reply, begunMs) => {
      this.#held = false;
      if (begunMs !== undefined) pending.arrivedUs = toStamp(begunMs);
      // `HELLO 3 AUTH …` is answered in the protocol that it asks for.
      if (pending.protocol !== 0) pending.protocol = reply === undefined ? 0 : this.session.protocol;
      pending.onReply(reply ?? null);
    };
  }

  // --- Replies ---

  /** `measure`: where its answer is counted. */
  #enqueue(measure?: CommandMeasure, args?: KeptArguments, weight?: number): PendingReply {
    const pending = this.#replies.reserve(this.session.takeReplyProtocol(), weight);
    pending.keyspace = this.session.context.keyspace;
    pending.measure = measure;
    pending.arrivedUs = this.#arrivedUs;
    pending.args = args;
    return pending;
  }

  /** Answers the command at hand, behind those that came before it. */
  #reply(reply: Reply): void {
    if (this.pendingCount > 0) {
      this.#enqueue().onReply(reply);
      return;
    }
    if (reply instanceof MinikeyError) this.#host.onError(reply);
    this.#replies.write(reply, this.session.takeReplyProtocol());
  }

  onAnswer({ measure, arrivedUs, args, keysAsked, keyspace }: PendingReply, reply: Reply): void {
    if (measure !== undefined) this.#count(measure, arrivedUs, reply, args);
    if (reply instanceof MinikeyError) this.#onFailed(reply, keyspace);
    // A read that nobody waits for may not have been carried out.
    else if (measure?.countFound !== undefined && !this.isClosed)
      this.#host.onLookup(keysAsked, measure.countFound(reply));
  }

  #onFailed(error: MinikeyError, keyspace: KeyspaceId): void {
    this.#host.onError(error);
    if (error.code !== "OUTCOME_UNKNOWN") return;
    this.session.doubtWritten(keyspace, this.#host.database.keyspaceById(keyspace)?.number);
  }

  #measureOf(spec: CommandSpec): CommandMeasure {
    return this.#host.requests.of(spec, this.session.context.keyspace);
  }

  #count(measure: CommandMeasure, arrivedUs: number, reply: Reply, args: KeptArguments | undefined): void {
    const tookUs = this.#host.requests.onAnswer(measure, arrivedUs, reply);
    this.#replies.noteTookUs(tookUs);
    const isSlow = args !== undefined && tookUs >= this.#host.slowLog.slowerThanUs;
    if (isSlow || tookUs >= NOTICED_US) this.#host.onSlow(this, measure, tookUs, isSlow ? args : undefined);
  }

  awaitEarlier(): Promise<void> {
    return this.#replies.awaitEarlier();
  }

  awaitTurn(): Promise<void> {
    return this.#replies.awaitTurn();
  }

  push(bytes: Bytes): void {
    this.#replies.push(bytes);
  }

  // --- Flow ---

  flushLater(): void {
    if (!this.#flushIsDue) this.#host.flushLater(this);
    this.#flushIsDue = true;
  }

  /** Sends what has been written, and goes on reading or ends the connection where that was waited for. */
  flush(): void {
    this.#flushIsDue = false;
    if (this.#replies.isClosed) return;
    this.#departure?.tellLibrary();
    if (this.#departure?.holdsAnswers === true) return;
    if (!this.#paused && !this.session.closing && this.#replies.waitsForMore()) return;
    if (!this.#replies.send()) return;
    if (this.session.closing) this.#endWhenDone();
    else if (this.#paused && !this.#mustPause()) this.#resume();
    else if (this.#departure?.isDue === true) {
      // Right behind the last answer: who looks before it sends sees that this connection is over.
      this.session.closing = true;
      this.#endWhenDone();
    }
  }

  readonly #wake = (): void => this.flushLater();

  #mustPause(): boolean {
    const { order } = this.session.context;
    return (
      this.#held ||
      this.#replies.isFull ||
      this.breaks.mustWait(this.#wake) ||
      order?.isPausedUntil(this.#wake) === true ||
      (order?.keptBytes ?? 0) >= KEPT_BYTES_PAUSE ||
      (order?.isCrowded === true && order.hasWaiting) ||
      this.#host.isOverloadedFor(this)
    );
  }

  #pause(): void {
    this.#parser.pause();
    this.#paused = true;
  }

  #resume(): void {
    this.#paused = false;
    this.#parser.resume();
    // So far it was the node that did not read the rest.
    if (this.#parser.holdsBudget) this.#resumedMs = this.#host.clock.monotonicMs();
    this.#blockedInput.shrinkTo(this.inputBytes);
    if (this.#replies.isClosed) return;
    if (this.session.context.hasClientLeft === true) this.#onInputEnd();
    else if (this.#tryReadOn()) this.socket.resume();
    else this.socket.pause();
  }

  /** Also while a command holds up the next ones: it has to be noticed when its client goes. */
  #tryReadOn(): boolean {
    if (!this.#paused) return true;
    if (!this.#held) return false;
    return this.session.blocked === undefined
      ? this.inputBytes === 0
      : this.#blockedInput.tryKeep(this.inputBytes);
  }

  /** Replies not taken by the client yet, in bytes. */
  get outputBytes(): number {
    return this.#replies.unsentBytes;
  }

  get inputBytes(): number {
    return this.#parser.bufferedBytes;
  }

  get pendingCount(): number {
    return this.#replies.pendingCount;
  }

  get isClosed(): boolean {
    return this.#replies.isClosed;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  get isInLongReply(): boolean {
    return this.#replies.isInLongReply;
  }

  get unflushedBytes(): number {
    return this.#replies.unflushedBytes;
  }

  // --- The end ---

  /** The node is about to stop. What is returned is to be polled until the connection has ended. */
  leave(): Departure {
    this.#departure = new Departure(this, this.#host.clock, () => this.#host.flushLater(this));
    this.#departure.begin();
    return this.#departure;
  }

  /** Takes no more commands; ends the connection when those taken are answered. */
  finish(): void {
    this.session.closing = true;
    this.session.blocked?.leave();
    this.#host.flushLater(this);
  }

  /** Ends the connection at once. */
  close(): void {
    this.session.closing = true;
    this.#discardReplies();
    this.socket.destroy();
  }

  #discardReplies(): void {
    this.session.context.hasClientLeft = true;
    this.#replies.close();
    this.session.blocked?.abandon();
  }

  /** What the client still sends is read and thrown away for a while: else it might not get the last reply. */
  #endWhenDone(): void {
    if (this.pendingCount > 0 || !this.socket.writable) return;
    this.socket.resume();
    const lingerMs = this.#departure?.lingerMs ?? CLOSE_LINGER_MS;
    this.socket.end(() => {
      this.#cancelLinger ??= this.#host.clock.after(lingerMs, () => this.close());
    });
  }

  /** A full socket buffer means a slow client. Without one, the client has asked for too much at once. */
  onOverflow(unsentBytes: number): void {
    const isSlow = this.socket.writableLength >= OUTPUT_BYTES_PAUSE;
    logDropped(this.#host, this.session.remoteAddress, unsentBytes, isSlow);
    this.close();
  }

  #onSocketClosed(): void {
    if (this.#paused && this.inputBytes > 0 && !this.session.closing) {
      this.socket = new GoneSocket(this.#host.clock, () => this.#onSocketClosed());
      this.#onInputEnd();
      this.flushLater();
      return;
    }
    this.#discardReplies();
    this.#cancelLinger?.();
    this.#parser.close();
    this.#blockedInput.shrinkTo(0);
    this.session.closing = true;
    this.#host.onClosed(this);
  }
}
