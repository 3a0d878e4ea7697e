/**
 * Carries out one read of a batch on this node's replica, once its reader (partition-reader.ts) says that its moment has come.
 *
 * Large answers are spread over turns (reply-budget.ts). A read that is put off could be carried out by then, and so
 * may be at any time: but before a later write of its own connection is applied. Then only its answer waits. So does
 * that of a long range, which is read in steps (stepped-reads.ts).
 *
 * A write waits neither for ranges nor for searches that are expected to be short (dispatch/walked-values.ts). Those before it
 * that do not fit its turn take steps, too, and need no permit.
 */
import type { Reply } from "../../../commands/reply.js";
import { Args, type CommandSpec } from "../../../commands/types.js";
import { EMPTY_BYTES } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import { answer } from "../../protocol/pending.js";
import { type Refusal, refusalError } from "../../protocol/refusal.js";
import type { WritePlaces } from "../writes/write-places.js";
import { KeptReplies } from "./kept-replies.js";
import type { BatchedRead, ReadBatch } from "./read-batch.js";
import type { ReaderHost } from "./reader-host.js";
import { isTimed } from "./reply-budget.js";
import { mayBeLongSearch, mayEndEarly } from "./searches.js";
import { NEEDS_STEPS, type StepTerms } from "./stepped-reads.js";

type RunnerHost = Pick<
  ReaderHost<never>,
  "monotonicMs" | "preloader" | "purgeKey" | "replyBudget" | "steppedReads"
>;

/** What this needs of the partition's reader. */
export interface RunningReader {
  readonly group: GroupId;
  readonly writes: Pick<WritePlaces, "appliedElsewhere">;
  /** A read has left its batch. */
  onTaken(): void;
  ask(batch: ReadBatch): void;
  /** It was put off, and its turn has come. */
  readLate(batch: ReadBatch, i: number): void;
}

export class ReadRunner {
  /** Of the read that was tried last. */
  readonly args = new Args(EMPTY_BYTES);
  readonly kept: KeptReplies;
  readonly #host: RunnerHost;
  readonly #reader: RunningReader;

  constructor(host: RunnerHost, reader: RunningReader) {
    this.kept = new KeptReplies(host.replyBudget);
    this.#host = host;
    this.#reader = reader;
  }

