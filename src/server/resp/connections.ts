/**
 * The connections of a RESP server, however they come: shares among them what is worth sharing: the buffer that
 * sockets read into, the writers that replies are collected in, the list of those to be flushed when the turn ends.
 */
import type { Principal } from "../../access/access-control.js";
import { DeniedError } from "../../access/denied.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { hostAndPort } from "../../core/address.js";
import { allocOwnBytes, type Bytes } from "../../core/bytes.js";
import type { MinikeyError } from "../../core/errors.js";
import { pause, pauseUntil } from "../../core/pause.js";
import { StepQueue } from "../../core/step-queue.js";
import { repeat } from "../../core/work.js";
import type { Database, RequestContext } from "../../node/protocol/database.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { ClusterAccess } from "../access/cluster-access.js";
import { accessTo } from "../access-to.js";
import { Transfers } from "../backup/transfers.js";
import { ClientLimit } from "../client-limit.js";
import type { KeptArguments } from "../metrics/kept-arguments.js";
import type { LatencyEvents } from "../metrics/latency-events.js";
import { Measures } from "../metrics/measures.js";
import type { CommandMeasure, RequestMeter } from "../metrics/request-meter.js";
import type { ServerStats } from "../metrics/server-stats.js";
import type { SlowLog } from "../metrics/slow-log.js";
import type { RemoteClients } from "../remote-clients.js";
import { logEvicted } from "./bad-requests.js";
import { BlockedClients } from "./blocked-clients.js";
import { BLOCKED_INPUT_BYTES_MAX } from "./blocked-input.js";
import { ClientBuffers } from "./client-buffers.js";
import { Connection } from "./connection.js";
import type { ClientSocket, ConnectionHost, ConnectionLimits } from "./connection-host.js";
import type { Forwarded } from "./forwarded.js";
import { type LocalReply, type LocalServices, type Settings, withoutConnection } from "./local/services.js";
import { SharedPolls } from "./local/shared-polls.js";
import { LocalCommands } from "./local-commands.js";
import { Overload } from "./overload.js";
import { ByteBudget } from "./parsing/byte-budget.js";
import { PutBack } from "./put-back.js";
import type { InTurn } from "./replies/in-turn.js";
import { OutputBudget } from "./replies/output-budget.js";
import { PushEncoder } from "./replies/push-encoder.js";
import { ReplyCopies } from "./replies/reply-copies.js";
import { WriterPool } from "./replies/writer-pool.js";
import { Session } from "./session.js";
import type { OnInput } from "./socket.js";
import { StaleShardSubscribers } from "./stale-shard-subscribers.js";

export interface RespLimits {
  readonly valueBytesMax: number;
  /** Unsent replies of one client at which it is disconnected. */
  readonly outputBytesMax?: number;
  /** What the process may use: all clients together get a part of it for theirs. No limit by default. */
  readonly memoryBytes?: number;
  /** As `ConnectionLimits` has it. */
  readonly refusesReads?: boolean;
  /** Large commands that arrive at the same time, of all clients together. */
  readonly inputBytesMax?: number;
  /** Requests that the node has not answered at which no more are read. */
  readonly pendingRequestsMax?: number;
}

export interface ConnectionsOptions {
  /** Where the server listens, as `INFO` and `CONFIG` tell it. */
  readonly host: string;
  port(): number;
  readonly database: Database;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly limits: RespLimits;
  /** Shared with other servers of the node, and started by whoever made it; by default these connections have their own. */
  readonly access?: ClusterAccess;
  /** Shared with other servers of the node; none by default. */
  readonly clientLimit?: ClientLimit;
  /** All may come in by default. */
  readonly remoteClients?: RemoteClients;
  /** Shared with other servers of the node; by default these connections have their own. */
  readonly measures?: Pick<Measures, "requests" | "resp" | "slowLog" | "latency">;
  /** Whom clients of clusters are told to be masters (`topology.ts`); `leaders` by default. */
  readonly clusterMasters?: "one" | "leaders";
  /** Whose clients `PUBSUB NUMSUB` counts; `cluster` by default. */
  readonly subscriberCounts?: "cluster" | "node";
}

/** Who asks without a connection. */
export interface Unconnected {
  readonly from: string;
  readonly principal: Principal | undefined;
  readonly context: RequestContext;
}

