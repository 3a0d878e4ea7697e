/**
 * Reads of long ranges and whole collections, and heavy ones, which take many turns of the event loop (docs/adr/0055).
 *
 * Invariants:
 * - A read shows the moment at which it began, as if it had been carried out then. No write makes it fail.
 * - Later reads of its owner are put off until it is answered, unless a write is about to pass them.
 * - Only the oldest takes steps. Any whose pages are about to be lost is finished at once.
 */
import { PART_BYTES_MAX, PART_ITEMS_MAX } from "../../../commands/collections/list-parts.js";
import { namedKeys } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { runInSteps } from "../../../commands/run.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { TURN_WEIGHT_MAX, weightOn } from "../../../commands/weight.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Work } from "../../../core/work.js";
import type { BackgroundWork } from "../../pacing/background-work.js";
import { MomentView } from "../../partition/moment-view.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import { BEYOND_LIMIT, ReadLimit } from "../../partition/read-limit.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReadOwner, ReplySink, RequestContext } from "../../protocol/database.js";
import { answer } from "../../protocol/pending.js";
import { nodeStopping } from "../../protocol/refusal.js";
import { TOO_LONG } from "../long-replies/frames.js";
import { expectedReplyBytes } from "./expected-size.js";
import type { TurnClock } from "./put-off-reads.js";
import { ownerOf, type ReplyBudget } from "./reply-budget.js";
import { BYTES_A_PAGE_BYTE, SEARCHED_PAGE_BYTES_MAX } from "./searches.js";
import { StepPermits } from "./step-permits.js";

/** All may have to be finished in one turn, as at a `FLUSHDB`. Further reads wait for a permit, if they can. */
const PERMITS = 4;
/** With those that cannot wait. Each is told of every page that goes. */
const READS_MAX = 512;
/** Of the replies of those, as estimated: all are in memory together when they have to be finished at once. */
const UNPERMITTED_BYTES_MAX = 128 * 1024 * 1024;
/** Less is one step anyway. */
const [FEW_BYTES, FEW_ITEMS] = [PART_BYTES_MAX, PART_ITEMS_MAX];

/** In place of a reply: the read has not been carried out, and is to `begin`. */
export const NEEDS_STEPS = Symbol("needs steps");

export interface SteppedReadsHost {
  readonly clock: Pick<TurnClock, "after">;
  readonly background: Pick<BackgroundWork, "add">;
  /** As `NodeOptions` has it. */
  readonly shortReadBytesMax?: number | undefined;
}

interface Asker {
  readonly sink: ReplySink;
  readonly context: RequestContext | undefined;
}

export interface StepTerms {
  /** False for a read that cannot wait, as a write of its connection is about to pass it. */
  readonly hasPermit: boolean;
  readonly onAnswered?: () => void;
}

class SteppedRead {
  /** Undefined until it is finished. */
  reply: Reply | undefined = undefined;
  readonly onReply: (reply: Reply) => void;
  readonly #view: MomentView;
  readonly #steps: Work<Reply>;

  constructor(machine: PartitionMachine, spec: CommandSpec, args: Args, onReply: (reply: Reply) => void) {
    this.onReply = onReply;
    this.#view = new MomentView(machine.view, namedKeys(spec, args), () => {
      while (this.reply === undefined) this.step();
    });
    const own = copyArgs(args);
    this.#steps = spec.readInSteps?.(this.#view, own) ?? runInSteps(spec, this.#view.lasting(), own);
  }

  step(): void {
    try {
      const step = this.#steps.next();
      if (step.done === true) this.finish(step.value);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      this.finish(error);
    }
  }

  finish(reply: Reply): void {
    this.reply = reply;
    this.#view.close();
  }
}

export class SteppedReads {
  readonly permits: StepPermits;
  readonly #host: SteppedReadsHost;
  readonly #budget: Pick<ReplyBudget, "hold">;
  readonly #limit: ReadLimit;
  readonly #fewLimit = new ReadLimit(FEW_BYTES, FEW_ITEMS);
  readonly #searchLimit: ReadLimit;
  /** The oldest first. */
  readonly #reads: SteppedRead[] = [];
  #freePermits = PERMITS;
  #unpermittedBytes = 0;