  /** Answers the read at the partition's time, or puts it off. Else it says why it is to be asked for again. */
  tryAtPlace(batch: ReadBatch, i: number, machine: PartitionMachine): Refusal | undefined {
    const { replyBudget } = this.#host;
    const { group } = this.#reader;
    const owner = batch.ownerOf(i);
    const hasTime = replyBudget.mayRead(owner);
    if (!hasTime && !batch.isOvertaken(i, group)) {
      this.putOff(batch, i);
      return undefined;
    }
    batch.load(i, this.args);
    const { spec } = batch.reads[i];
    if (machine.transactions.blocks(spec, this.args)) return "locked";
    // `WATCH` would take a later purge for a change, and so waits for it.
    const isWatch = spec.name === "KEYVERSION" && !batch.isOvertaken(i, group);
    if (isWatch && machine.overdueKeys(spec, this.args, 0).length > 0) return "unreachable";
    const startMs = this.#startTiming(spec);
    const reply = this.#read(batch, i, machine, 0, hasTime);
    if (reply !== NEEDS_STEPS) this.#answerAtPlace(batch, i, reply);
    else if (!batch.isOvertaken(i, group)) this.#beginStepsOrWait(batch, i, machine);
    else if (this.#host.steppedReads.hasRoom || mayEndEarly(spec))
      this.#beginSteps(batch, i, machine, { hasPermit: false });
    else this.#answerAtPlace(batch, i, machine.read(spec, this.args, 0));
    this.#endTiming(owner, startMs);
    return undefined;
  }

  #answerAtPlace(batch: ReadBatch, i: number, reply: Reply): void {
    if (this.#host.replyBudget.mayAnswer(reply)) this.answer(batch, i, reply);
    else if (batch.isOvertaken(i, this.#reader.group)) this.answer(batch, i, reply, "later");
    else this.putOff(batch, i);
  }

  /** Answers the read, or puts it off. False when a lock or a key whose time has come is in its way. */
  tryConfirmed(batch: ReadBatch, i: number, machine: PartitionMachine, nowMs: number): boolean {
    batch.load(i, this.args);
    const { spec } = batch.reads[i];
    if (batch.isBlocked(i, this.args, machine.transactions)) return false;
    // While a purge is under way it is not worked out in vain, at each try.
    if (batch.purging?.size && this.#purge(batch, machine.overdueKeys(spec, this.args, nowMs))) return false;
    const { dueKeysMet } = machine.view;
    const owner = batch.ownerOf(i);
    const startMs = this.#startTiming(spec);
    const reply = this.#read(batch, i, machine, nowMs, true);
    const mayMeetDueKey = reply === NEEDS_STEPS || machine.view.dueKeysMet > dueKeysMet;
    const isPurging = mayMeetDueKey && this.#purge(batch, machine.overdueKeys(spec, this.args, nowMs));
    if (!isPurging) this.#answerConfirmed(batch, i, machine, reply);
    this.#endTiming(owner, startMs);
    return !isPurging;
  }

  #answerConfirmed(
    batch: ReadBatch,
    i: number,
    machine: PartitionMachine,
    reply: Reply | typeof NEEDS_STEPS,
  ): void {
    if (reply === NEEDS_STEPS) this.#beginStepsOrWait(batch, i, machine);
    else if (this.#host.replyBudget.mayAnswer(reply)) this.answer(batch, i, reply);
    else this.putOff(batch, i);
  }

  #isTimed(spec: CommandSpec): boolean {
    return isTimed(spec) || this.#host.preloader?.isCold === true;
  }

  /** The answer counts, too: to encode a range takes longer than to read it. */
  #startTiming(spec: CommandSpec): number | undefined {
    return this.#isTimed(spec) ? this.#host.monotonicMs() : undefined;
  }

  #endTiming(owner: object, startMs: number | undefined): void {
    if (startMs !== undefined) this.#host.replyBudget.noteWork(owner, this.#host.monotonicMs() - startMs);
  }

  /** The command that is loaded. `hasTime`: its owner has not had its share of the turn. */
  #read(
    batch: ReadBatch,
    i: number,
    machine: PartitionMachine,
    nowMs: number,
    hasTime: boolean,
  ): Reply | typeof NEEDS_STEPS {
    const hasNoPlace =
      this.#reader.writes.appliedElsewhere > batch.reads[i].place && batch.isOvertaken(i, this.#reader.group);
    if (hasNoPlace) return refusalError("unreachable");
    const { spec, sink } = batch.reads[i];
    if (!this.#isTimed(spec)) return machine.read(spec, this.args, nowMs);
    const { steppedReads, replyBudget } = this.#host;
    const searcher = this.#searcherOf(batch.reads[i], machine, nowMs);
    if (searcher !== undefined)
      return hasTime ? steppedReads.trySearch(machine, spec, this.args, nowMs, searcher) : NEEDS_STEPS;
    const isOverdrawn = !hasTime && replyBudget.isOverdrawn(batch.ownerOf(i)) && steppedReads.hasRoom;
    return steppedReads.tryAtOnce(machine, spec, this.args, nowMs, sink, isOverdrawn ? "few" : "usual");
  }

  /** The context of the command that is loaded, if that is a search that may be long and can take steps. */
  #searcherOf(
    { spec, context }: BatchedRead,
    machine: PartitionMachine,
    nowMs: number,
  ): ContextOrder | undefined {
    const isLong = machine.view.pages.areLasting && mayBeLongSearch(machine.viewAt(nowMs), spec, this.args);
    return isLong ? context?.order : undefined;
  }

  #beginStepsOrWait(batch: ReadBatch, i: number, machine: PartitionMachine): void {
    const { permits } = this.#host.steppedReads;
    if (permits.tryTake(batch.ownerOf(i))) {
      this.#beginSteps(batch, i, machine, { hasPermit: true });
      return;
    }
    permits.wait(batch.ownerOf(i));
    this.putOff(batch, i);
  }

  /** The command that is loaded: it is its batch's no more. */
  #beginSteps(batch: ReadBatch, i: number, machine: PartitionMachine, terms: StepTerms): void {
    const read = batch.take(i);
    if (read === undefined) return;
    this.#reader.onTaken();
    this.#host.steppedReads.begin(machine, batch.reads[i].spec, this.args, read, terms);
  }

  /** Of the command that is loaded, the keys at `positions`. False when there are none. */
  #purge(batch: ReadBatch, positions: readonly number[]): boolean {
    const purging = (batch.purging ??= new Set());
    for (const key of positions.map((position) => this.args.key(position))) {
      if (purging.has(key)) continue;
      purging.add(key);
      this.#host.purgeKey(this.#reader.group, key, (reply) => {
        purging.delete(key);
        if (reply instanceof MinikeyError) return;
        batch.isPurged = true;
        if (batch.open > 0 && purging.size === 0) this.#reader.ask(batch);
      });
    }
    return positions.length > 0;
  }

  answer(batch: ReadBatch, i: number, reply: Reply, when: "now" | "later" = "now"): void {
    const read = batch.take(i);
    if (read === undefined) return;
    this.#reader.onTaken();
    if (when === "now") answer(read.sink, read.context, "read", reply);
    else this.kept.answerLater(read.sink, read.context, reply, batch.reads[i].sequence);
  }

  putOff(batch: ReadBatch, i: number): void {
    if (batch.late.has(i)) return;
    batch.late.add(i);
    batch.reads[i].context?.order?.notePutOff();
    this.#host.replyBudget.putOff(batch.ownerOf(i), () => this.#reader.readLate(batch, i), batch.reads[i]);
  }
}
