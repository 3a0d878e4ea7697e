/**
 * A channel to a cluster: one connection to one of several nodes, and the next node when that one is lost.
 *
 * A command waits in `#queue` until a connection has room, then in the connection until it is answered. When
 * the connection is lost, what may be sent again (reads, numbered writes, what never left) goes back to its
 * place in the queue; the rest is answered "outcome unknown". Nothing waits beyond its
 * deadline, and nothing is answered twice.
 *
 * A node that owes answers and gives no sign of life for `stallMs` counts as lost (stall-watch.ts): a stopped process keeps
 * its sockets open. One that reaches no majority is left, too: it may be the one that is cut off.
 *
 * A command that changes the connection (`SELECT`, `AUTH`, `HELLO` …) travels alone. What came before it may have to be sent
 * again, with the settings of before; what comes after it needs those that it leaves. `RESET` is carried out here, by a new
 * connection: it has to work when the node refuses the settings that it takes back.
 */
import { Status } from "../commands/reply.js";
import { MinikeyError } from "../core/errors.js";
import type { CancelTimer } from "../ports/clock.js";
import { type Address, formatAddress } from "./address.js";
import { AddressRounds } from "./address-rounds.js";
import { namesKeyspace, selectedBy } from "./command-kinds.js";
import {
  asksForResp2,
  type ConnectionSettings,
  changesConnection,
  endsConnection,
  isReset,
  setsHandshake,
  setsLevel,
  settingsAfter,
} from "./connection-settings.js";
import { toLimit } from "./limit-options.js";
import { Listening } from "./listening.js";
import type { Password } from "./login.js";
import { type ConnectionListener, IN_FLIGHT_MAX, NodeConnection } from "./node-connection.js";
import { FIRST_PLACE, Outgoing, withOwnBytes } from "./outgoing.js";
import { Retries } from "./retries.js";
import { SendQueue } from "./send-queue.js";
import { Sessions } from "./session.js";
import { SweepTimer } from "./sweep-timer.js";
import {
  type Channel,
  clientClosed,
  type OnMessage,
  type StopListening,
  type WireReply,
  type WireRequest,
} from "./wire.js";
import type { ClientWorld } from "./world.js";

/**
 * A node disconnects who asks for more bytes at once than it keeps for one client, and nobody knows how large values are
 * before the first has come. So the next connection begins with so many times fewer commands than were lost.
 */
const FEWER_AFTER_LOSS = 8;
/** A read that has been alone on so many lost connections fails, if others wait: its reply may be what ends them. */
const LOSSES_ALONE_MAX = 3;
const RESET = new Status("RESET");

export interface FailoverOptions {
  readonly username?: string | undefined;
  readonly password?: Password | undefined;
  readonly keyspace?: string | number | undefined;
  readonly timeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly stallMs: number;
  readonly pendingMax: number;
  /** Number writes, so that they can be sent again. */
  readonly session: boolean;
  /** Ask again what a node has refused to read as it has too much to do: where it is the only one that can be asked. */
  readonly retriesOverloaded?: boolean;
}

/** In RESP2 a message cannot be told from a reply. */
const noMessagesInResp2 = (): MinikeyError =>
  new MinikeyError("UNSUPPORTED", "subscribe() needs RESP3: use another client for it, or for HELLO 2");

export class FailoverChannel implements Channel {
  readonly #addresses: readonly Address[];
  readonly #rounds: AddressRounds;
  readonly #options: FailoverOptions;
  readonly #world: ClientWorld;
  readonly #sessions: Sessions;
  readonly #retries: Retries;
  readonly #sweepTimer: SweepTimer;
  readonly #queue = new SendQueue();
  readonly #readyWaiters: { resolve: () => void; reject: (error: MinikeyError) => void }[] = [];
  readonly #closeWaiters: (() => void)[] = [];
  readonly #listening: Listening;
  /** What the current connection's node has refused as it is not ready, in its order: the next one is asked. */
  readonly #refused: Outgoing[] = [];
  #connection: NodeConnection | undefined;
  readonly #initialSettings: ConnectionSettings;
  /** Of the current connection, and of the next. */
  #settings: ConnectionSettings;
  /** The command in flight that may change them. */
  #changing: Outgoing | undefined;
  /** After a refused handshake: the first command in the queue, with whose login or keyspace the next one is tried. */
  #trial: Outgoing | undefined;
  /** A majority may be missing everywhere: no node is left for that before this time. */
  #staysUntilMs = Number.NEGATIVE_INFINITY;
  /** Of the next connection. */
  #firstInFlightMax = IN_FLIGHT_MAX;
  /** The current connection takes nothing new; it is left when its last answer is in. */
  #isRetiring = false;
  /** Through no fault of its node, which is asked again. */
  #isRenewing = false;
  #cancelBackoff: CancelTimer | undefined;
  #isFlushScheduled = false;
  #pending = 0;
  #lastPlace = FIRST_PLACE;
  #isClosing = false;
  /** What is said to those who come after `close`. */
  #refusal = clientClosed();
  /** There will be no connection any more. */
  #isAbandoned = false;