/** The two ends of a connection, as `host:port` or `[IPv6]:port`. */
export interface Ends {
  readonly remote: string;
  readonly local: string;
}

/**
 * Makes the socket of a new connection, which does not read before `resume`. What it reads goes to `buffer` from
 * `start` on, or into memory of its own, and then to `onInput`.
 */
export type OpenSocket = (buffer: Bytes, start: number, onInput: OnInput) => ClientSocket;

const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;
const INPUT_BYTES_MAX = 512 * 1024 * 1024;
const PENDING_REQUESTS_MAX = 65_536;
/** A command may hold several values, but not any number of them. */
const COMMAND_BYTES_MIN = 64 * 1024 * 1024;
/** Of the memory there is, for what all clients have not taken. */
const OUTPUT_PART = 1 / 4;

const READ_BYTES = 64 * 1024;
/** In front of what is read, for the start of a command that came with the chunk before. */
const ROOM_BYTES = 4 * 1024;

/** To end and close a socket takes up to 0.1 ms, and thousands of clients may go at once. */
const ENDED_AT_ONCE_MAX = 32;
const ENDED_A_STEP = 8;

const SAMPLE_PERIOD_MS = 1_000;
/** How often what was counted in dropped keyspaces is let go. */
const FORGET_PERIOD_MS = 60_000;
/**
 * For so long after its start, a node that has not found its cluster or its users yet lets clients wait. Those that come
 * back to it after a crash would otherwise be refused, and some take `LOADING` for an answer.
 */
const JOIN_WAIT_MS = 5_000;
const JOIN_POLL_MS = 10;
/** A client that is silent for so long in the middle of a large command has to go, when others lack room for theirs. */
const STALLED_INPUT_MS = 5_000;
/** How long a client may take to read its last replies when the server stops. */
const LAST_READ_MS = 1_000;
/** The same for a reply that is sent in parts, which ends only as its client reads. */
const LAST_LONG_READ_MS = 5_000;
/** For so long clients may find a moment to leave at when the node is about to stop. */
const LEAVE_MS = 2_000;
/** Whoever has asked nothing for so long will hardly do so at this very moment. */
const QUIET_MS = 250;
const LEAVE_POLL_MS = 20;
/** For so long what was taken for clients that have gone may take to be back when the server stops. */
const PUT_BACK_MS = 5_000;
const PUT_BACK_POLL_MS = 5;

export class Connections implements ConnectionHost {
  readonly database: Database;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly limits: ConnectionLimits;
  readonly access: ClusterAccess;
  readonly #ownsAccess: boolean;
  readonly outputBudget: OutputBudget;
  readonly writers = new WriterPool();
  readonly copies = new ReplyCopies();
  readonly blockedClients = new BlockedClients();
  readonly #local: LocalCommands;
  readonly #transfers: Transfers;
  readonly #putBack: PutBack;
  readonly #staleSubscribers: StaleShardSubscribers;
  readonly requests: RequestMeter;
  readonly slowLog: SlowLog;
  readonly #latency: LatencyEvents;
  readonly #stats: ServerStats;
  readonly #settings: Settings = { idleSecondsMax: 0 };
  readonly #connections = new Map<number, Connection>();
  readonly #readBuffer: Bytes = allocOwnBytes(ROOM_BYTES + READ_BYTES);
  readonly #clientLimit: ClientLimit;
  readonly #remoteClients: RemoteClients | undefined;
  readonly #overload: Overload;
  readonly #steps: StepQueue;
  /** Their clients have ended them, and they wait for their turn to be finished. */
  readonly #ended: Connection[] = [];

  #lastClientId = 0;
  #flushDue: Connection[] = [];
  #flushSpare: Connection[] = [];
  #cancelSampling: CancelTimer | undefined = undefined;
  #cancelForgetting: CancelTimer | undefined = undefined;
  /** Sockets that are not read before the node has found its cluster; undefined when that is no longer waited for. */
  #early: ClientSocket[] | undefined = undefined;
  #cancelJoinWait: CancelTimer | undefined = undefined;
  #onAllClosed: (() => void) | undefined = undefined;

