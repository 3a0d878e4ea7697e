/**
 * How the commands of eventual keyspaces are carried out (docs/adr/0014): on a replica of this node where there is one
 * that may answer, else on another's; at the levels chosen; each key by itself, so that nothing is promised of several
 * at one moment. This file sends each command its way: partition-commands.ts, record-reads.ts or wide-commands.ts.
 *
 * Each command is answered exactly once: by a replica, by whatever waits for others (`forwarded.ts`, `level-write.ts`,
 * `level-read.ts`), or when the node ends. One key at level `one` on this node's replica is what nearly every command
 * is about: it makes no promise, and no object beside the one that its answer is told to.
 */

import type { ScanCursors } from "../../../commands/listing/scan-cursor.js";
import { namedKeys } from "../../../commands/plan.js";
import { runCommand } from "../../../commands/run.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import type { Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { ONCE } from "../../partition/node-commands.js";
import type { CommandKind, ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { type EventualLevel, isUnserved, noLevelForScans, noSuchLevel } from "../../protocol/levels.js";
import { answer, releasing } from "../../protocol/pending.js";
import { partitionFor } from "../../requests/dispatch/admission.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import { type Done, gatherAll } from "../../requests/gather.js";
import { groupOfKey } from "../../requests/reads/local-reads.js";
import type { CommandReplica, EventualHost } from "../parts.js";
import { type CommandParts, isAtOne, levelsOf, OpenCommands } from "./command-parts.js";
import { ForwardedWrites } from "./forwarded-writes.js";
import {
  askByPartition,
  goesKeyByKey,
  hasPlaces,
  mayGoInParts,
  startInPlaces,
  valueBytesHere,
} from "./key-by-key.js";
import { RepairCounts } from "./level-read.js";
import { PartitionCommands } from "./partition-commands.js";
import { PartitionRun } from "./partition-run.js";
import { PartitionTurns } from "./partition-turns.js";
import { PeerRequests } from "./peer-requests.js";
import { ReadWindows } from "./read-windows.js";
import { RecordReads } from "./record-reads.js";
import { RetryQueue } from "./retry-queue.js";
import { rewrittenBytes } from "./rewritten-bytes.js";
import { ServedRequests } from "./served.js";
import { isSliced } from "./sliced-write.js";
import { WideCommands } from "./wide-commands.js";

export class EventualCoordinator {
  /** Found and put right by reads. */
  readonly repairs = new RepairCounts();
  readonly #host: EventualHost;
  readonly #parts: CommandParts;
  readonly #open = new OpenCommands();
  readonly #requests: PeerRequests;
  readonly #retryQueue: RetryQueue;
  readonly #forwarded: ForwardedWrites;
  readonly #partitions: PartitionCommands;
  readonly #records: RecordReads;
  readonly #wide: WideCommands;
  readonly #served: ServedRequests;
  readonly #windows = new ReadWindows();

  constructor(host: EventualHost, cursors: ScanCursors) {
    this.#host = host;
    this.#requests = new PeerRequests(host);
    this.#retryQueue = new RetryQueue(host);
    this.#forwarded = new ForwardedWrites(host);
    const parts: CommandParts = {
      host,
      open: this.#open,
      requests: this.#requests,
      retryQueue: this.#retryQueue,
      forwarded: this.#forwarded,
      repairs: this.repairs,
    };
    this.#parts = parts;
    this.#partitions = new PartitionCommands(parts);
    this.#records = new RecordReads(parts);
    this.#wide = new WideCommands(parts, this.#partitions, this.#records, cursors);
    this.#served = new ServedRequests(host, this.#requests, this.#partitions);
  }

  /** Commands not answered yet. */
  get pending(): number {
    return this.#open.count;
  }

  /** Why the command is refused before anything is asked of anybody. */
  refusalOf(spec: CommandSpec, route: Route): MinikeyError | undefined {
    const { read } = levelsOf(route);
    if (spec.access !== "read") return undefined;
    if (read === "linearizable") return noSuchLevel(route.keyspace.name);
    const isAboutKeys = spec.keys.first !== 0 || spec.routing === "query";
    return isAboutKeys || read === "one" ? undefined : noLevelForScans(spec.name, read);
  }

  /**
   * Whether the command is carried out on this node's replica as soon as it comes. Then it need not wait for others of
   * its context on the same partition, nor they for it.
   */
  isDirect(spec: CommandSpec, group: GroupId, route: Route): boolean {
    if (!isAtOne({ spec, route }) || spec.opcode === ONCE.opcode) return false;
    return this.#host.replica(group)?.isComplete === true && !this.#retryQueue.isWaiting(group);
  }

  /** As `isDirect`, for a command whose keys lie in several partitions. */
  isDirectInAll(spec: CommandSpec, args: Args, route: Route): boolean {
    return hasPlaces(this.#host, { spec, args, route }, (group) => this.isDirect(spec, group, route));
  }

  readonly isSliced = isSliced;

  /** Whether a write to the partition would overtake some that were passed on. */
  hasWritesLeft(group: GroupId, route: Route): boolean {
    return this.#forwarded.hasLeftFor(group, levelsOf(route).write);
  }

  /** Whether some command waits for replicas: a write that needs fewer would not. */
  hasRetries(): boolean {
    return !this.#retryQueue.isEmpty;
  }

  /** Carries out a command that is not refused. */
  start(command: PlacedCommand): void {
    const { spec, args, partition, kind, route, context, sink: told } = command;
    const sink = kind === "wide-read" && context.order ? this.#windows.enter(context.order, told) : told;
    if (partition === -1) {
      if ((kind === "read" || kind === "write") && goesKeyByKey(spec))
        startInPlaces(command, (part) => this.start(part));
      else if (told.isAbandoned === true) answer(sink, context, kind, null);
      else this.#startWide(command, sink);
      return;
    }
    const group = groupIn(route.keyspace, partition);
    const { read, write } = levelsOf(route);
    if (spec.access === "read") {
      const replica = read === "one" ? this.#host.replica(group) : undefined;
      if (replica?.isComplete === true && kind === "read" && this.#retryQueue.isWaiting(group)) {
        // Its turn came late: a write of the context may be among those that wait.
        this.#readAfterWaiting(spec, copyArgs(args), group, context, holdingWrites(context, sink));
        return;
      }
      const isBehindWrite = (context.order?.lastWrite(group) ?? 0) > (replica?.merged ?? 0);
      if (replica?.isComplete === true && isBehindWrite) {
        this.#readWritten(replica, spec, args, group, kind, context, sink);
      } else if (replica?.isComplete === true) {
        answer(sink, context, kind, runCommand(spec, replica.viewAt(this.#host.nowMs()), args));
      } else this.#readElsewhere(command, group, sink);
      return;
    }
    context.order?.noteRewritten(rewrittenBytes(this.#host, command, group));
    if (spec.opcode === ONCE.opcode)
      this.#partitions.writeOnce(args, group, write, keeping(args, kind, context, sink));
    else this.#startWrite(spec, args, group, write, kind, context, sink);
  }

  /** As `Runner` has it (requests/dispatch/waiting-run.ts). */
  mayGoInParts(command: PlacedCommand): boolean {
    return mayGoInParts(this.#host, command);
  }

  /** As `Runner` has it. */
  gatheredBytes({ spec, args, route }: PlacedCommand): number {
    return spec.routing === "gather" ? valueBytesHere(this.#host, namedKeys(spec, args), route) : 0;
  }

  /** As `Runner` has it. */
  startRun(commands: readonly PlacedCommand[], order: ContextOrder, onEnd: () => void): void {
    const shares = new Map<GroupId, PlacedCommand[]>();
    const add = (command: PlacedCommand, group: GroupId): void => {
      const share = shares.get(group);
      if (share === undefined) shares.set(group, [command]);
      else share.push(command);
    };
    for (const command of commands) {
      const route = this.#host.currentRoute(command.route);
      if (command.spec.keys.last === 1) add(command, groupOfKey(command.args.key(1), route));
      else {
        const addPart = (args: Args, group: GroupId, onReply: Done) =>
          add({ ...command, args, sink: { onReply } }, group);
        askByPartition({ ...command, route }, addPart, (reply) => command.sink.onReply(reply));
      }
    }
    const finish = gatherAll(shares.size, onEnd);
    const turns = {
      host: this.#host,
      start: this.#startInTurn,
      window: this.#windows.windowOf(order),
      partitions: shares.size,
    };
    for (const [i, [group, share]] of [...shares].entries()) {
      const onShareEnd = () => finish(i, null);
      if (share.every(isAtOne))
        new PartitionRun(this.#parts, this.#partitions, group, share, onShareEnd).goOn();
      else new PartitionTurns(turns, group, share, onShareEnd).goOn();
    }
  }

  /** By the map of now, and outside the order of its context: its run counts there. */
  readonly #startInTurn = ({ spec, args, route: asked, context }: PlacedCommand, sink: ReplySink): void => {
    const route = this.#host.currentRoute(asked);
    const { keyspace, readLevel, writeLevel } = context;
    this.start({
      spec,
      args,
      route,
      partition: partitionFor(spec, args, route),
      kind: spec.access === "read" ? "wide-read" : "wide-write",
      context: { keyspace, readLevel, writeLevel },
      sink,
    });
  };

  /** They may have to wait again, and the replica may be another by then. */
  #readAfterWaiting(
    spec: CommandSpec,
    args: Args,
    group: GroupId,
    context: RequestContext,
    sink: ReplySink,
  ): void {
    if (this.#retryQueue.follow(group, () => this.#readAfterWaiting(spec, args, group, context, sink)))
      return;
    const replica = this.#host.successorsOf(group).length > 0 ? undefined : this.#host.replica(group);
    if (replica?.isComplete === true) this.#readWritten(replica, spec, args, group, "read", context, sink);
    else this.#partitions.runAnew(spec, args, group, "one", (reply) => answer(sink, context, "read", reply));
  }

  #readWritten(
    replica: CommandReplica,
    spec: CommandSpec,
    args: Args,
    group: GroupId,
    kind: CommandKind,
    context: RequestContext,
    sink: ReplySink,
  ): void {
    let keptBytes = 0;
    keptBytes = replica.readWritten(spec, args, (reply) => {
      context.order?.letGo(keptBytes);
      answer(sink, context, kind, reply);
    });
    // So that a connection that asks for many large values pauses.
    context.order?.keep(keptBytes);
    // It may have shown what others wrote since: the next read shows no less.
    context.order?.noteWrite(group, replica.given);
  }

  #startWrite(
    spec: CommandSpec,
    args: Args,
    group: GroupId,
    level: EventualLevel,
    kind: CommandKind,
    context: RequestContext,
    sink: ReplySink,
  ): void {
    const replica = level === "one" ? this.#partitions.takerOf(group) : undefined;
    if (replica === undefined || this.#open.isFull) {
      // It gets no place now, and so no number that a later read could go by: that has to wait for its answer.
      const kindNow = kind === "write" ? "wide-write" : kind;
      if (kindNow !== kind) context.order?.change(kind, kindNow);
      this.#partitions.write(spec, args, group, level, keeping(args, kindNow, context, sink));
      return;
    }
    this.#open.count += 1;
    let keptBytes = 0;
    keptBytes = replica.write(spec, args, (reply) => {
      this.#open.count -= 1;
      context.order?.letGo(keptBytes);
      answer(sink, context, kind, reply);
    });
    context.order?.keep(keptBytes);
    context.order?.noteWrite(group, replica.given);
  }

  /** Of several replicas, or of none here. */
  #readElsewhere({ spec, args, kind, route, context }: PlacedCommand, group: GroupId, sink: ReplySink): void {
    const asker = kind === "read" ? holdingWrites(context, sink) : sink;
    const done: Done = (reply) => answer(asker, context, kind, reply);
    if (levelsOf(route).read === "one") this.#partitions.forward(spec, args, group, "one", done);
    else this.#records.readAtLevel(spec, copyArgs(args), route, done, sink.onFetched);
  }

  #startWide({ spec, args, kind, route, context }: PlacedCommand, sink: ReplySink): void {
    if (spec.routing === "query") {
      this.#records.query(spec, args, route, (reply) => answer(sink, context, kind, reply), sink.onFetched);
      return;
    }
    const kept = copyArgs(args);
    const done = keeping(kept, kind, context, sink);
    if (kind === "alone" && isSliced(spec, kept)) this.#wide.startInSlices(spec, kept, route, done);
    else this.#wide.start(spec, kept, route, done, sink.onFetched);
  }

  /** From time to time. */
  sweep(): void {
    this.#retryQueue.followMap();
    this.#requests.sweep();
  }

  /** What another node asks or answers. Throws `MinikeyError` for what it cannot mean. */
  onFrame(from: NodeId, group: GroupId, body: Bytes): void {
    this.#served.onFrame(from, group, body);
  }

  onPeerUp(node: NodeId): void {
    this.#retryQueue.onTurned(node);
  }

  onPeerDown(node: NodeId): void {
    this.#retryQueue.onTurned(node);
    this.#requests.onDown(node);
  }

  /** The node stops: what waits for others is answered, and nothing is asked of them any more. */
  close(): void {
    this.#retryQueue.close();
    this.#requests.close();
  }
}

/** For a read that was to have its place on the replica here, and may be asked of another: it could show later writes there. */
const holdingWrites = ({ order }: RequestContext, sink: ReplySink): ReplySink =>
  order === undefined ? sink : releasing(sink, order.holdWrites());

/** What answers a command whose arguments are kept until then: its connection pauses when that is much. */
function keeping({ bytesUsed }: Args, kind: CommandKind, context: RequestContext, sink: ReplySink): Done {
  context.order?.keep(bytesUsed);
  return (reply) => {
    context.order?.letGo(bytesUsed);
    if (isUnserved(reply)) context.order?.stopCountingRewrites();
    answer(sink, context, kind, reply);
  };
}