  constructor(addresses: readonly Address[], options: FailoverOptions, world: ClientWorld) {
    this.#addresses = addresses;
    this.#rounds = new AddressRounds(addresses);
    this.#options = options;
    this.#world = world;
    const { username, password, keyspace } = options;
    this.#initialSettings = { username, password, keyspace, protocol: 3 };
    this.#settings = this.#initialSettings;
    this.#sessions = new Sessions(world);
    this.#retries = new Retries({
      clock: world.clock,
      sessions: this.#sessions,
      retriesOverloaded: options.retriesOverloaded === true,
      sendAgain: (commands) => {
        this.#queue.addAll(commands);
        this.#flush();
      },
    });
    this.#sweepTimer = new SweepTimer(world.clock, (nowMs) => this.#sweep(nowMs));
    this.#listening = new Listening({
      clock: world.clock,
      submit: (request) => this.submit(request),
      // A trial has to stay the first.
      submitFirst: (request) =>
        this.#trial === undefined ? this.#enqueue(request, FIRST_PLACE) : this.submit(request),
    });
  }

  /** The node that commands go to now, for people. */
  get currentAddress(): string | undefined {
    return this.#connection?.isReady === true ? formatAddress(this.#connection.address) : undefined;
  }

  submit(request: WireRequest): void {
    if (this.#isClosing) {
      request.onReply(this.#refusal);
      return;
    }
    if (this.#pending >= this.#options.pendingMax) {
      request.onReply(
        new MinikeyError("OVERLOADED", `${this.#pending} commands wait in this client already`),
      );
      return;
    }
    if (!this.#listening.isEmpty && asksForResp2(request.args)) {
      request.onReply(noMessagesInResp2());
      return;
    }
    this.#lastPlace += 1;
    this.#enqueue(request, this.#lastPlace);
  }

  #enqueue(request: WireRequest, place: number): void {
    this.#pending += 1;
    this.#sweepTimer.start();
    const deadlineMs = this.#world.clock.monotonicMs() + this.#timeoutMsOf(request);
    this.#queue.add(new Outgoing(withOwnBytes(request), place, deadlineMs, this.#onAnswered));
    this.#scheduleFlush();
  }

  listen(channel: string, onMessage: OnMessage): Promise<StopListening> {
    return this.#listening.listen(channel, onMessage);
  }

  forKeyspace(keyspace: string | number): Channel {
    return new FailoverChannel(this.#addresses, { ...this.#options, keyspace }, this.#world);
  }

  ready(): Promise<void> {
    if (this.#isClosing) return Promise.reject(this.#refusal);
    if (this.#connection?.isReady === true) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#readyWaiters.push({ resolve, reject });
      this.#connectIfNeeded();
    });
  }

  close(refusal = this.#refusal): Promise<void> {
    this.#isClosing = true;
    this.#listening.close();
    this.#refusal = refusal;
    return new Promise((resolve) => {
      this.#closeWaiters.push(resolve);
      this.#finishCloseIfIdle();
    });
  }

  /** Answers everything with `reason`, now and from now on: there is nobody to connect to any more. */
  abandon(reason: MinikeyError): void {
    this.#isClosing = true;
    this.#isAbandoned = true;
    this.#refusal = reason;
    this.#listening.close();
    this.#cancelBackoff?.();
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.destroy(reason);
    this.#failEverything(reason);
  }

  /** One for all requests: a closure for each would cost more than the rest of its bookkeeping. */
  readonly #onAnswered = (): void => {
    this.#pending -= 1;
    if (this.#pending === 0) this.#onIdle();
  };

  #onIdle(): void {
    this.#sweepTimer.stop();
    this.#queue.takeAll();
    this.#refused.length = 0;
    this.#finishCloseIfIdle();
  }

  #finishCloseIfIdle(): void {
    if (!this.#isClosing || this.#pending > 0) return;
    this.#cancelBackoff?.();
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.destroy(new MinikeyError("CONNECTION_LOST", "the client is closed"));
    this.#rejectReadyWaiters(this.#refusal);
    for (const resolve of this.#closeWaiters.splice(0)) resolve();
  }

  // Sending

  /** After the caller's turn and the promises it settles, so that all of it leaves in one write. */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#world.afterTurn(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    this.#endFailedTrial();
    if (this.#queue.length === 0) return;
    const connection = this.#connection;
    if (connection === undefined || !connection.isReady) {
      if (!this.#tryResetUnconnected()) this.#connectIfNeeded();
      return;
    }
    while (!this.#isRetiring && this.#changing === undefined) {
      const next = this.#queue.peek();
      if (next === undefined || !connection.hasRoomFor(next) || !this.#mayLeave(next, connection)) break;
      this.#queue.shift();
      if (!next.isAnswered) this.#send(next, connection);
    }
    connection.flush();
  }

  #send(next: Outgoing, connection: NodeConnection): void {
    // The write got its number on an earlier connection, which knew of no keyspace with this number, or of a strong one.
    if (connection.kind !== "strong" && next.sequence !== 0 && next.isUncertain) {
      next.fail("no answer came, and a write is sent again only in a keyspace that is known to be strong");
      return;
    }
    const { args } = next.request;
    const isChanging = changesConnection(args);
    if (isChanging && isReset(args)) {
      this.#reset(next);
      return;
    }
    if (this.#settings.protocol === 2 && args[0] === "SUBSCRIBE") {
      next.answer(noMessagesInResp2());
      return;
    }
    // A login goes at the default levels: only a user who has left them need have the right to set one.
    connection.send(next, isChanging && setsHandshake(args) ? {} : this.#settings);
    if (!isChanging) return;
    this.#changing = next;
    if (selectedBy(args) !== undefined) connection.askKind(() => String(this.#settings.keyspace ?? 0));
  }

  /** In an eventual keyspace no number would help: nobody knows a repeat of what another node has carried out. */
  #mayLeave(next: Outgoing, { kind, inFlightCount }: NodeConnection): boolean {
    const isAlone = inFlightCount === 0 && !this.#retries.isAnyDue;
    if (changesConnection(next.request.args)) return isAlone;
    const isNumbered = this.#options.session && kind === "strong" && next.request.kind === "write-once";
    return !isNumbered || next.sequence !== 0 || this.#sessions.tryAssign(next, isAlone);
  }

  // Settings

  /** False unless `RESET` is the next command. */
  #tryResetUnconnected(): boolean {
    while (this.#queue.peek()?.isAnswered === true) this.#queue.shift();
    const next = this.#queue.peek();
    if (next === undefined || this.#retries.isAnyDue || !isReset(next.request.args)) return false;
    this.#queue.shift();
    this.#reset(next);
    return true;
  }

  /** Nothing is in flight. */
  #reset(outgoing: Outgoing): void {
    this.#settings = this.#initialSettings;
    this.#replaceConnection();
    outgoing.answer(RESET);
  }

  /** The trial's connection serves no other command until the node has accepted the trial's own. */
  #endFailedTrial(): void {
    const trial = this.#trial;
    if (trial === undefined) return;
    if (trial.isAnswered || (this.#changing ?? this.#queue.peek()) !== trial) this.#replaceConnection();
  }

  /** At once, by one with `#settings`. */
  #replaceConnection(): void {
    this.#trial = undefined;
    this.#isRenewing = this.#connection !== undefined;
    this.#connection?.destroy(new MinikeyError("CONNECTION_LOST", "the connection's settings have changed"));
    if (this.#readyWaiters.length > 0) this.#connectIfNeeded();
    this.#scheduleFlush();
  }

  /** The node refuses the settings (password, keyspace, level): so every command fails, up to one that brings others. */
  #onSettingsRefused(reason: MinikeyError): void {
    const tried = this.#trial;
    const waiting = this.#queue.takeAll();
    const at = waiting.findIndex((next) => {
      const { args } = next.request;
      return !next.isAnswered && next !== tried && (isReset(args) || setsHandshake(args));
    });
    const kept = at === -1 ? [] : waiting.splice(at);
    this.#trial = kept.at(0);
    this.#queue.addAll(kept);
    this.#failAll(waiting, reason);
    if (kept.length > 0) this.#scheduleFlush();
  }

  // Connections

  #connectIfNeeded(): void {
    if (this.#isAbandoned) {
      this.#failEverything(this.#refusal);
      return;
    }
    if (this.#connection !== undefined || this.#cancelBackoff !== undefined) return;
    const { connectTimeoutMs } = this.#options;
    const settings = settingsAfter(this.#trial?.request.args ?? [], this.#settings);
    const setup = { ...settings, connectTimeoutMs, firstInFlightMax: this.#firstInFlightMax };
    const connection: NodeConnection = new NodeConnection(
      this.#rounds.current,
      setup,
      this.#world,
      this.#listenerFor(() => connection),
    );
    this.#connection = connection;
  }

  #listenerFor(connection: () => NodeConnection): ConnectionListener {
    return {
      onReady: () => this.#onReady(),
      onReply: (outgoing, reply) => this.#onReply(outgoing, reply),
      onLeaving: () => {
        // It is left with the last answer, which may be there already: `onRoom` follows.
        if (connection() === this.#connection) this.#isRetiring = true;
      },
      onMessage: (items) => this.#listening.onMessage(items),
      onRoom: () => this.#onRoom(),
      onClosed: (reason, unanswered, refused) =>
        this.#onClosed(connection() === this.#connection, reason, unanswered, refused),
    };
  }

  #onReady(): void {
    this.#isRetiring = false;
    for (const waiter of this.#readyWaiters.splice(0)) waiter.resolve();
    this.#scheduleFlush();
  }

  #onRoom(): void {
    this.#sessions.dropAnswered();
    const connection = this.#connection;
    if (this.#isRetiring && connection?.inFlightCount === 0) {
      connection.destroy(new MinikeyError("NOT_READY", `${formatAddress(connection.address)} is not ready`));
    } else if (this.#queue.length > 0) {
      this.#scheduleFlush();
    }
  }

  #onClosed(
    isCurrent: boolean,
    reason: MinikeyError,
    unanswered: readonly Outgoing[],
    refused: boolean,
  ): void {
    if (isCurrent) this.#connection = undefined;
    this.#changing = undefined;
    if (unanswered.length > 0) {
      this.#firstInFlightMax = Math.max(1, Math.floor(unanswered.length / FEWER_AFTER_LOSS));
    }
    // One whose time is over is no reason for a new connection, which a closed client would never end.
    const again = this.#refused.splice(0).filter(({ isAnswered }) => !isAnswered);
    for (const outgoing of unanswered) {
      outgoing.lastError = reason;
      outgoing.isUncertain ||= outgoing.wasSent;
      if (outgoing.isAnswered) continue;
      if (unanswered.length === 1 && outgoing.request.kind === "read") outgoing.lossesAlone += 1;
      const holdsUp = outgoing.lossesAlone >= LOSSES_ALONE_MAX && this.#queue.length > 0;
      if (outgoing.mayRetry && !refused && !holdsUp) again.push(outgoing);
      else outgoing.fail(`the connection was lost before the answer: ${reason.message}`);
    }
    this.#queue.addAll(again);
    if (!isCurrent) return;
    this.#listening.onConnectionLost();
    const isRenewing = this.#isRenewing;
    this.#isRenewing = false;
    if (refused) this.#onSettingsRefused(reason);
    else if (isRenewing) this.#scheduleFlush();
    else this.#tryNextAddress(reason);
  }

  #tryNextAddress(reason: MinikeyError): void {
    const roundIsOver = this.#rounds.onFailed(reason);
    if (roundIsOver) this.#onRoundFailed();
    if (this.#queue.length === 0 && this.#readyWaiters.length === 0) {
      // Whoever comes next has all addresses tried, this one too.
      this.#rounds.beginAnew();
      return;
    }
    if (!roundIsOver) {
      this.#connectIfNeeded();
      return;
    }
    const waitMs = this.#rounds.pauseMs(this.#world.random.unit());
    this.#cancelBackoff = this.#world.clock.after(waitMs, () => {
      this.#cancelBackoff = undefined;
      if (this.#queue.length > 0 || this.#readyWaiters.length > 0) this.#connectIfNeeded();
    });
  }

  #onRoundFailed(): void {
    const { finalRefusal } = this.#rounds;
    if (finalRefusal === undefined) this.#rejectReadyWaiters(this.#rounds.unreachable());
    else this.#failEverything(finalRefusal);
  }

  #rejectReadyWaiters(error: MinikeyError): void {
    for (const waiter of this.#readyWaiters.splice(0)) waiter.reject(error);
  }

  /** No connection is to be had (a certificate is not trusted, the node is gone): every command would fail. */
  #failEverything(reason: MinikeyError): void {
    this.#failAll(this.#queue.takeAll(), reason);
  }

  #failAll(waiting: readonly Outgoing[], reason: MinikeyError): void {
    this.#rejectReadyWaiters(reason);
    for (const outgoing of waiting) {
      outgoing.lastError = reason;
      if (outgoing.wasSent) outgoing.fail(reason.message);
      else outgoing.answer(reason);
    }
  }

  // Answers

  #onReply(outgoing: Outgoing, reply: WireReply): void {
    if (outgoing === this.#changing) this.#onChanged(outgoing, reply);
    if (!(reply instanceof MinikeyError) || outgoing.isAnswered) {
      if (outgoing.place !== FIRST_PLACE) this.#rounds.beginAnew();
      if (outgoing.isAnswered) this.#listening.onLateAnswer(outgoing.request.args);
      outgoing.answer(reply);
    } else if (reply.code === "NOT_READY" || reply.code === "STOPPING") {
      outgoing.lastError = reply;
      // Refused before anything was done; a write that is sent again may have been before this attempt.
      if (outgoing.sequence === 0 && !outgoing.isUncertain) outgoing.wasSent = false;
      this.#isRetiring = true;
      this.#refused.push(outgoing);
    } else {
      if (reply.code === "NO_QUORUM") this.#onNoMajority(outgoing.request);
      if (reply.code === "KEYSPACE_NOT_FOUND") this.#onKeyspaceGone(outgoing.request);
      this.#retries.onError(outgoing, reply);
    }
  }

  /** What a caller has set holds for later connections. */
  #onChanged({ request: { args }, isAnswered }: Outgoing, reply: WireReply): void {
    this.#changing = undefined;
    if (endsConnection(args)) this.#renewConnection();
    if (reply instanceof MinikeyError) return;
    if (isAnswered) {
      // The caller has been told that it failed, and this connection has other settings than the client now.
      this.#renewConnection();
      return;
    }
    this.#trial = undefined;
    this.#settings = settingsAfter(args, this.#settings);
    if (setsLevel(args)) this.#connection?.forgetLevels();
  }

  #renewConnection(): void {
    if (this.#isRetiring) return;
    this.#isRetiring = true;
    this.#isRenewing = true;
  }

  /** At `all`, and in eventual keyspaces, one replica that is away is reason enough for that answer. */
  #onNoMajority(request: WireRequest): void {
    const { readLevel = this.#settings.readLevel, writeLevel = this.#settings.writeLevel } = request;
    if (readLevel === "all" || writeLevel === "all" || this.#connection?.kind === "eventual") return;
    const nowMs = this.#world.clock.monotonicMs();
    if (this.#addresses.length === 1 || nowMs < this.#staysUntilMs) return;
    this.#staysUntilMs = nowMs + this.#options.stallMs;
    this.#isRetiring = true;
  }

  /** Another may get its name or number, which only a new connection looks up. */
  #onKeyspaceGone({ args }: WireRequest): void {
    if (!namesKeyspace(args)) this.#renewConnection();
  }

  /** Answers what has waited too long, and leaves a node that has gone silent. */
  #sweep(nowMs: number): void {
    const onWaiting = (outgoing: Outgoing): void => {
      if (!outgoing.isAnswered && outgoing.deadlineMs <= nowMs) this.#expire(outgoing);
    };
    this.#queue.sweep(onWaiting);
    this.#refused.forEach(onWaiting);
    this.#connection?.forEachInFlight(onWaiting);
    const connection = this.#connection;
    if (connection?.isReady === true && connection.isStalled(nowMs, this.#options.stallMs)) {
      const where = formatAddress(connection.address);
      connection.destroy(
        new MinikeyError("CONNECTION_LOST", `${where}: silent for ${this.#options.stallMs} ms`),
      );
    }
    this.#flush();
  }

  #timeoutMsOf(request: WireRequest): number {
    return toLimit(request.timeoutMs) ?? this.#options.timeoutMs;
  }

  #expire(outgoing: Outgoing): void {
    const timeoutMs = this.#timeoutMsOf(outgoing.request);
    const { lastError } = outgoing;
    // At `all`, the node has said that a majority has the write.
    const known =
      lastError?.code === "OUTCOME_UNKNOWN" ? `; of an earlier attempt: ${lastError.message}` : "";
    if (outgoing.wasSent) {
      outgoing.fail(`no answer within ${timeoutMs} ms${known}`);
      return;
    }
    const why = this.#rounds.hasAnyFailed ? this.#rounds.unreachable().message : "the node is busy";
    outgoing.fail(`not sent within ${timeoutMs} ms: ${why}`);
  }
}
