/**
 * One client's connection: requests in, replies out, in order. Commands are passed on as they are parsed, so that
 * a pipeline of them is carried out together; replies of a turn are sent with one write.
 *
 * Bounds: no more commands are read at the limits of flow-limits.ts, or while the node has too much to do. A client that lets
 * `outputBytesMax` pile up is disconnected: before the reply that would exceed it is encoded or copied, as one turn may bring
 * any number of replies. Those that still come for it are discarded.
 */
import { hasArity } from "../../commands/check.js";
import { wrongArity } from "../../commands/errors.js";
import type { Reply } from "../../commands/reply.js";
import { specOf } from "../../commands/table.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { guessWeight } from "../../commands/weight.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { CancelTimer } from "../../ports/clock.js";
import type { KeptArguments } from "../metrics/kept-arguments.js";
import { type CommandMeasure, NOTICED_US, toStamp } from "../metrics/request-meter.js";
import { throwOutside } from "../throw-outside.js";
import {
  isCrossProtocolRequest,
  logCrossProtocol,
  logDropped,
  logFailed,
  tooMuchAtOnce,
  unknownCommand,
} from "./bad-requests.js";
import { type Answer, BLOCKED_BYTES_MAX, block, isBlocking } from "./blocked-command.js";
import type { ClientSocket, ConnectionHost } from "./connection-host.js";
import { ANSWERS_PAUSE, ExpectedLoad, KEPT_BYTES_PAUSE, OUTPUT_BYTES_PAUSE } from "./flow-limits.js";
import { GatheredAnswers } from "./gathered-answers.js";
import { GoneSocket } from "./gone-socket.js";
import { InTurn } from "./in-turn.js";
import { CLOSE_LINGER_MS, Departure, type Leaver } from "./leaving.js";
import { type Client, Forwarded } from "./local/services.js";
import { LongReply } from "./long-reply.js";
import { OwedTasks } from "./owed-tasks.js";
import { type RequestHandler, RequestParser } from "./parser.js";
import { PendingReplies } from "./pending-replies.js";
import { PendingReply, type ReplyQueue } from "./pending-reply.js";
import { COPIED_PUSH_BYTES_MAX, estimateReplyBytes } from "./reply-size.js";
import type { RespWriter } from "./resp-writer.js";
import type { Session } from "./session.js";
import { refusalInSubscribedMode } from "./subscribed-mode.js";

export type { ClientSocket, ConnectionHost, ConnectionLimits } from "./connection-host.js";

export class Connection implements RequestHandler, ReplyQueue, Client, Leaver {
  readonly session: Session;
  readonly #host: ConnectionHost;
  #socket: ClientSocket;
  /** TLS takes nothing at once: it tells later. */
  #isSecure = false;
  readonly #parser: RequestParser;

  readonly #pending = new PendingReplies();
  /** Copied replies that wait for those before them. */
  #heldBytes = 0;
  /** At least this much more may be written: what the client took since it was last looked at is not in it. */
  #roomBytes: number;

  #output: RespWriter | undefined = undefined;
  #flushIsDue = false;
  readonly #gathered = new GatheredAnswers();
  /** The reply to the command at the head is being written; `#heldBytes` has what is left of it. */
  #long: LongReply | undefined = undefined;
  #partIsDue = false;
  /** When the commands at hand were read, as `RequestMeter` has it. */
  #arrivedUs = 0;
  readonly #load = new ExpectedLoad();

  #paused = false;
  /** A local command that takes time holds up the ones behind it. */
  #held = false;
  /** Nothing more is read or sent. */
  #closed = false;
  #owed: OwedTasks | undefined = undefined;
  #cancelLinger: CancelTimer | undefined = undefined;
  /** The node is about to stop. */
  #departure: Departure | undefined = undefined;

  constructor(host: ConnectionHost, socket: ClientSocket, session: Session) {
    this.#host = host;
    this.#socket = socket;
    this.session = session;
    this.#roomBytes = host.limits.outputBytesMax;
    this.#parser = new RequestParser(this, host.limits);
    this.#listen(socket);
  }

