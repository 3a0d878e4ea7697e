/**
 * Commands whose keys lie in several partitions: cut up, asked side by side, put together.
 *
 * `sum` commands (`DEL a b`) are carried out partition by partition, each key linearizably. `gather` and `query`
 * commands (`MGET`, `QUERY`) show one moment. `transaction` commands (`MSET`, `RENAME`) are done everywhere or
 * nowhere.
 */

import { type FanOut, type FanOutStep, fanOut } from "../../commands/listing/fan-out.js";
import { cursorOffset, ScanCursors } from "../../commands/listing/scan-cursor.js";
import { planQuery, type Share, splitByPartition } from "../../commands/plan.js";
import { READ_BYTES_MAX, ReadTooLarge } from "../../commands/read-size.js";
import { LongList, type Reply, Slice } from "../../commands/reply.js";
import { COMMANDS } from "../../commands/table.js";
import {
  type Args,
  type AskedPaths,
  type CommandSpec,
  makeArgs,
  type QueryPlan,
  type Resolved,
} from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { isCollection } from "../../core/value-types.js";
import type { Clock } from "../../ports/clock.js";
import { type Preloader } from "../../ports/preloader.js";
import type { Random } from "../../ports/random.js";
import { slotOfKey } from "../../sharding/slots.js";
import { groupIn, type Route } from "../cluster/router.js";
import { newReadRetainer, retainReply } from "../partition/retain-reply.js";
import type { ReplySink, RequestContext } from "../protocol/database.js";
import type { EventSink } from "../protocol/event-sink.js";
import { answer } from "../protocol/pending.js";
import { asReply } from "../protocol/refusal.js";
import { TransactionPlace } from "../protocol/transaction-place.js";
import { type Done, gatherAll, inOrder, sumOf } from "./gather.js";
import { MOVED } from "./moved-commands.js";
import type { PathSink } from "./reads/read-turn.js";
import { type Entries, SnapshotReads } from "./reads/snapshot-reads.js";
import type { Requests } from "./requests.js";
import {
  type AskedTransaction,
  CommandTransaction,
  type CommandTransactionHost,
} from "./transactions/command-transaction.js";
import type { KeyLister } from "./transactions/fetched-listings.js";
import { TransactionRunner, type TransactionRunnerParts } from "./transactions/transaction-runner.js";

export interface CoordinatorParts extends TransactionRunnerParts {
  readonly notifications: EventSink;
  readonly preloader?: Preloader | undefined;
}

export class Coordinator implements KeyLister {
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #cursors: ScanCursors;
  readonly #preloader: Preloader | undefined;
  readonly #reads: SnapshotReads;
  readonly #transactionHost: CommandTransactionHost;
  readonly transactions: TransactionRunner;
  /** Commands between two steps of a transaction, a listing, or a read under its lock. */
  #inSteps = 0;

