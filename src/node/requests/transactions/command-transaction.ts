/** A command that is carried out as a transaction: a script, `EXEC`, or a write over several partitions. */

import { keyIndexes } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { runInSteps } from "../../../commands/run.js";
import { TooLongForTurn } from "../../../commands/script-runner.js";
import { COMMANDS } from "../../../commands/table.js";
import {
  type BundledCommand,
  mayBeRefusedInSlices,
  possibleKeys,
} from "../../../commands/transactions/bundle.js";
import { readLong, weightOfRange } from "../../../commands/transactions/long-reads.js";
import type { StagedView } from "../../../commands/transactions/staged-view.js";
import { commandsInBundle, runInTransaction } from "../../../commands/transactions/transact.js";
import type { Args, CommandSpec, EventRecorder, KeyValueView, Slices } from "../../../commands/types.js";
import { isBundle, TURN_WEIGHT_MAX, weightOn } from "../../../commands/weight.js";
import { assert } from "../../../core/assert.js";
import type { Key } from "../../../core/bytes.js";
import { ITEMS_A_QUEUED_STEP } from "../../../core/step-queue.js";
import { countUpTo, type Work } from "../../../core/work.js";
import type { Route } from "../../cluster/router.js";
import type { NumberedWrite } from "../../partition/numbered-write.js";
import type { RequestContext } from "../../protocol/database.js";
import type { EventSink } from "../../protocol/event-sink.js";
import type { TransactionPlace } from "../../protocol/transaction-place.js";
import { type LogVersions, TRANSACTIONS } from "../../replication/log-versions.js";
import type { Entries, KnownEntries, SnapshotReads } from "../reads/snapshot-reads.js";
import { distinct, type Origin, type Transaction, type TransactionSink } from "./queued-transaction.js";

export interface CommandTransactionHost {
  readonly notifications: EventSink;
  readonly versions: Pick<LogVersions, "mayClientsUse">;
  readonly reads: Pick<SnapshotReads, "read">;
  /** A transaction is about to be answered. */
  onOver(): void;
}

/** What is asked. `args` stay as they are until it is answered. */
export interface AskedTransaction extends TransactionSink {
  readonly spec: CommandSpec;
  readonly args: Args;
  readonly route: Route;
  readonly place: TransactionPlace;
  /** When the command came inside a `ONCE`. */
  readonly numbered?: NumberedWrite | undefined;
  readonly origin?: Origin;
  readonly context?: Pick<RequestContext, "hasClientLeft">;
}

export class CommandTransaction implements Transaction {
  readonly findsKeys: boolean;
  readonly mayWrite: boolean;
  isLong: boolean;
  readonly route: Route;
  readonly place: TransactionPlace;
  readonly isPlain: boolean;
  readonly isKnownToAll: boolean;
  readonly numbered: NumberedWrite | undefined;
  readonly #host: CommandTransactionHost;
  readonly #asked: AskedTransaction;
  #gatheredKeys: readonly Key[] | undefined = undefined;
  #log: EventRecorder | undefined;
  /** That the events in the log come with. */
  #lastReply: Reply | undefined = undefined;

  constructor(host: CommandTransactionHost, asked: AskedTransaction) {
    const { spec } = asked;
    this.findsKeys = spec.isStaged;
    this.mayWrite = spec.access === "write";
    this.route = asked.route;
    this.place = asked.place;
    this.isPlain = spec.needs === undefined && spec.routing === "transaction";
    const hasManyKeys = !spec.isStaged && spec.slices !== undefined && asked.args.count > TURN_WEIGHT_MAX;
    this.isLong = spec.isLong || hasManyKeys;
    this.isKnownToAll = spec.needs !== undefined || host.versions.mayClientsUse(TRANSACTIONS);
    this.numbered = asked.numbered;
    this.#host = host;
    this.#asked = asked;
    this.#log = host.notifications.isOn ? host.notifications.newLog() : undefined;
  }

  get hasClientLeft(): boolean {
    return this.#asked.context?.hasClientLeft === true;
  }

  get portable(): BundledCommand | undefined {
    return this.numbered === undefined && this.#log === undefined && !this.isLong ? this.#asked : undefined;
  }