  constructor(host: SteppedReadsHost, budget: Pick<ReplyBudget, "hold">) {
    this.#host = host;
    this.#budget = budget;
    this.permits = new StepPermits(host.clock, budget, () => this.#freePermits);
    this.#limit = new ReadLimit(host.shortReadBytesMax);
    this.#searchLimit = new ReadLimit(host.shortReadBytesMax ?? SEARCHED_PAGE_BYTES_MAX);
  }

  get pending(): number {
    return this.#reads.length;
  }

  /** For one more without a permit. */
  get hasRoom(): boolean {
    return this.#reads.length < READS_MAX && this.#unpermittedBytes < UNPERMITTED_BYTES_MAX;
  }

  /** As `PartitionMachine.read`, unless that would take long. `items`: how many of a range there is time for. */
  tryAtOnce(
    machine: PartitionMachine,
    spec: CommandSpec,
    args: Args,
    nowMs: number,
    sink: ReplySink | undefined,
    items: "usual" | "few" = "usual",
  ): Reply | typeof NEEDS_STEPS {
    const hasSteps = (spec.readInSteps ?? spec.steps) !== undefined;
    const inPlaceOfLong = hasSteps ? insteadOfLongRead(machine, sink?.owner) : undefined;
    if (inPlaceOfLong === undefined) return machine.read(spec, args, nowMs);
    const limit = items === "few" ? this.#fewLimit : this.#limit;
    if (spec.readInSteps !== undefined) return tryWithin(limit, machine, spec, args, nowMs, inPlaceOfLong);
    const isHeavy = weightOn(machine.viewAt(nowMs), spec, args) > TURN_WEIGHT_MAX;
    return isHeavy ? inPlaceOfLong : machine.read(spec, args, nowMs);
  }

  /** The same of a search that may be long, while the pages `areLasting`. Its context learns what it has gone through. */
  trySearch(
    machine: PartitionMachine,
    spec: CommandSpec,
    args: Args,
    nowMs: number,
    order: ContextOrder,
  ): Reply | typeof NEEDS_STEPS {
    const reply = tryWithin(this.#searchLimit, machine, spec, args, nowMs, NEEDS_STEPS);
    order.noteSearched(BYTES_A_PAGE_BYTE * this.#searchLimit.sizeBytes);
    return reply;
  }

  /**
   * Of a read that waits for nothing; false when it has to wait for a permit after all. It is by such answers that a connection
   * knows when to stop reading commands, so it pauses for one that takes steps.
   */
  tryAsItComes(
    machine: PartitionMachine,
    spec: CommandSpec,
    args: Args,
    nowMs: number,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): boolean {
    const reply = this.tryAtOnce(machine, spec, args, nowMs, sink);
    if (reply !== NEEDS_STEPS) answer(sink, context, "read", reply);
    else if (this.permits.tryTake(ownerOf(sink, context))) {
      context?.order?.pause();
      const onAnswered = () => context?.order?.resume();
      this.begin(machine, spec, args, { sink, context }, { hasPermit: true, onAnswered });
    } else return false;
    return true;
  }

  /** It goes by the time that the machine's view was given last, as by `tryAtOnce`. It is answered in a later turn. */
  begin(
    machine: PartitionMachine,
    spec: CommandSpec,
    args: Args,
    { sink, context }: Asker,
    { hasPermit, onAnswered }: StepTerms,
  ): void {
    const expectedBytes = hasPermit ? 0 : expectedReplyBytes(machine.view, spec, args);
    this.#unpermittedBytes += expectedBytes;
    if (hasPermit) this.#freePermits -= 1;
    const release = this.#budget.hold(ownerOf(sink, context));
    const onReply = (reply: Reply): void => {
      this.#unpermittedBytes -= expectedBytes;
      if (hasPermit) this.#freePermits += 1;
      answer(sink, context, "read", reply);
      release();
      onAnswered?.();
    };
    this.#reads.push(new SteppedRead(machine, spec, args, onReply));
    this.#host.background.add(this.#step);
  }

  readonly #step = (): void => {
    const read = this.#reads.at(0);
    if (read === undefined) return;
    if (read.reply === undefined) read.step();
    if (read.reply !== undefined) {
      this.#reads.shift();
      read.onReply(read.reply);
    }
    if (this.#reads.length > 0) this.#host.background.add(this.#step);
  };

  /** The node stops: everything unanswered is refused. */
  close(): void {
    const refusal = nodeStopping();
    for (const read of this.#reads.splice(0)) {
      read.finish(refusal);
      read.onReply(refusal);
    }
  }
}

function tryWithin<Long>(
  limit: ReadLimit,
  machine: PartitionMachine,
  spec: CommandSpec,
  args: Args,
  nowMs: number,
  inPlaceOfLong: Long,
): Reply | Long {
  const { pages } = machine.view;
  limit.reset();
  pages.readLimit = limit;
  try {
    return machine.read(spec, args, nowMs);
  } catch (error) {
    if (error !== BEYOND_LIMIT) throw error;
    return inPlaceOfLong;
  } finally {
    pages.readLimit = undefined;
  }
}

/** Undefined when a long read has to be carried out at once. */
function insteadOfLongRead(
  { view }: PartitionMachine,
  owner: ReadOwner | undefined,
): Reply | typeof NEEDS_STEPS | undefined {
  // Another node has one owner for all of its clients, and repeats what takes long.
  if (owner?.longReplies !== undefined) return owner.longReplies === "fetched" ? TOO_LONG : undefined;
  return view.pages.areLasting ? NEEDS_STEPS : undefined;
}