  constructor(parts: CoordinatorParts) {
    const { requests, clock, notifications, versions } = parts;
    this.#requests = requests;
    this.#clock = clock;
    this.#random = parts.random;
    this.#preloader = parts.preloader;
    this.#cursors = new ScanCursors();
    this.transactions = new TransactionRunner(parts, this);
    this.#reads = new SnapshotReads({
      requests,
      clock,
      readLocked: async (keys, route) => await this.#readLocked(keys, route),
    });
    const onOver = () => {
      this.#inSteps -= 1;
    };
    this.#transactionHost = { notifications, versions, reads: this.#reads, onOver };
  }

  /** No command waits between two steps. */
  get isIdle(): boolean {
    return this.#inSteps === 0;
  }

  /** `args` must stay as they are until `done` is called. `follows`: of an `MGET`, see `ReplySink`. */
  run(spec: CommandSpec, args: Args, route: Route, done: Done, follows?: RequestContext): void {
    switch (spec.routing) {
      case "sum":
        this.#sum(splitByPartition(spec, args, route.partitionOf), spec, route, done);
        break;
      case "gather":
        if (route.guarantee === "stale") this.#gatherStale(spec, args, route, done);
        else this.getMany(args, route, follows, done);
        break;
      case "transaction":
        this.#transactAlone(spec, args, route, done);
        break;
      case "all-sum":
        this.#sumOfAll(spec, args, route, done);
        break;
      case "all":
        this.#drive(spec, args, route, done);
        break;
      case "query":
      case "single":
      case "local":
        assert(false, "% is not carried out here", spec.name);
    }
  }

  transact(asked: AskedTransaction): void {
    this.#inSteps += 1;
    this.transactions.run(new CommandTransaction(this.#transactionHost, asked));
  }

  async list(words: readonly Key[], route: Route): Promise<Reply> {
    return await this.#readAll(words, route);
  }

  async untilListable(prefix: Key, route: Route): Promise<void> {
    const reply = await this.#readAll(["KV.LIST", prefix, "", "1"], route);
    if (reply instanceof MinikeyError) throw reply;
  }

  async #readAll(words: readonly Key[], route: Route): Promise<Reply> {
    const spec = COMMANDS.byName(words[0]);
    assert(spec !== undefined, "% is in the table", words[0]);
    return await new Promise((resolve) => {
      this.run(spec, makeArgs(words), { ...route, guarantee: "linearizable" }, resolve);
    });
  }

  cursorBehind(key: Key, { keyspace, partitionOf }: Route): number {
    const cursor = this.#cursors.give(partitionOf(slotOfKey(key)), keyspace.partitions, key);
    return cursorOffset(keyspace.former?.length ?? 0) + cursor;
  }

  /** Nothing else of its connection is under way. */
  #transactAlone(spec: CommandSpec, args: Args, route: Route, onReply: Done): void {
    const place = new TransactionPlace(undefined);
    this.transact({ spec, args, route, place, onReply, onCommitted: () => undefined });
  }

  #ask(
    spec: CommandSpec,
    partition: number,
    args: Args,
    route: Route,
    done: Done,
    context?: RequestContext,
  ): void {
    const group = groupIn(route.keyspace, partition);
    const sink = { onReply: done };
    if (spec.access === "write") this.#requests.write(group, spec.opcode, args, route.level, sink, context);
    else this.#requests.read(group, spec, args, route.guarantee, sink, context);
  }

  /** A write of routing `sum`: each part has its place in its partition, and counts there as a command of its own. */
  sumInPlaces(spec: CommandSpec, args: Args, route: Route, context: RequestContext, done: Done): void {
    const shares = splitByPartition(spec, args, route.partitionOf);
    context.order?.startParts("write", shares.length);
    this.#sum(shares, spec, route, done, context);
  }

  #sum(
    shares: readonly Share[],
    spec: CommandSpec,
    route: Route,
    done: Done,
    context?: RequestContext,
  ): void {
    const finish = gatherAll(shares.length, (replies) => done(sumOf(replies, spec.access)));
    shares.forEach((share, i) =>
      this.#ask(spec, share.partition, share.args, route, (reply) => finish(i, reply), context),
    );
  }

  #sumOfAll(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#requests.currentRoute(asked);
    const { partitions } = route.keyspace;
    const finish = gatherAll(partitions, (replies) => {
      if (replies.includes(MOVED)) this.#sumOfAll(spec, args, route, done);
      else done(sumOf(replies, spec.access));
    });
    for (let i = 0; i < partitions; i += 1) this.#ask(spec, i, args, route, (reply) => finish(i, reply));
  }

  #gatherStale(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const shares = splitByPartition(spec, args, route.partitionOf);
    const finish = gatherAll(shares.length, (replies) => done(inOrder(shares, replies)));
    const retain = newReadRetainer();
    shares.forEach((share, i) =>
      this.#ask(spec, share.partition, share.args, route, (reply) => finish(i, retain(reply))),
    );
  }

  /** An `MGET` of one moment. `values`: what the reply was made of, in the order of the keys; none with an error. */
  getMany(
    args: Args,
    route: Route,
    follows: RequestContext | undefined,
    done: (reply: Reply, values: readonly (Resolved | undefined)[]) => void,
  ): void {
    const { paths } = this.#reads;
    const first = paths.count;
    for (let i = 1; i < args.count; i += 1) paths.addKey(args.bytes, args.start(i), args.end(i));
    const onResolved: PathSink["onResolved"] = (results, _paths, isKept) => {
      if (results instanceof MinikeyError) done(results, []);
      else done(valuesOf(results, isKept === true), results);
    };
    this.#reads.look(first, route, { onResolved, follows });
  }

  /** `args` may be reused as soon as this returns. */
  query(
    spec: CommandSpec,
    args: Args,
    route: Route,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): void {
    const { paths } = this.#reads;
    const first = paths.count;
    let plan: QueryPlan;
    try {
      plan = planQuery(spec, args, paths);
    } catch (error) {
      paths.truncate(first);
      answer(sink, context, "wide-read", asReply(error));
      return;
    }
    this.#reads.look(first, route, new QueryRun(plan, args.bytesUsed, sink, context));
  }

  async #readLocked(keys: readonly Key[], route: Route): Promise<Entries> {
    this.#inSteps += 1;
    try {
      return await this.transactions.readLocked(keys, route);
    } finally {
      this.#inSteps -= 1;
    }
  }

  #drive(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#requests.currentRoute(asked);
    let rounds: FanOut;
    try {
      rounds = fanOut(spec, args, {
        partitions: route.keyspace.partitions,
        formerPartitions: route.keyspace.former?.map(({ partitions }) => partitions) ?? [],
        cursors: this.#cursors,
        random: () => this.#random.unit(),
        isEventual: false,
        isCold: () => route.keyspace.storage === "disk" && this.#preloader?.isCold === true,
      });
    } catch (error) {
      done(asReply(error));
      return;
    }
    const go = (answers: readonly Reply[]) => {
      // The keyspace has been split meanwhile: from the beginning, in its new partitions.
      if (answers.includes(MOVED)) {
        this.#drive(spec, args, route, done);
        return;
      }
      const step = nextStep(rounds, answers);
      if (step.kind === "done") {
        done(step.reply);
        return;
      }
      const finish = gatherAll(step.questions.length, route.guarantee === "stale" ? goLater : go);
      step.questions.forEach((question, i) => {
        const part = COMMANDS.lookup(question.args.bytes, question.args.start(0), question.args.end(0));
        assert(part !== undefined, "a part of a command is in the table");
        const onReply = (reply: Reply) => finish(i, reply === MOVED ? reply : retainReply(reply));
        this.#ask(part, question.partition, question.args, route, onReply);
      });
    };
    // Stale parts are answered at once, and there may be any number of steps.
    const goLater = (answers: readonly Reply[]) => this.#inNextTurn(() => go(answers));
    go([]);
  }

  #inNextTurn(step: () => void): void {
    this.#inSteps += 1;
    this.#clock.after(0, () => {
      this.#inSteps -= 1;
      step();
    });
  }
}