  get origin(): Origin | undefined {
    return this.#asked.origin;
  }

  namedKeys(): readonly Key[] {
    const { spec, args } = this.#asked;
    return this.#gatheredKeys ?? distinct(possibleKeys(spec, args));
  }

  *gatherKeys(): Work {
    const { spec, args } = this.#asked;
    const indexes = keyIndexes(spec, args);
    const keys = new Set<Key>();
    yield* countUpTo(indexes.length, (i) => keys.add(args.key(indexes[i])), ITEMS_A_QUEUED_STEP);
    this.#gatheredKeys = [...keys];
  }

  run(view: KeyValueView): Reply {
    const { spec, args } = this.#asked;
    try {
      if (this.#needsSlicesOn(view)) throw new TooLongForTurn();
      if (this.#log === undefined) return runInTransaction(spec, view, args);
      this.#lastReply = this.#log.recordAttempt(view, () => runInTransaction(spec, view, args));
      return this.#lastReply;
    } catch (error) {
      this.isLong ||= error instanceof TooLongForTurn && spec.steps === undefined;
      throw error;
    }
  }

  /** A `MULTI` with a script takes steps only in slices. */
  #needsSlicesOn(view: KeyValueView): boolean {
    const { spec, args } = this.#asked;
    if (spec.slices === undefined || !isBundle(spec)) return false;
    // A look ahead may have found it heavier than it is. Its round leaves it out then, so it must not write on that draft.
    if (this.isLong) return true;
    if (weightOn(view, spec, args) <= TURN_WEIGHT_MAX) return false;
    const commands = commandsInBundle(args, (opcode) => COMMANDS.byOpcode(opcode));
    return !mayBeRefusedInSlices(args, commands);
  }

  onRepeat(): void {
    this.#lastReply = undefined;
  }

  get slowSteps(): Transaction["slowSteps"] {
    const { spec, args } = this.#asked;
    return spec.steps && ((view) => this.#steps(view, runInSteps(spec, view, args)));
  }

  stepsOn(view: StagedView): Work<Reply> | undefined {
    const { spec, args } = this.#asked;
    if (spec.steps !== undefined && weightOn(view, spec, args) > TURN_WEIGHT_MAX)
      return this.slowSteps?.(view);
    // An `XREAD` over partitions.
    if (spec.readInSteps !== undefined && weightOfRange(view, spec, args) > TURN_WEIGHT_MAX)
      return this.#steps(view, readLong(spec, view, args));
    return undefined;
  }

  *#steps(view: StagedView, steps: Work<Reply>): Work<Reply> {
    this.#lastReply = yield* this.#log?.recordSteps(view, steps) ?? steps;
    return this.#lastReply;
  }

  slices(): Slices {
    const { spec, args } = this.#asked;
    assert(spec.slices !== undefined, "% has slices", spec.name);
    return this.#log === undefined ? spec.slices(args) : this.#recorded(spec.slices(args), this.#log.fork());
  }

  /** Of each slice, the events of its last run count. */
  *#recorded(slices: Slices, log: EventRecorder): Slices {
    const attempt = log.fork();
    let next = slices.next();
    while (next.done !== true) {
      const { run, steps } = next.value;
      const reply = yield {
        ...next.value,
        run: (view) => attempt.recordAttempt(view, () => run(view)),
        steps: steps && ((view) => attempt.recordSteps(view, steps(view))),
      };
      log.append(attempt);
      next = slices.next(reply);
    }
    this.#log = log;
    this.#lastReply = next.value;
    return next.value;
  }

  async readTogether(keys: readonly Key[], known?: KnownEntries): Promise<Entries> {
    return await this.#host.reads.read(keys, this.route, known);
  }

  onCommitted(): void {
    this.#asked.onCommitted();
  }

  onReply(reply: Reply): void {
    // Any other reply says why it was not committed. A script's own error comes with what it wrote before.
    if (this.#log !== undefined && reply === this.#lastReply) {
      this.#host.notifications.publish(this.route.keyspace.id, this.#log);
    }
    this.#host.onOver();
    this.#asked.onReply(reply);
  }
}
