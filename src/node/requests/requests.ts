/** Carries reads and writes to the partitions, wherever they are led. */

import { keyArguments } from "../../commands/key-positions.js";
import type { Reply } from "../../commands/reply.js";
import type { Scripts } from "../../commands/script-runner.js";
import { Args, type CommandSpec, makeArgs } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import { allocUnsafeBytes, type Bytes, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import type { MinikeyError } from "../../core/errors.js";
import type { GroupId, LogIndex, NodeId } from "../../core/ids.js";
import { type Preloader } from "../../ports/preloader.js";
import type { Route } from "../cluster/router.js";
import { type BatchLevel, firstCommand } from "../partition/batch.js";
import { type NodeCommandSpec, PURGE } from "../partition/node-commands.js";
import { type AppliedBatch, type BatchPlaces, isCutShort } from "../partition/partition-machine.js";
import type { ContextOrder } from "../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../protocol/database.js";
import type { ReadGuarantee } from "../protocol/levels.js";
import { encodeReadFrame, encodeWriteFrame } from "../protocol/peer-frames.js";
import { answer } from "../protocol/pending.js";
import { refusalError, type Sending } from "../protocol/refusal.js";
import type { GroupReplica } from "../replication/group-replica.js";
import { BUDGETS, RUNS } from "../replication/log-versions.js";
import { sendBusyNotes } from "./busy-notes.js";
import { Deadlines } from "./deadlines.js";
import { EarlierCommands } from "./earlier-commands.js";
import { EndingKeys } from "./ending-keys.js";
import { Handover } from "./handover.js";
import type { Asked } from "./lanes/lane-command.js";
import type { LanesHost } from "./lanes/partition-lanes.js";
import { LeaderWatch } from "./leader-watch.js";
import { LongReplyFetcher } from "./long-replies/long-reply-fetcher.js";
import { OfferedResults } from "./long-replies/offered-results.js";
import { Lulls } from "./lulls.js";
import { OpenPartitions } from "./open-partitions.js";
import { PeerRequestServer } from "./peer-request-server.js";
import { AskedRequests } from "./reads/asked-requests.js";
import { LaggingReplicas } from "./reads/lagging-replicas.js";
import { LocalReads } from "./reads/local-reads.js";
import type { PartitionReader } from "./reads/partition-reader.js";
import type { ReaderHost } from "./reads/reader-host.js";
import { ReaderWakeups } from "./reads/reader-wakeups.js";
import { ReplyBudget } from "./reads/reply-budget.js";
import { SteppedReads } from "./reads/stepped-reads.js";
import { RequestFrames } from "./request-frames.js";
import type { RequestsHost } from "./requests-host.js";
import { Rounds } from "./rounds.js";
import type { TurnWork } from "./turn-work.js";
import { UnappliedCommits } from "./unapplied-commits.js";
import { AllReplicaAcks } from "./writes/all-replica-acks.js";
import type { BatchCompression } from "./writes/batch-compression.js";
import type { PartitionWriter } from "./writes/partition-writer.js";
import { PausedWrites } from "./writes/paused-writes.js";
import { Proposals } from "./writes/proposals.js";
import { type WriterHost } from "./writes/writer-host.js";

/** Left of the request's time when a leader gives up waiting for all replicas. */
const ALL_MARGIN_MS = 300;
/** Above what a full batch of ordinary commands spends. */
const BATCH_BUDGET_BYTES = 4 * 1024 * 1024;

export class Requests implements WriterHost<PartitionWriter>, ReaderHost<PartitionReader>, LanesHost {
  readonly requestTimeoutMs: number;
  readonly valueBytesMax: number;
  readonly scripts: Scripts | undefined;
  readonly preloader: Preloader | undefined;
  /** Lookups over partitions that have a replica here, if anybody asks for such. */
  localReads: LocalReads | undefined;
  readonly endingKeys = new EndingKeys();
  readonly unappliedCommits = new UnappliedCommits(this);
  readonly laggingReplicas = new LaggingReplicas(
    (group) => this.replica(group),
    (group) => this.#open.readers.get(group)?.onCaughtUp(),
  );
  /** Keys that were removed at this node's wish, as their time had come. */
  expiredKeys = 0;
  readonly compression: BatchCompression;
  readonly replyBudget: ReplyBudget;
  readonly steppedReads: SteppedReads;
  readonly longReplies: LongReplyFetcher;
  /** Of partitions from which others have taken over. */
  readonly handover: Handover;
  readonly paused: PausedWrites;
  readonly earlier: EarlierCommands;
  readonly lulls: Lulls;
  readonly deadlines: Deadlines;
  readonly leaders: LeaderWatch;
  readonly frames: RequestFrames;
  readonly #host: RequestsHost;
  readonly #open: OpenPartitions;
  readonly #writerOfSession = new Map<number, PartitionWriter>();
  readonly #answeredRevisions = new Map<GroupId, number>();
  readonly #asked: AskedRequests<PartitionReader>;
  readonly #allReplicaAcks: AllReplicaAcks;
  readonly #proposals: Proposals;
  readonly #served: PeerRequestServer;
  readonly #offered: OfferedResults;
  readonly #rounds: Rounds;
  readonly #wakeups: ReaderWakeups;

  constructor(host: RequestsHost) {
    this.#host = host;
    this.compression = host.compression;
    this.replyBudget = new ReplyBudget(host.clock);
    this.steppedReads = new SteppedReads(host, this.replyBudget);
    this.longReplies = new LongReplyFetcher(host);
    this.#offered = new OfferedResults(host);
    this.requestTimeoutMs = host.requestTimeoutMs;
    this.#asked = new AskedRequests(host.random);
    this.valueBytesMax = host.valueBytesMax;
    this.scripts = host.scripts;
    this.preloader = host.preloader;
    this.#open = new OpenPartitions(host, this);
    this.handover = new Handover(this.#open);
    this.deadlines = new Deadlines(host.clock, host.requestTimeoutMs);
    this.leaders = new LeaderWatch(host, this.deadlines, (group) => this.isServed(group));
    this.#rounds = new Rounds(host);
    this.#wakeups = new ReaderWakeups(host.clock);
    this.lulls = new Lulls(host);
    this.earlier = new EarlierCommands({
      clock: host.clock,
      requestTimeoutMs: host.requestTimeoutMs,
      readers: this.#open.readers,
      rounds: this.#rounds,
      endingKeys: this.endingKeys,
    });
    this.#proposals = new Proposals(host);
    this.#served = new PeerRequestServer({
      clock: host.clock,
      transport: host.transport,
      congestion: host.congestion,
      shortReadBytesMax: host.shortReadBytesMax,
      versions: host.versions,
      expander: host.expander,
      proposals: this.#proposals,
      writeSpecOf: host.writeSpecOf,
      specOf: (opcode) => host.specOf(opcode),
      canRead: (group) => host.replica(group) !== undefined && !host.isReplaced(group) && !this.isClosed,
      repliesTo: ({ group, session, sequence }) =>
        host.applyingReplica(group)?.machine.sessions.origin(session)?.replies.get(sequence),
      hasLastingLock: (group) => this.hasLastingLock(group),
      read: (group, spec, args, guarantee, sink) => this.read(group, spec, args, guarantee, sink, undefined),
    });
    this.frames = new RequestFrames({
      served: this.#served,
      readers: this.#open.readers,
      asked: this.#asked,
      writerOfSession: this.#writerOfSession,
      longReplies: this.longReplies,
      offered: this.#offered,
      lulls: this.lulls,
    });
    this.paused = new PausedWrites(this.#proposals, this.#served, this.#writerOfSession);
    this.#allReplicaAcks = new AllReplicaAcks(
      host.clock,
      host.requestTimeoutMs - ALL_MARGIN_MS,
      (group, batch) => this.#deliver(group, batch),
    );
  }

  // --- What commands ask for ---

  write(
    group: GroupId,
    opcode: number,
    args: Args,
    level: BatchLevel,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): void {
    const writer = this.#open.writerOf(group);
    if (writer === undefined) answer(sink, context, "write", this.refusalOf(group));
    else if (context?.order !== undefined && this.#hasLane(group, context.order))
      this.#addToLane(group, { opcode, args, level, sink, context }, context.order);
    else {
      this.#countInRound("write", context?.order);
      writer.submit(opcode, args, level, sink, context);
    }
  }

  /** A command of the node itself, which ignores locks. In order with others of its kind, not with `write`. */
  writeOwn(group: GroupId, command: NodeCommandSpec, args: Args, level: BatchLevel, sink: ReplySink): void {
    assert(command.ignoresLocks, "% may meet a lock", command.name);
    const writer = this.#open.ownWriterOf(group);
    if (writer === undefined) sink.onReply(this.#open.ownRefusalOf(group));
    else writer.submit(command.opcode, args, level, sink, undefined);
  }

  /** As `writeOwn` at level `all`, in no order with other writes. */
  writeBarrier(group: GroupId, command: NodeCommandSpec, args: Args, sink: ReplySink): void {
    const writer = this.#open.barrierWriterOf(group);
    if (writer === undefined) sink.onReply(this.#open.ownRefusalOf(group));
    else writer.submit(command.opcode, args, "all", sink, undefined);
  }

  read(
    group: GroupId,
    spec: CommandSpec,
    args: Args,
    asked: ReadGuarantee,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): void {
    const reader = this.#open.readerOf(group);
    // A stale read looks past locks, and is not to miss a transaction that was sent before it.
    const guarantee = asked === "stale" && this.#isEnding(spec, args) ? "linearizable" : asked;
    if (reader === undefined) answer(sink, context, "read", this.refusalOf(group));
    else if (context?.order !== undefined && (this.#hasLane(group, context.order) || !this.readsHere(group)))
      this.#addToLane(group, { opcode: spec.opcode, args, guarantee, sink, context }, context.order);
    else reader.submit(spec, args, guarantee, sink, context);
  }

  refusalOf(group: GroupId): MinikeyError {
    return this.#open.refusalOf(group);
  }

  hasPlacedReadOf(order: ContextOrder, group: GroupId): boolean {
    return order.hasOpenReads && this.#open.readers.get(group)?.hasPlacedReadOf(order) === true;
  }

  hasForwardedReads(group: GroupId): boolean {
    return this.#open.readers.get(group)?.hasForwarded === true;
  }

  lastForwardedRead(group: GroupId): number {
    return this.#open.readers.get(group)?.lastForwarded ?? 0;
  }

  #hasLane(group: GroupId, order: ContextOrder): boolean {
    return order.hasLanes && this.#open.lanes.get(group)?.has(order) === true;
  }

  #addToLane(group: GroupId, asked: Asked, order: ContextOrder): void {
    const access = asked.level === undefined ? "read" : "write";
    const lanes = this.#open.isMoving(group) ? undefined : this.#open.lanesOf(group);
    if (lanes === undefined) answer(asked.sink, asked.context, access, this.refusalOf(group));
    else if (lanes.add(asked, order)) this.#countInRound(access, order);
  }

  get mayLogReads(): boolean {
    return this.#host.versions.mayClientsUse(RUNS);
  }

  #isEnding({ keys }: CommandSpec, args: Args): boolean {
    return !this.endingKeys.isEmpty && keyArguments(keys, args).some((i) => this.endingKeys.has(args.key(i)));
  }

  /** One that is known to be: what this node's replica has applied, or without one, what the group has answered last. */
  committedRevision(group: GroupId): number | undefined {
    const machine = this.#host.replica(group)?.machine;
    if (machine === undefined) return this.#answeredRevisions.get(group);
    return machine.split.target === undefined ? machine.view.revision : undefined;
  }

  /** The group has answered a read as of that revision. */
  noteRevision(group: GroupId, revision: number): void {
    if (this.#open.readers.has(group)) this.#answeredRevisions.set(group, revision);
  }

  currentRoute(route: Route): Route {
    return this.#host.currentRoute(route);
  }

  isDropped(route: Route): boolean {
    return this.#host.isDropped(route);
  }

  /** Reads that have places among what the group applies. */
  placesIn(group: GroupId): (BatchPlaces & Pick<PartitionReader, "writes">) | undefined {
    return this.#open.readers.get(group);
  }

  /** A snapshot has replaced the state of the group's replica here. */
  onInstalled(group: GroupReplica): void {
    this.#open.readers.get(group.id)?.onInstalled(group);
  }

  /** What this node sends to the group is not applied here any more. */
  onReplicaRetired(group: GroupId): void {
    if (this.#open.writers.has(group) || this.#open.ownWriters.has(group))
      this.laggingReplicas.noteWrittenElsewhere(group);
    this.#open.readers.get(group)?.onReplicaRetired();
  }

  hasReplica(group: GroupId): boolean {
    return this.#host.applyingReplica(group) !== undefined;
  }

  applyingReplica(group: GroupId): GroupReplica | undefined {
    return this.#host.applyingReplica(group);
  }

  /** As the group's `RequestClock` says. */
  hasLastingLock(group: GroupId): boolean {
    return this.#open.readers.get(group)?.clock.hasLastingLock === true;
  }

  /** Whether reads of the group are carried out here, and so can have places. */
  readsHere(group: GroupId): boolean {
    const replica = this.#host.replica(group);
    return replica !== undefined && !replica.isInstalling && !replica.isRetiring;
  }

  /** Keyspaces may have been made, or dropped: then whoever waits for their groups is told. */
  onNewMap(): void {
    this.leaders.onNewMap();
    for (const group of this.#open.groups()) {
      if (!this.#host.exists(group)) this.#closeGroup(group);
    }
  }

  /** Partitions may have lost what they have answered: what is under way to them is given up. */
  startAnew(): void {
    const lost = refusalError("unreachable");
    this.#answeredRevisions.clear();
    for (const writer of this.#open.allWriters()) writer.startAnew(lost);
    // What was sent and has not been applied here may never be.
    for (const reader of this.#open.readers.values()) reader.onReplicaRetired();
  }

  #closeGroup(group: GroupId): void {
    if (!this.#open.isMoving(group)) {
      this.#allReplicaAcks.forget(group);
      this.leaders.forget(group);
    }
    this.laggingReplicas.forget(group);
    this.#answeredRevisions.delete(group);
    this.#open.close(group);
  }

  // --- The turn ---

  /** Commands on partitions not answered yet. */
  get pending(): number {
    let pending = this.#pendingOf(true);
    for (const writer of this.#open.ownWriters.values()) pending += writer.pending;
    return pending + this.steppedReads.pending + (this.localReads?.pending ?? 0);
  }

  readonly #pendingOf = (withReads: boolean): number => {
    let pending = 0;
    for (const writer of this.#open.writers.values()) pending += writer.pending;
    for (const lanes of this.#open.lanes.values()) pending += lanes.pending;
    if (withReads) for (const reader of this.#open.readers.values()) pending += reader.pending;
    return pending;
  };

  flush(): void {
    this.#rounds.flush(this.#pendingOf);
  }

  sweep(): void {
    this.leaders.look(this.#open.groups());
    this.#rounds.flushReaders();
    sendBusyNotes(this.#host);
    this.longReplies.sweep();
    this.#offered.fetcher.sweep();
    this.#served.longReplies.sweep();
    for (const writer of this.#open.allWriters()) writer.sweep();
    for (const reader of this.#open.readers.values()) reader.sweep();
    this.localReads?.sweep();
    this.laggingReplicas.sweep();
    this.unappliedCommits.sweep();
    this.#allReplicaAcks.sweep(this.#host.congestion.graceMs());
  }

  /** The group has a leader that it had not, or one can be reached again. */
  onLeaderFound(group: GroupId): void {
    this.#open.writers.get(group)?.onLeaderFound();
    this.#open.ownWriters.get(group)?.onLeaderFound();
    this.#open.barrierWriters.get(group)?.onLeaderFound();
    this.#open.readers.get(group)?.onLeaderFound();
  }

  /** A peer can be reached again: with it perhaps a leader, or the majority that one needs. */
  onPeerUp(peer: NodeId): void {
    for (const group of this.#open.groups()) {
      const leader = this.#host.leaderOf(group);
      if (leader === peer || leader === this.#host.self) this.onLeaderFound(group);
    }
  }

  /** The node stops: everything unanswered is answered, and everything asked from now on refused. */
  close(): void {
    this.#open.isClosed = true;
    for (const group of this.#open.groups()) this.#closeGroup(group);
    this.localReads?.close();
    this.steppedReads.close();
  }

  get isClosed(): boolean {
    return this.#open.isClosed;
  }

  /** True when nothing asked of this node is under way. */
  get isIdle(): boolean {
    if (this.pending > 0) return false;
    for (const writer of this.#open.allWriters()) if (!writer.isIdle) return false;
    return true;
  }

  // --- What a group reports ---

  onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void {
    this.#open.readers.get(group.id)?.onApplied(group);
    this.#open.writers.get(group.id)?.onApplied();
    this.#rounds.onApplied();
    this.unappliedCommits.onApplied(group);
    const hasReplies = batch.status === "applied" || isCutShort(batch.status);
    if (batch.level === "majority" || !hasReplies) {
      if (group.isLeader || this.#writerOfSession.has(batch.session)) this.#deliver(group.id, batch);
      return;
    }
    // Only the leader knows how far the others are.
    if (group.isLeader) this.#allReplicaAcks.add(group, batch, index);
  }

  /** Followers may have come further. */
  onProgress(group: GroupReplica): void {
    this.#allReplicaAcks.onProgress(group);
  }

  // --- For writers and readers ---

  monotonicMs(): number {
    return this.#host.clock.monotonicMs();
  }

  wallMs(): number {
    return this.#host.clock.wallMs();
  }

  nowMs(): number {
    return this.#host.time.nowMs();
  }

  replica(group: GroupId): GroupReplica | undefined {
    return this.#host.replica(group);
  }

  get batchBudgetBytes(): number | undefined {
    const { versions, batchBudgetBytes = BATCH_BUDGET_BYTES } = this.#host;
    return versions.haveAllConfirmed(BUDGETS) ? batchBudgetBytes : undefined;
  }

  newSession(): number {
    return 1 + this.#host.random.below(2 ** 48 - 1);
  }

  sessionOpened(session: number, writer: PartitionWriter): void {
    this.#writerOfSession.set(session, writer);
  }

  sessionClosed(session: number): void {
    this.#writerOfSession.delete(session);
  }

  isLost(group: GroupId): boolean {
    return this.leaders.isLost(group);
  }

  isElecting(group: GroupId): boolean {
    return this.leaders.isElecting(group);
  }

  hearsMajority(group: GroupId): boolean {
    return this.leaders.hearsMajority(group);
  }

  isCongested(group: GroupId): boolean {
    return this.leaders.isCongested(group);
  }

  isAnyStarting({ id }: Route["keyspace"]): boolean {
    return !this.isClosed && this.leaders.isAnyStarting(id);
  }

  sendBatch(group: GroupId, batch: Bytes): Sending {
    if (this.#host.replica(group)?.isLeader === true) {
      const status = this.#proposals.propose(group, batch);
      if (status === "proposed") return "sent";
      return status === "overloaded" ? status : "unreachable";
    }
    const leader = this.#host.leaderOf(group);
    return leader === undefined ? "unreachable" : this.#send(leader, encodeWriteFrame(group, batch));
  }

  sendReads(group: GroupId, request: number, guarantee: ReadGuarantee, commands: Bytes): Sending {
    const { transport } = this.#host;
    const leader = this.#host.leaderOf(group);
    const holders = guarantee === "stale" ? this.#host.holdersOf(group) : [];
    const target = [leader, ...holders].find((node) => node !== undefined && transport.isUp(node));
    if (target === undefined) return "unreachable";
    return this.#send(target, encodeReadFrame(group, request, guarantee, commands));
  }

  #send(to: NodeId, frame: readonly Uint8Array[]): Sending {
    const { transport } = this.#host;
    if (transport.send(to, frame)) return "sent";
    return transport.isUp(to) ? "overloaded" : "unreachable";
  }

  newRequest(reader: PartitionReader): number {
    return this.#asked.add(reader);
  }

  /** Has a key removed whose time has come; the reply is 1 when it was there. */
  purgeKey(group: GroupId, key: Key, done: (reply: Reply) => void): void {
    const onReply = (reply: Reply): void => {
      if (reply === 1) this.expiredKeys += 1;
      done(reply);
    };
    this.writeOwn(group, PURGE, makeArgs([PURGE.name, key], allocUnsafeBytes), "majority", { onReply });
  }

  wakeWriter(writer: PartitionWriter): void {
    this.#rounds.wakeWriter(writer, this.#open.ownWriters.get(writer.group) === writer);
  }

  isHeld(group: GroupId, batch: Bytes): boolean {
    const transactions = this.#host.replica(group)?.machine.transactions;
    if (transactions === undefined || transactions.isIdle) return false;
    const args = new Args(EMPTY_BYTES);
    const opcode = firstCommand(batch, args);
    const spec = opcode === undefined ? undefined : this.#host.writeSpecOf(opcode);
    return spec !== undefined && transactions.blocks(spec, args);
  }

  /** Whether a transaction holds or guards one of the keys, as far as the replica here knows. */
  isHeldHere(group: GroupId, keys: readonly { readonly key: Key }[]): boolean {
    const transactions = this.#host.replica(group)?.machine.transactions;
    if (transactions === undefined || transactions.isIdle) return false;
    return keys.some(({ key }) => transactions.refusesWrites(key));
  }

  /** Commands wait for others of their connection. */
  hurry(): void {
    this.#rounds.hurry();
  }

  /** As `Rounds` has it. */
  yieldToAnswers(): void {
    this.#rounds.yieldToAnswers();
  }

  onRead(reader: PartitionReader, context: RequestContext | undefined): void {
    if (context?.order?.isBusy === true) this.#countInRound("read", context.order);
    this.#rounds.wakeReader(reader);
  }

  #countInRound(access: "read" | "write", order: ContextOrder | undefined): void {
    this.#rounds.count(access);
    if (order?.hasWaiting === true) this.#rounds.hurry();
  }

  wakeReader(reader: TurnWork): void {
    this.#rounds.wakeReader(reader);
  }

  wakeWriterAfter(writer: PartitionWriter, delayMs: number): void {
    this.#host.clock.after(delayMs, () => {
      this.#rounds.flushReaders();
      writer.flush();
    });
  }

  wakeReaderAfter(reader: PartitionReader, delayMs: number): void {
    this.#wakeups.add(reader, delayMs);
  }

  /** Whether the group has a leader that can be reached, as far as this node knows. */
  isServed(group: GroupId): boolean {
    const replica = this.#host.replica(group);
    if (replica?.isLeader === true) return this.#proposals.reachesMajority(replica);
    const leader = this.#host.leaderOf(group);
    return leader !== undefined && this.#host.transport.isUp(leader);
  }

  #deliver(group: GroupId, batch: AppliedBatch): void {
    const writer = this.#writerOfSession.get(batch.session);
    if (writer !== undefined) {
      writer.onResult(batch);
      return;
    }
    this.#served.onApplied(group, batch);
  }
}