/** A command that waits for what its paths lead to. */
class QueryRun implements PathSink {
  readonly #plan: QueryPlan;
  /** What the plan keeps of the arguments. */
  readonly #keptBytes: number;
  readonly #sink: ReplySink;
  readonly #context: RequestContext | undefined;

  constructor(plan: QueryPlan, keptBytes: number, sink: ReplySink, context: RequestContext | undefined) {
    this.#plan = plan;
    this.#keptBytes = keptBytes;
    this.#sink = sink;
    this.#context = context;
    context?.order?.keep(keptBytes);
  }

  onResolved(results: readonly (Resolved | undefined)[] | MinikeyError, paths: AskedPaths): void {
    this.#context?.order?.letGo(this.#keptBytes);
    answer(
      this.#sink,
      this.#context,
      "wide-read",
      results instanceof MinikeyError ? results : this.#answer(results, paths),
    );
  }

  #answer(results: readonly (Resolved | undefined)[], paths: AskedPaths): Reply {
    try {
      return this.#plan.answer(results, paths);
    } catch (error) {
      return asReply(error);
    }
  }
}

/** What another node has answered may be no answer. */
function nextStep(rounds: FanOut, answers: readonly Reply[]): FanOutStep {
  try {
    return rounds.next(answers);
  } catch (error) {
    return { kind: "done", reply: asReply(error) };
  }
}

/** `areKept`: their bytes stay as they are, so that the list may be sent by and by. */
function valuesOf(results: readonly (Resolved | undefined)[], areKept: boolean): Reply {
  const sizeBytes = results.reduce((sum, looked) => sum + sizeOf(looked), 0);
  if (sizeBytes > READ_BYTES_MAX) return new ReadTooLarge();
  return areKept ? new LongList(results.length, sizeBytes, (i) => valueOf(results[i])) : results.map(valueOf);
}

/** A whole value as bytes, a document as its JSON. */
function valueOf(looked: Resolved | undefined): Reply {
  if (looked?.found.kind !== "value" || isCollection(looked.type)) return null;
  return new Slice(looked.bytes, looked.found.start, looked.found.end);
}

const sizeOf = (looked: Resolved | undefined): number =>
  looked?.found.kind !== "value" || isCollection(looked.type) ? 0 : looked.found.end - looked.found.start;