  constructor(options: ConnectionsOptions) {
    const { valueBytesMax } = options.limits;
    this.clock = options.clock;
    this.#steps = new StepQueue(this.clock);
    this.database = options.database;
    this.logger = options.logger;
    this.access = options.access ?? accessTo(options);
    this.#ownsAccess = options.access === undefined;
    this.#remoteClients = options.remoteClients;
    const measures = options.measures ?? new Measures(options.clock);
    this.requests = measures.requests;
    this.#stats = measures.resp;
    this.slowLog = measures.slowLog;
    this.#latency = measures.latency;
    this.access.onChange(() => this.#onUsersChanged());
    this.limits = {
      valueBytesMax,
      commandBytesMax: Math.max(COMMAND_BYTES_MIN, 2 * valueBytesMax),
      outputBytesMax: options.limits.outputBytesMax ?? OUTPUT_BYTES_MAX,
      refusesReads: options.limits.refusesReads ?? false,
      inputBudget: new ByteBudget(options.limits.inputBytesMax ?? INPUT_BYTES_MAX),
      blockedInputBudget: new ByteBudget(BLOCKED_INPUT_BYTES_MAX),
    };
    const { memoryBytes = Number.POSITIVE_INFINITY } = options.limits;
    this.outputBudget = new OutputBudget(Math.max(this.limits.outputBytesMax, memoryBytes * OUTPUT_PART));
    this.#clientLimit = options.clientLimit ?? new ClientLimit(Number.POSITIVE_INFINITY);
    this.#overload = new Overload(
      { clock: this.clock, database: this.database, connections: this.#connections },
      options.limits.pendingRequestsMax ?? PENDING_REQUESTS_MAX,
    );
    this.#transfers = new Transfers(this.database, this.clock);
    this.#putBack = new PutBack(this);
    const services: LocalServices = {
      transfers: this.#transfers,
      database: this.database,
      access: this.access,
      remoteClients: options.remoteClients,
      clock: this.clock,
      steps: this.#steps,
      subscriptions: {
        ...options,
        pubsub: this.database.pubsub,
        pushes: new PushEncoder(),
        steps: this.#steps,
      },
      stats: this.#stats,
      requests: this.requests,
      slowLog: this.slowLog,
      latency: this.#latency,
      clientLimit: this.#clientLimit,
      clusterMasters: options.clusterMasters ?? "leaders",
      subscriberCounts: options.subscriberCounts ?? "cluster",
      valueBytesMax,
      host: options.host,
      port: () => options.port(),
      settings: this.#settings,
      clients: this.#connections,
      clientBuffers: new ClientBuffers(this.#connections, this.clock),
      blockedClients: this.blockedClients,
      polls: new SharedPolls(this.clock),
    };
    this.#local = new LocalCommands(services);
    this.#staleSubscribers = new StaleShardSubscribers(services);
  }

  /** From now on commands are counted by the second, and idle clients and stale subscribers are looked for. */
  start(): void {
    if (this.#ownsAccess) this.access.start(() => this.#hasCluster);
    this.#cancelSampling = this.clock.every(SAMPLE_PERIOD_MS, () => {
      this.#stats.sample(SAMPLE_PERIOD_MS);
      if (this.#settings.idleSecondsMax > 0) this.#closeUnused();
      if (this.limits.inputBudget.takeWasShort()) this.#endStalledInput();
      this.#staleSubscribers.sweep();
    });
    this.#cancelForgetting = this.clock.every(FORGET_PERIOD_MS, () => this.#forgetDropped());
    this.#early = [];
    this.#awaitCluster(this.clock.monotonicMs() + JOIN_WAIT_MS);
  }

  #forgetDropped(): void {
    if (!this.#hasCluster) return;
    this.requests.forgetDropped((keyspace) => this.database.keyspaceById(keyspace) !== undefined);
  }

  get #hasCluster(): boolean {
    return this.database.status().epoch > 0;
  }

  #awaitCluster(deadlineMs: number): void {
    const isEarly = !this.#hasCluster || !this.access.areKnown;
    if (isEarly && this.clock.monotonicMs() < deadlineMs) {
      this.#cancelJoinWait = this.clock.after(JOIN_POLL_MS, () => this.#awaitCluster(deadlineMs));
    } else this.#readEarly();
  }