  #listen(socket: ClientSocket): void {
    socket.on("end", () => this.#onInputEnd());
    socket.on("drain", () => this.#host.flushLater(this));
    socket.on("error", (error) => logFailed(this.#host, this.session.remoteAddress, error));
    socket.on("close", () => {
      if (socket === this.#socket) this.#onSocketClosed();
    });
  }

  /** From now on, replies go through `socket`: that of TLS over the one before. */
  useSocket(socket: ClientSocket): void {
    this.#socket = socket;
    this.#isSecure = true;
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
    if (!this.#readsOn) this.#socket.pause();
  }

  /** Commands that are held back are carried out first. */
  #onInputEnd(): void {
    this.session.context.hasClientLeft = true;
    if (this.session.blocked !== undefined) this.close();
    else if (!this.#paused || this.inputBytes === 0) this.#host.onEnded(this);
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
    const turn = this.#pending.count === 0 ? undefined : this.#pending.append(new PendingReply(this, 0));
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

  awaitEarlier(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#pending.firstWaiting === undefined) resolve();
      else this.#pending.append(PendingReply.owing(this, resolve));
    });
  }

  awaitTurn(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#pending.head === undefined) resolve();
      else this.#pending.append(new PendingReply(this, 0)).task = InTurn.silent(resolve);
    });
  }

  runInTurn(pending: PendingReply, run: () => void): void {
    if (this.#owed !== undefined) this.#owed.addBehind(pending, InTurn.owed(run));
    else if (pending === this.#pending.firstWaiting) run();
    else this.#pending.insertBehind(pending, PendingReply.owing(this, run));
  }

  #deny(spec: CommandSpec, error: MinikeyError): void {
    this.#host.requests.onRefused(this.#measureOf(spec), error);
    this.#host.onDenied(this, error);
    this.#reply(this.session.transaction.refuse(error, spec));
  }

  #submit(spec: CommandSpec, args: Args): void {
    if (spec.access === "read" && this.#socket instanceof GoneSocket) return;
    const measure = this.#measureOf(spec);
    const keptArgs = this.#host.slowLog.keep(measure, args);
    const pending = this.#enqueue(measure, keptArgs);
    if (spec.access === "read") {
      pending.isRead = true;
      pending.keysAsked = spec.keys.last === 1 ? 1 : args.count - 1;
    }
    this.#passOn(spec, args, pending);
  }

  #passOn(spec: CommandSpec | undefined, args: Args, pending: PendingReply): void {
    pending.weight = guessWeight(spec, args);
    this.#load.weight += pending.weight;
    this.#host.database.submit(args, this.session.context, pending);
  }

  #measureOf(spec: CommandSpec): CommandMeasure {
    return this.#host.requests.of(spec, this.session.context.keyspace);
  }

  #count(measure: CommandMeasure, arrivedUs: number, reply: Reply, args: KeptArguments | undefined): void {
    const tookUs = this.#host.requests.onAnswer(measure, arrivedUs, reply);
    this.#gathered.tookUs = tookUs;
    const isSlow = args !== undefined && tookUs >= this.#host.slowLog.slowerThanUs;
    if (isSlow || tookUs >= NOTICED_US) this.#host.onSlow(this, measure, tookUs, isSlow ? args : undefined);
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

  #refuse(args: Args): void {
    if (isCrossProtocolRequest(args)) {
      logCrossProtocol(this.#host, this.session.remoteAddress);
      this.close();
    } else this.#reply(this.session.transaction.refuse(unknownCommand(args)));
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
    const reply = this.#host.runLocal(this, spec, args);
    if (reply instanceof InTurn) {
      this.#enqueue(measure, keptArgs).task = reply;
      reply.whenReady(() => this.#pending.beginTasks());
      this.#pending.beginTasks();
      return;
    }
    if (reply instanceof Forwarded) {
      const pending = this.#enqueue(measure, keptArgs);
      pending.forwarded = reply;
      this.#passOn(specOf(reply.args), reply.args, pending);
      return;
    }
    if (reply instanceof Promise) {
      reply.then(this.#hold(measure, keptArgs), throwOutside);
      return;
    }
    this.#count(measure, this.#arrivedUs, reply ?? null, keptArgs);
    if (reply !== undefined) this.#reply(reply);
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
  #enqueue(measure?: CommandMeasure, args?: KeptArguments): PendingReply {
    const pending = new PendingReply(this, this.session.takeReplyProtocol());
    pending.measure = measure;
    pending.arrivedUs = this.#arrivedUs;
    pending.args = args;
    return this.#pending.append(pending);
  }

  /** Answers the command at hand, behind those that came before it. */
  #reply(reply: Reply): void {
    if (this.#pending.head !== undefined) {
      this.#enqueue().onReply(reply);
      return;
    }
    if (reply instanceof MinikeyError) this.#host.onError(reply);
    const protocol = this.session.takeReplyProtocol();
    if (protocol === 0 || !this.#hasRoomFor(reply)) return;
    this.#writer().write(reply, protocol);
    this.#gathered.add(1);
  }

  onReply(pending: PendingReply, answer: Reply): void {
    const { measure } = pending;
    this.#load.weight -= pending.weight;
    const fits = this.#closed || pending.protocol === 0 || this.#hasRoomFor(answer);
    // Disconnected for it, or not.
    const reply = fits || this.#closed || !pending.isRead ? answer : tooMuchAtOnce();
    // An answer that held ones have waited for may have taken long, also within this turn.
    if (pending === this.#pending.head && pending.next?.isHeld === true) this.#host.requests.endTurn();
    if (measure !== undefined) this.#count(measure, pending.arrivedUs, reply, pending.args);
    if (reply instanceof MinikeyError) this.#host.onError(reply);
    else if (measure?.countFound !== undefined) {
      this.#host.onLookup(pending.keysAsked, measure.countFound(reply));
    }
    if (this.#closed) {
      this.#owed?.advance();
      return;
    }
    if (pending !== this.#pending.head) {
      // There is nothing to send yet, but the flush ends this turn's reading of the clock.
      this.#flushLater();
      this.#heldBytes += pending.hold(reply, this.#host.copies);
      if (this.#long !== undefined) this.#pending.beginTasks();
      return;
    }
    const long = pending.protocol === 0 ? undefined : LongReply.of(reply, pending.protocol);
    if (long !== undefined) {
      this.#heldBytes += long.leftBytes;
      this.#beginLong(long);
      return;
    }
    const writer = this.#writer();
    const before = writer.length;
    if (pending.protocol !== 0) writer.write(reply, pending.protocol);
    this.#load.noteReplyBytes(writer.length - before);
    this.#releaseHeld(writer);
  }

  /** The reply to the oldest is written: those held behind it follow. */
  #releaseHeld(writer: RespWriter): void {
    const before = this.#pending.count;
    let next = this.#pending.shift();
    for (; next?.isHeld === true && next.long === undefined; next = this.#pending.shift()) {
      this.#heldBytes -= next.release(writer);
    }
    this.#gathered.add(before - this.#pending.count);
    if (next?.long !== undefined) this.#beginLong(next.long);
    else if (next?.task !== undefined) this.#pending.beginTasks();
  }

  // --- Long replies ---

  #beginLong(long: LongReply): void {
    this.#long = long;
    this.#load.noteReplyBytes(long.leftBytes);
    this.#awaitNextPart();
    this.#pending.beginTasks();
  }

  /** In a turn of its own, and once the client has taken most of what was written. */
  #awaitNextPart(): void {
    const isFull = this.#socket.writableLength + (this.#output?.length ?? 0) >= OUTPUT_BYTES_PAUSE;
    if (this.#long === undefined || this.#partIsDue || isFull) return;
    this.#partIsDue = true;
    this.#host.clock.after(0, () => this.#writePart());
  }

  #writePart(): void {
    this.#partIsDue = false;
    const long = this.#long;
    if (long === undefined) return;
    const writer = this.#writer();
    const before = long.leftBytes;
    const isLast = long.writePart(writer);
    this.#heldBytes -= before - long.leftBytes;
    // The next one follows when this one is sent.
    if (!isLast) return;
    this.#long = undefined;
    this.#releaseHeld(writer);
  }

  push(bytes: Bytes): void {
    if (this.#closed || !this.#socket.writable) return;
    if (this.#long !== undefined) this.#heldBytes += this.#long.putBehind(bytes);
    else if (bytes.length <= COPIED_PUSH_BYTES_MAX) this.#writer().raw(bytes, 0, bytes.length);
    else {
      this.#send();
      this.#host.onSent(bytes.length);
      this.#socket.write(bytes);
    }
  }

  /** Disconnects the client where there is none. */
  #hasRoomFor(reply: Reply): boolean {
    if (this.#closed) return false;
    const sizeBytes = estimateReplyBytes(reply);
    this.#roomBytes -= sizeBytes;
    if (this.#roomBytes >= 0) return true;
    const unsentBytes = this.outputBytes + sizeBytes;
    const { outputBytesMax, refusesReads } = this.#host.limits;
    this.#roomBytes = outputBytesMax - unsentBytes;
    if (this.#roomBytes >= 0) return true;
    if (refusesReads !== true) this.#dropForReplies(unsentBytes);
    // What is too long for any connection is let through alone.
    return refusesReads === true && unsentBytes === sizeBytes;
  }

  /** Where to write to; it will be flushed. */
  #writer(): RespWriter {
    this.#flushLater();
    this.#output ??= this.#host.writers.take();
    return this.#output;
  }

  #flushLater(): void {
    if (!this.#flushIsDue) this.#host.flushLater(this);
    this.#flushIsDue = true;
  }

  /** Sends what has been written, and goes on reading or ends the connection where that was waited for. */
  flush(): void {
    this.#flushIsDue = false;
    if (this.#closed) return;
    this.#departure?.tellLibrary();
    if (this.#departure?.holdsAnswers === true) return;
    const mayWait = !this.#paused && this.#long === undefined && !this.session.closing;
    if (mayWait && this.#gathered.mustWait(this, this.#output?.length ?? 0, this.#host.clock)) return;
    this.#send();
    this.#awaitNextPart();
    const unsentBytes = this.outputBytes;
    const { outputBytesMax, refusesReads } = this.#host.limits;
    if (unsentBytes > outputBytesMax && refusesReads !== true) this.#dropForReplies(unsentBytes);
    else if (this.session.closing) this.#endWhenDone();
    else if (this.#paused && !this.#mustPause()) this.#resume();
    else if (this.#departure?.isDue === true) {
      // Right behind the last answer: who looks before it sends sees that this connection is over.
      this.session.closing = true;
      this.#endWhenDone();
    }
  }

  #send(): void {
    this.#gathered.clear();
    const output = this.#output;
    if (output === undefined || output.length === 0) return;
    this.#output = undefined;
    this.#host.onSent(output.length);
    if (this.#isSecure) {
      this.#socket.write(output.written, () => this.#host.writers.give(output));
      return;
    }
    this.#socket.write(output.written);
    // What the kernel has not taken at once still refers to the writer's memory.
    if (this.#socket.writableLength === 0) this.#host.writers.give(output);
  }

  // --- Flow ---

  #mustPause(): boolean {
    return (
      this.#held ||
      this.#load.isTooHigh(this.#pending.count) ||
      this.#gathered.count >= ANSWERS_PAUSE ||
      (this.session.context.order?.keptBytes ?? 0) >= KEPT_BYTES_PAUSE ||
      this.outputBytes >= OUTPUT_BYTES_PAUSE ||
      this.#host.isOverloaded()
    );
  }

  #pause(): void {
    this.#parser.pause();
    this.#paused = true;
  }

  #resume(): void {
    this.#paused = false;
    this.#parser.resume();
    if (this.#closed) return;
    if (this.session.context.hasClientLeft === true) this.#onInputEnd();
    else if (this.#readsOn) this.#socket.resume();
    else this.#socket.pause();
  }

  /** Also while a command holds up the next ones: it has to be noticed when its client goes. */
  get #readsOn(): boolean {
    if (!this.#paused) return true;
    return this.#held && this.inputBytes <= (this.session.blocked === undefined ? 0 : BLOCKED_BYTES_MAX);
  }

  /** Replies not taken by the client yet, in bytes. */
  get outputBytes(): number {
    return this.#socket.writableLength + (this.#output?.length ?? 0) + this.#heldBytes;
  }

  get inputBytes(): number {
    return this.#parser.bufferedBytes;
  }

  get pendingCount(): number {
    return this.#pending.count;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  get isInLongReply(): boolean {
    return this.#long !== undefined;
  }

  get unflushedBytes(): number {
    return this.#output?.length ?? 0;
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
    this.#socket.destroy();
  }

  #discardReplies(): void {
    this.#closed = true;
    this.session.context.hasClientLeft = true;
    this.#gathered.clear();
    this.session.blocked?.abandon();
    this.#owed ??= new OwedTasks(this.#pending.head);
    this.#pending.clear();
    this.#heldBytes = 0;
    this.#long = undefined;
    this.#output = undefined;
    this.#owed.advance();
  }

  /** What the client still sends is read and thrown away for a while: else it might not get the last reply. */
  #endWhenDone(): void {
    if (this.#pending.head !== undefined || !this.#socket.writable) return;
    this.#socket.resume();
    const lingerMs = this.#departure?.lingerMs ?? CLOSE_LINGER_MS;
    this.#socket.end(() => {
      this.#cancelLinger ??= this.#host.clock.after(lingerMs, () => this.close());
    });
  }

  /** Who leaves untaken what makes reading pause does not read; else what was asked for is the matter. */
  #dropForReplies(unsentBytes: number): void {
    const isSlow = this.#socket.writableLength >= OUTPUT_BYTES_PAUSE;
    logDropped(this.#host, this.session.remoteAddress, unsentBytes, isSlow);
    this.close();
  }

  #onSocketClosed(): void {
    if (this.#paused && this.inputBytes > 0 && !this.session.closing) {
      this.#socket = new GoneSocket(this.#host.clock, () => this.#onSocketClosed());
      this.#onInputEnd();
      this.#flushLater();
      return;
    }
    this.#discardReplies();
    this.#cancelLinger?.();
    this.#parser.close();
    this.session.closing = true;
    this.#host.onClosed(this);
  }
}
