/**
 * Large answers to reads that had to be carried out in a turn without room for them (reply-budget.ts). They are kept as
 * they were read, and handed over in later turns.
 */
import { type Reply, Slice } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { retainReply } from "../../partition/retain-reply.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { answer } from "../../protocol/pending.js";
import type { ReplyBudget } from "./reply-budget.js";

/** On a node. Beyond it answers go to their connections at once, which bound what they hold. */
const KEPT_BYTES_MAX = 256 * 1024 * 1024;

/** A value that is read again and again is kept once. */
interface Copy {
  readonly reply: Reply;
  readonly sizeBytes: number;
  /** Reads that are yet to be answered with it. */
  readers: number;
}

interface Kept {
  readonly sink: ReplySink;
  readonly context: RequestContext | undefined;
  readonly copy: Copy;
}

export class KeptReplies {
  readonly #budget: ReplyBudget;
  readonly #kept = new Set<Kept>();
  #last: Copy | undefined;

  constructor(budget: ReplyBudget) {
    this.#budget = budget;
  }

  get count(): number {
    return this.#kept.size;
  }

  /** `reply` need be valid during the call only. `sequence`: of its read, as `ReplyBudget` gave it. */
  answerLater(sink: ReplySink, context: RequestContext | undefined, reply: Reply, sequence: number): void {
    const copy = this.#copyOf(reply);
    if (copy === undefined) {
      answer(sink, context, "read", reply);
      return;
    }
    copy.readers += 1;
    const kept = { sink, context, copy };
    this.#kept.add(kept);
    this.#budget.putOff(context ?? sink, () => this.#answer(kept), { sequence, sink });
  }

  answerAll(): void {
    for (const kept of this.#kept) this.#answer(kept);
  }

  /** Undefined when there is no room for it. */
  #copyOf(reply: Reply): Copy | undefined {
    if (this.#last !== undefined && isSameValue(reply, this.#last.reply)) return this.#last;
    const sizeBytes = valueBytesOf(reply);
    if (this.#budget.keptBytes + sizeBytes > KEPT_BYTES_MAX) return undefined;
    this.#budget.keptBytes += sizeBytes;
    this.#last = { reply: retainReply(reply), sizeBytes, readers: 0 };
    return this.#last;
  }

  #answer(kept: Kept): void {
    if (!this.#kept.delete(kept)) return;
    const { sink, context, copy } = kept;
    copy.readers -= 1;
    if (copy.readers === 0) {
      this.#budget.keptBytes -= copy.sizeBytes;
      if (this.#last === copy) this.#last = undefined;
    }
    this.#budget.mayTake(copy.sizeBytes);
    answer(sink, context, "read", copy.reply);
  }
}

function isSameValue(a: Reply, b: Reply): boolean {
  if (!(a instanceof Slice && b instanceof Slice)) return false;
  return a.bytes.subarray(a.start, a.end).equals(b.bytes.subarray(b.start, b.end));
}