  #readEarly(): void {
    const sockets = this.#early ?? [];
    this.#early = undefined;
    for (const socket of sockets) socket.resume();
  }

  #onUsersChanged(): void {
    this.#closeGone();
    if (this.#hasCluster && this.access.areKnown) this.#readEarly();
  }

  /**
   * Of users who were deleted, or may no longer listen to what they do, and of nobody on another machine, once that would be enough. What they were promised an
   * answer to is answered. Who waits for what it may no longer take is refused.
   */
  #closeGone(): void {
    for (const connection of this.#connections.values()) {
      const { principal, remoteAddress, closing } = connection.session;
      if (principal === undefined && !closing) {
        const refusal = this.#remoteClients?.refusalOf(hostAndPort(remoteAddress)[0], true);
        if (refusal !== undefined) connection.end(refusal);
      }
      const { subscriptions, blocked, context } = connection.session;
      const mayListen =
        subscriptions === undefined || this.access.mayListen(principal, subscriptions.channelUses());
      if (mayListen && !this.access.isGone(principal)) {
        const refusal = blocked?.checkAgain?.((spec, args) =>
          this.access.refusal(principal, spec, args, context),
        );
        if (refusal !== undefined) this.onDenied(connection, refusal);
      } else if (connection.pendingCount === 0) connection.close();
      else connection.finish();
    }
  }

  /** Who waits for an answer is not idle, nor who listens to a channel. */
  #closeUnused(): void {
    const nowMs = this.clock.monotonicMs();
    const sinceMs = nowMs - this.#settings.idleSecondsMax * 1000;
    for (const connection of this.#connections.values()) {
      const { session } = connection;
      if (connection.pendingCount > 0 || session.subscriptions?.isEmpty === false) session.lastBusyMs = nowMs;
      else if (Math.max(session.lastActiveMs, session.lastBusyMs) < sinceMs) connection.close();
    }
  }

  #endStalledInput(): void {
    const sinceMs = this.clock.monotonicMs() - STALLED_INPUT_MS;
    for (const connection of this.#connections.values()) connection.dropInputStalledSince(sinceMs);
  }

  /** Lets clients go, each when nothing of it is under way: `leaving.ts`. No more may be opened. */
  async leave(): Promise<void> {
    const startMs = this.clock.monotonicMs();
    const departures = new Map([...this.#connections].map(([id, connection]) => [id, connection.leave()]));
    for (let nowMs = startMs; this.#connections.size > 0 && nowMs < startMs + LEAVE_MS; ) {
      for (const [id, { session }] of this.#connections) {
        departures.get(id)?.poll(session.lastActiveMs <= nowMs - QUIET_MS);
      }
      await pause(this.clock, LEAVE_POLL_MS);
      nowMs = this.clock.monotonicMs();
    }
  }

  /** Takes no more commands, answers those taken, and ends when all connections have. No more may be opened. */
  async stop(): Promise<void> {
    const allClosed = new Promise<void>((resolve) => {
      this.#onAllClosed = resolve;
    });
    this.#cancelJoinWait?.();
    this.#readEarly();
    if (this.#ownsAccess) this.access.stop();
    for (const connection of this.#connections.values()) connection.finish();
    if (this.#connections.size === 0) this.#onAllClosed?.();
    const lateMs = this.clock.monotonicMs() + LAST_LONG_READ_MS;
    const cancel = this.clock.every(LAST_READ_MS, () => this.#closeIdle(this.clock.monotonicMs() >= lateMs));
    await allClosed;
    cancel();
    await this.#transfers.close();
    await pauseUntil(this.clock, () => this.#putBack.pending === 0, PUT_BACK_POLL_MS, PUT_BACK_MS);
    this.#overload.stop();
    this.#cancelSampling?.();
    this.#cancelForgetting?.();
  }

  /** Those that wait only for their client to read. */
  #closeIdle(isLate: boolean): void {
    for (const connection of this.#connections.values()) {
      const isLongRead = connection.isInLongReply && connection.socket.writableLength > 0;
      if (connection.pendingCount === 0 || (isLate && isLongRead)) connection.close();
    }
  }

  // --- Connections ---

  /** Undefined, and nothing is opened, when there are as many as may be. */
  tryOpen({ remote, local }: Ends, openSocket: OpenSocket): Connection | undefined {
    if (!this.#clientLimit.tryAdmit()) {
      this.#stats.rejectedConnections += 1;
      return undefined;
    }
    this.#stats.connections += 1;
    this.#stats.connectionsReceived += 1;
    this.#lastClientId += 1;
    const session = new Session(this.#lastClientId, remote, local, this.clock.monotonicMs());
    const socket = openSocket(this.#readBuffer, ROOM_BYTES, (bytes, start, end) => {
      this.#stats.inputBytes += end - start;
      const roomStart = bytes === this.#readBuffer ? 0 : start;
      connection.onInput(bytes, start, end, roomStart, this.clock.monotonicMs());
    });
    const connection = new Connection(this, socket, session);
    this.#connections.set(session.id, connection);
    if (this.#early === undefined) socket.resume();
    else {
      socket.pause();
      this.#early.push(socket);
    }
    return connection;
  }

  putBack(...taken: Parameters<ConnectionHost["putBack"]>): void {
    this.#putBack.add(...taken);
  }

  onEnded(connection: Connection): void {
    if (this.#flushDue.length < ENDED_AT_ONCE_MAX) {
      connection.finish();
      return;
    }
    connection.session.closing = true;
    if (this.#ended.length === 0) this.#steps.start(repeat(() => this.#finishNext(), ENDED_A_STEP));
    this.#ended.push(connection);
  }

  /** False when it was the last. */
  #finishNext(): boolean {
    this.#ended.shift()?.finish();
    return this.#ended.length > 0;
  }

  onClosed(connection: Connection): void {
    connection.session.subscriptions?.close();
    this.#connections.delete(connection.session.id);
    this.#stats.connections -= 1;
    this.#clientLimit.release();
    if (this.#connections.size === 0) this.#onAllClosed?.();
  }

  /**
   * A command of routing `local` of somebody who has no connection here, and the right to it. `args` have the command's arity.
   */
  answerWithout(client: Unconnected, spec: CommandSpec, args: Args): LocalReply {
    this.#lastClientId += 1;
    const session = new Session(this.#lastClientId, client.from, "", this.clock.monotonicMs());
    session.principal = client.principal;
    session.protocol = 3;
    session.isUnconnected = true;
    Object.assign(session.context, client.context);
    return this.#local.runAtOnce(withoutConnection(session), spec, args);
  }

  // --- For connections ---

  runLocal(connection: Connection, spec: CommandSpec, args: Args): LocalReply | InTurn | Forwarded {
    return this.#local.run(connection, spec, args);
  }

  onCommand(): void {
    this.#stats.commands += 1;
  }

  onDenied(connection: Connection, error: MinikeyError): void {
    if (!(error instanceof DeniedError)) return;
    const { principal, transaction } = connection.session;
    const context = transaction.isOpen ? "multi" : "toplevel";
    this.access.denials.addDenied(error, context, principal, this.#local.describe(connection));
  }

  onError(error: MinikeyError): void {
    this.#stats.countError(error);
  }

  onSlow(
    { session }: Connection,
    { isQuick }: CommandMeasure,
    tookUs: number,
    args: KeptArguments | undefined,
  ): void {
    this.#latency.add(isQuick ? "fast-command" : "command", tookUs / 1000);
    if (args === undefined) return;
    const { remoteAddress: client, name: clientName } = session;
    this.slowLog.add({ wallMs: this.clock.wallMs(), tookUs, args, client, clientName });
  }

  onSent(sizeBytes: number): void {
    this.#stats.outputBytes += sizeBytes;
  }

  onLookup(keys: number, found: number): void {
    this.#stats.keyspaceHits += found;
    this.#stats.keyspaceMisses += keys - found;
  }

  isOverloadedFor(connection: Connection): boolean {
    return this.#overload.holdsBack(connection.pendingCount);
  }

  flushLater(connection: Connection): void {
    if (this.#flushDue.length === 0) this.clock.atTurnEnd(() => this.#flushAll());
    this.#flushDue.push(connection);
  }

  #flushAll(): void {
    this.requests.endTurn();
    this.slowLog.endTurn();
    const due = this.#flushDue;
    this.#flushDue = this.#flushSpare;
    for (const connection of due) connection.flush();
    due.length = 0;
    this.#flushSpare = due;
    if (this.outputBudget.mayBeExceeded) this.#evict();
  }

  #evict(): void {
    const open = [...this.#connections.values()].filter(({ isClosed }) => !isClosed);
    for (const connection of this.outputBudget.beyond(open)) {
      this.#stats.evictedClients += 1;
      logEvicted(this, connection.session.remoteAddress, connection.outputBytes);
      connection.close();
    }
  }
}
