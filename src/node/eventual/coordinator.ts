/**
 * How the commands of eventual keyspaces are carried out (docs/adr/0014): on a replica of this node where there is one
 * that may answer, else on another's; at the levels chosen; each key by itself, so that nothing is promised of several
 * at one moment.
 *
 * Each command is answered exactly once: by a replica, by whatever waits for others (`forwarded.ts`, `level-write.ts`,
 * `level-read.ts`), or when the node ends. One key at level `one` on this node's replica is what nearly every command
 * is about: it makes no promise, and no object beside the one that its answer is told to.
 */

import { type FanOut, fanOut } from "../../commands/listing/fan-out.js";
import type { ScanCursors } from "../../commands/listing/scan-cursor.js";
import { commonPartition, keyIndexes, planQuery } from "../../commands/plan.js";
import type { Reply } from "../../commands/reply.js";
import { runCommand } from "../../commands/run.js";
import { COMMANDS } from "../../commands/table.js";
import { type Args, type CommandSpec, copyArgs, type QueryPlan } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import { groupIn, type Route } from "../cluster/router.js";
import { innerArgs, ONCE } from "../partition/node-commands.js";
import { retainReply } from "../partition/retain-reply.js";
import type { CommandKind } from "../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../protocol/database.js";
import { type EventualLevel, type EventualLevels, noLevelForScans, noSuchLevel } from "../protocol/levels.js";
import { answer } from "../protocol/pending.js";
import { asReply, nodeStopping } from "../protocol/refusal.js";
import { checkKeysInside } from "../requests/dispatch/admission.js";
import type { PlacedCommand } from "../requests/dispatch/placed-command.js";
import { type Done, gatherAll, sumOf } from "../requests/gather.js";
import { MOVED } from "../requests/moved-commands.js";
import { type EntryHere, groupOfKey, lookThrough, NOT_HERE } from "../requests/reads/local-reads.js";
import { LocalRead, ReadTurn } from "../requests/reads/read-turn.js";
import { runFanOut } from "./fan-out-runner.js";
import { ForwardedCommand } from "./forwarded.js";
import { ForwardedWrites } from "./forwarded-writes.js";
import { encodeRun, readKind, readRun } from "./frames.js";
import { askByPartition, goesKeyByKey, hasPlaces, startInPlaces } from "./key-by-key.js";
import { KeysView } from "./key-views.js";
import { LevelRead, type LevelReading, type Records, RepairCounts } from "./level-read.js";
import { LevelWrite } from "./level-write.js";
import { OnceMemory } from "./once-memory.js";
import type { CommandReplica, EventualHost } from "./parts.js";
import { PeerRequests } from "./peer-requests.js";
import { ReadWindows } from "./read-windows.js";
import { RetryQueue } from "./retry-queue.js";
import { ServedRequests } from "./served.js";
import { ValuesRead } from "./values-read.js";
import { entryOf } from "./view.js";

/** Commands waiting for disks or other nodes at most. */
const OPEN_MAX = 65_536;
/** Left of a request's time when it is given up, so that its client hears of it. */
const MARGIN_MS = 300;

export class EventualCoordinator {
  /** Found and put right by reads. */
  readonly repairs = new RepairCounts();
  readonly #host: EventualHost;
  readonly #cursors: ScanCursors;
  readonly #requests: PeerRequests;
  readonly #retryQueue: RetryQueue;
  readonly #served: ServedRequests;
  readonly #forwarded: ForwardedWrites;
  readonly #once = new OnceMemory();
  readonly #windows = new ReadWindows();
  /** Commands not answered yet, those of other nodes included. */
  #open = 0;

  constructor(host: EventualHost, cursors: ScanCursors) {
    this.#host = host;
    this.#cursors = cursors;
    this.#requests = new PeerRequests(host);
    this.#retryQueue = new RetryQueue(host);
    this.#forwarded = new ForwardedWrites(host);
    this.#served = new ServedRequests(host, this.#requests, (group, spec, args, level, deadlineMs, done) =>
      this.#writeHere(group, spec, args, level, deadlineMs, done),
    );
  }

  /** Commands not answered yet. */
  get pending(): number {
    return this.#open;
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
    const { read, write } = levelsOf(route);
    if ((spec.access === "read" ? read : write) !== "one" || spec.opcode === ONCE.opcode) return false;
    return this.#host.replica(group)?.isComplete === true && !this.#retryQueue.isWaiting(group);
  }

  /** As `isDirect`, for a command whose keys lie in several partitions. */
  isDirectInAll(spec: CommandSpec, args: Args, route: Route): boolean {
    return hasPlaces(this.#host, { spec, args, route }, (group) => this.isDirect(spec, group, route));
  }

  /** Whether a write to the partition would overtake some that were passed on. */
  hasWritesLeft(group: GroupId): boolean {
    return this.#forwarded.hasLeftFor(group);
  }

  /** Carries out a command that is not refused. */
  start(command: PlacedCommand): void {
    const { spec, args, partition, kind, route, context, sink: told } = command;
    const sink = kind === "wide-read" && context.order ? this.#windows.enter(context.order, told) : told;
    if (partition === -1) {
      if ((kind === "read" || kind === "write") && goesKeyByKey(spec)) this.#startInPlaces(command);
      else this.#startWide(spec, args, kind, route, context, sink);
      return;
    }
    const group = groupIn(route.keyspace, partition);
    const { read, write } = levelsOf(route);
    if (spec.access === "read") {
      const replica = read === "one" ? this.#host.replica(group) : undefined;
      if (replica?.isComplete === true && kind === "read" && this.#retryQueue.isWaiting(group)) {
        // Its turn came late: a write of the context may be among those that wait.
        this.#readAfterWaiting(spec, copyArgs(args), group, context, sink);
        return;
      }
      const isBehindWrite = (context.order?.lastWrite(group) ?? 0) > (replica?.merged ?? 0);
      if (replica?.isComplete === true && isBehindWrite) {
        this.#readWritten(replica, spec, args, group, kind, context, sink);
      } else if (replica?.isComplete === true) {
        answer(sink, context, kind, runCommand(spec, replica.viewAt(this.#host.nowMs()), args));
      } else {
        this.#readElsewhere(spec, args, group, route, (reply) => answer(sink, context, kind, reply));
      }
    } else if (spec.opcode === ONCE.opcode) {
      this.#writeOnce(args, group, write, keeping(args, kind, context, sink));
    } else {
      this.#startWrite(spec, args, group, write, kind, context, sink);
    }
  }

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
    else this.#runAnew(spec, args, group, "one", (reply) => answer(sink, context, "read", reply));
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
    const replica = level === "one" ? this.#host.replica(group) : undefined;
    const isHere = replica?.isComplete === true && !this.#retryQueue.isWaiting(group);
    if (!isHere || this.#open >= OPEN_MAX) {
      this.#write(spec, args, group, level, keeping(args, kind, context, sink));
      return;
    }
    this.#open += 1;
    let keptBytes = 0;
    keptBytes = replica.write(spec, args, (reply) => {
      this.#open -= 1;
      context.order?.letGo(keptBytes);
      answer(sink, context, kind, reply);
    });
    context.order?.keep(keptBytes);
    context.order?.noteWrite(group, replica.given);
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

  // --- One partition ---

  /** The command is about one partition; `done` is told its answer, once. */
  #ask(spec: CommandSpec, args: Args, group: GroupId, route: Route, done: Done): void {
    if (spec.access === "write") {
      this.#write(spec, args, group, levelsOf(route).write, done);
      return;
    }
    const replica = this.#host.replica(group);
    if (replica?.isComplete === true) done(runCommand(spec, replica.viewAt(this.#host.nowMs()), args));
    else this.#forward(spec, args, group, "one", done);
  }

  #write(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    if (this.#host.replica(group)?.isComplete === true) {
      this.#writeHere(group, spec, args, level, this.#deadlineMs(), done);
    } else {
      this.#forward(spec, args, group, level, done);
    }
  }

  #writeHere(
    group: GroupId,
    spec: CommandSpec,
    args: Args,
    level: EventualLevel,
    deadlineMs: number,
    done: Done,
  ): void {
    if (this.#open >= OPEN_MAX) {
      done(tooManyWait());
      return;
    }
    this.#open += 1;
    const replica = this.#host.replica(group);
    if (level === "one" && replica?.isComplete === true && !this.#retryQueue.isWaiting(group)) {
      replica.write(spec, args, (reply) => {
        this.#open -= 1;
        done(reply);
      });
      return;
    }
    const onDone: Done = (reply) => {
      this.#open -= 1;
      done(reply);
    };
    const parts = {
      host: this.#host,
      retryQueue: this.#retryQueue,
      runAnew: (one: CommandSpec, kept: Args) => this.#runAnew(one, kept, group, level, onDone),
    };
    new LevelWrite(parts, group, level, deadlineMs, onDone).start(spec, args);
  }

  /** `ONCE session number command …` */
  #writeOnce(args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    const first = this.#once.begin(group, args.key(1), args.key(2), done, () =>
      this.#host.predecessorsOf(group),
    );
    if (first === undefined) return;
    const inner = innerArgs(args);
    const spec = COMMANDS.lookup(inner.bytes, inner.start(0), inner.end(0));
    assert(spec !== undefined, "what is inside ONCE was checked");
    this.#write(spec, inner, group, level, first);
  }

  #forward(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    if (this.#open >= OPEN_MAX) {
      done(tooManyWait());
      return;
    }
    this.#open += 1;
    const line = this.#forwarded.lineOf(group, level);
    const parts = { host: this.#host, requests: this.#requests, retryQueue: this.#retryQueue, line };
    const deadlineMs = this.#deadlineMs();
    const onDone: Done = (reply) => {
      this.#open -= 1;
      done(reply);
    };
    const command = new ForwardedCommand(parts, {
      group,
      isWrite: spec.access === "write",
      level,
      run: encodeRun(level, spec.opcode, args),
      deadlineMs,
      done: onDone,
      runHere: (run) => {
        const { args: kept } = readRun(readKind(run).reader);
        if (spec.access === "write") this.#writeHere(group, spec, kept, level, deadlineMs, onDone);
        else onDone(this.#readHere(group, spec, kept));
      },
      runAnew: (run) => this.#runAnew(spec, readRun(readKind(run).reader).args, group, level, onDone),
    });
    // Writes in the order in which they came: some wait for a replica.
    const isBehind = spec.access === "write" && this.#retryQueue.follow(group, () => command.start());
    if (!isBehind) command.start();
  }

  /** Others have taken over from the partition, which has not carried the command out. `args` stay as they are. */
  #runAnew(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    const usual = this.#host.routeOf(group);
    if (usual === undefined || spec.keys.first === 0) {
      done(MOVED);
      return;
    }
    const route: Route = { ...usual, eventual: { read: "one", write: level } };
    try {
      checkKeysInside(spec, args, route.partitionOf);
    } catch (error) {
      done(asReply(error));
      return;
    }
    const partition = commonPartition(spec, args, route.partitionOf);
    if (partition === -1) this.#split(spec, args, route, done);
    else this.#ask(spec, args, groupIn(route.keyspace, partition), route, done);
  }

  #readHere(group: GroupId, spec: CommandSpec, args: Args): Reply {
    const replica = this.#host.replica(group);
    assert(replica?.isComplete === true, "group % has a replica here", group);
    return runCommand(spec, replica.viewAt(this.#host.nowMs()), args);
  }

  #deadlineMs(): number {
    return this.#host.clock.monotonicMs() + Math.max(this.#host.requestTimeoutMs - MARGIN_MS, 0);
  }

  // --- Reads of several replicas, or of none here ---

  #readElsewhere(spec: CommandSpec, args: Args, group: GroupId, route: Route, done: Done): void {
    if (levelsOf(route).read === "one") this.#forward(spec, args, group, "one", done);
    else this.#readAtLevel(spec, copyArgs(args), route, done);
  }

  /** `args` stay as they are until `done` is called. */
  #readAtLevel(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const keys = new Set(keyIndexes(spec, args).map((i) => args.key(i)));
    this.#readRecords([...keys], route, (records) => {
      if (records instanceof MinikeyError) done(records);
      else done(runCommand(spec, this.#viewOf(records), args));
    });
  }

  #readRecords(keys: readonly Key[], route: Route, done: LevelReading["done"]): void {
    const { read } = levelsOf(route);
    assert(read !== "linearizable", "there are no such reads here");
    if (this.#open >= OPEN_MAX) {
      done(tooManyWait());
      return;
    }
    this.#open += 1;
    const parts = {
      host: this.#host,
      requests: this.#requests,
      retryQueue: this.#retryQueue,
      repairs: this.repairs,
      forwarded: this.#forwarded,
    };
    new LevelRead(parts, {
      keys,
      route,
      level: read,
      deadlineMs: this.#deadlineMs(),
      done: (records) => {
        this.#open -= 1;
        done(records);
      },
    }).start();
  }

  #viewOf(records: Records): KeysView {
    const nowMs = this.#host.nowMs();
    return new KeysView(nowMs, (key) => {
      const record = records.get(key);
      return record && entryOf(record, nowMs);
    });
  }

  /** What this node's replicas have of a key. */
  #entryHere(key: Key, route: Route, nowMs: number): EntryHere {
    const replica = this.#host.replica(groupOfKey(key, route));
    return replica?.isComplete === true ? replica.viewAt(nowMs).get(key) : NOT_HERE;
  }

  // --- Several partitions ---

  #startInPlaces(command: PlacedCommand): void {
    startInPlaces(command, (part) => this.start(part));
  }

  #startWide(
    spec: CommandSpec,
    args: Args,
    kind: CommandKind,
    route: Route,
    context: RequestContext,
    sink: ReplySink,
  ): void {
    if (spec.routing === "query") {
      this.#query(spec, args, route, (reply) => answer(sink, context, kind, reply));
      return;
    }
    const kept = copyArgs(args);
    const done = keeping(kept, kind, context, sink);
    switch (spec.routing) {
      case "sum":
      case "gather":
      case "transaction":
        if (spec.access === "read" && levelsOf(route).read !== "one")
          this.#readAtLevel(spec, kept, route, done);
        else if (spec.access === "read") this.#readValues(spec, kept, route, done);
        else this.#split(spec, kept, route, done);
        break;
      case "all-sum":
        this.#sumOfAll(spec, kept, route, done);
        break;
      case "all":
        this.#drive(spec, kept, route, done);
        break;
      case "single":
      case "local":
        assert(false, "% is not about several partitions", spec.name);
    }
  }

  #readValues(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    this.#open += 1;
    const finish: Done = (reply) => {
      this.#open -= 1;
      done(reply);
    };
    const host = {
      clock: this.#host.clock,
      nowMs: () => this.#host.nowMs(),
      // The node may be about to close its replicas.
      replica: (group: GroupId) => (this.#retryQueue.isClosed ? undefined : this.#host.replica(group)),
    };
    new ValuesRead(host, spec, args, route).run(finish, () => {
      if (this.#retryQueue.isClosed) finish(nodeStopping());
      else this.#split(spec, args, route, finish);
    });
  }

  #split(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const ask = (part: Args, group: GroupId, onReply: Done) => this.#ask(spec, part, group, route, onReply);
    askByPartition({ spec, args, route }, ask, done);
  }

  #sumOfAll(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#host.currentRoute(asked);
    const { partitions } = route.keyspace;
    const finish = gatherAll(partitions, (replies) => {
      if (replies.includes(MOVED)) this.#sumOfAll(spec, args, route, done);
      else done(sumOf(replies, spec.access));
    });
    for (let i = 0; i < partitions; i += 1) {
      this.#ask(spec, args, groupIn(route.keyspace, i), route, (reply) => finish(i, reply));
    }
  }

  /** `args` may be reused as soon as this returns. */
  #query(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const turn = new ReadTurn(args.bytesUsed);
    let plan: QueryPlan;
    try {
      plan = planQuery(spec, args, turn.paths);
    } catch (error) {
      done(asReply(error));
      return;
    }
    const read = new LocalRead(turn, 0, route, NOBODY);
    const finish = (entryHere: (key: Key) => EntryHere): boolean => {
      const results = lookThrough(read, entryHere);
      if (results === undefined) return false;
      done(results instanceof MinikeyError ? results : answerOf(plan, results, read));
      return true;
    };
    const nowMs = this.#host.nowMs();
    if (levelsOf(route).read === "one" && finish((key) => this.#entryHere(key, route, nowMs))) return;
    const keys = new Set<Key>();
    for (const path of read.allCandidates()) for (let i = 0; i < path.count; i += 1) keys.add(path.keyAt(i));
    this.#readRecords([...keys], route, (records) => {
      if (records instanceof MinikeyError) {
        done(records);
        return;
      }
      const view = this.#viewOf(records);
      finish((key) => view.get(key));
    });
  }

  #drive(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#host.currentRoute(asked);
    let rounds: FanOut;
    try {
      rounds = fanOut(spec, args, {
        partitions: route.keyspace.partitions,
        formerPartitions: route.keyspace.former?.map(({ partitions }) => partitions) ?? [],
        cursors: this.#cursors,
        random: () => this.#host.random.unit(),
        isEventual: true,
      });
    } catch (error) {
      done(asReply(error));
      return;
    }
    this.#open += 1;
    const finish: Done = (reply) => {
      this.#open -= 1;
      if (reply === MOVED) this.#drive(spec, args, route, done);
      else done(reply);
    };
    runFanOut(rounds, this.#host.clock, ({ args: words, partition }, answered) => {
      // The node is about to close its replicas.
      if (this.#retryQueue.isClosed) {
        answered(nodeStopping());
        return;
      }
      const part = COMMANDS.lookup(words.bytes, words.start(0), words.end(0));
      assert(part !== undefined, "a part of a command is in the table");
      const group = groupIn(route.keyspace, partition);
      this.#ask(part, words, group, route, (reply) => answered(retainReply(reply)));
    }).then(finish, (error: unknown) => finish(asReply(error)));
  }
}

/** What answers a command whose arguments are kept until then: its connection pauses when that is much. */
function keeping({ bytesUsed }: Args, kind: CommandKind, context: RequestContext, sink: ReplySink): Done {
  context.order?.keep(bytesUsed);
  return (reply) => {
    context.order?.letGo(bytesUsed);
    answer(sink, context, kind, reply);
  };
}

/** For paths that are looked through at once. */
const NOBODY = { onResolved: (): void => undefined };

function levelsOf(route: Route): EventualLevels {
  const { eventual } = route;
  assert(eventual !== undefined, "the keyspace % is eventual", route.keyspace.name);
  return eventual;
}

function answerOf(plan: QueryPlan, results: Parameters<QueryPlan["answer"]>[0], read: LocalRead): Reply {
  try {
    return plan.answer(results, read);
  } catch (error) {
    return asReply(error);
  }
}

const tooManyWait = (): MinikeyError =>
  new MinikeyError("OVERLOADED", "too many commands are waiting for other replicas or the disk");
