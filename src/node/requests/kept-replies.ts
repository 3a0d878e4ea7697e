/**
 * Large answers to reads that had to be carried out in a turn without room for them (reply-budget.ts). They are kept as
 * they were read, and handed over in later turns.
 */
import { type Reply, Slice } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { retainReply } from "../partition/retain-reply.js";
import type { ReplySink, RequestContext } from "../protocol/database.js";
import { answer } from "../protocol/pending.js";
import type { ReplyBudget } from "./reply-budget.js";

/** On a node. Beyond it answers go to their connections at once, which bound what they hold. */
const KEPT_BYTES_MAX = 256 * 1024 * 1024;

interface Kept {
  readonly sink: ReplySink;
  readonly context: RequestContext | undefined;
  readonly reply: Reply;
  readonly sizeBytes: number;
}

export class KeptReplies {
  readonly #budget: ReplyBudget;
  readonly #kept = new Set<Kept>();
  /** The latest copy: a value that is read again and again is kept once. */
  #last: Reply = null;

  constructor(budget: ReplyBudget) {
    this.#budget = budget;
  }

  get count(): number {
    return this.#kept.size;
  }

  /** `reply` need be valid during the call only. */
  answerLater(sink: ReplySink, context: RequestContext | undefined, reply: Reply): void {
    const sizeBytes = valueBytesOf(reply);
    if (this.#budget.keptBytes + sizeBytes > KEPT_BYTES_MAX) {
      answer(sink, context, "read", reply);
      return;
    }
    if (!isSameValue(reply, this.#last)) this.#last = retainReply(reply);
    const kept = { sink, context, reply: this.#last, sizeBytes };
    this.#kept.add(kept);
    this.#budget.keptBytes += sizeBytes;
    this.#budget.putOff(context ?? sink, () => this.#answer(kept));
  }

  answerAll(): void {
    for (const kept of this.#kept) this.#answer(kept);
  }

  #answer(kept: Kept): void {
    if (!this.#kept.delete(kept)) return;
    if (this.#kept.size === 0) this.#last = null;
    this.#budget.keptBytes -= kept.sizeBytes;
    this.#budget.mayTake(kept.sizeBytes);
    answer(kept.sink, kept.context, "read", kept.reply);
  }
}

function isSameValue(a: Reply, b: Reply): boolean {
  if (!(a instanceof Slice && b instanceof Slice)) return false;
  return a.bytes.subarray(a.start, a.end).equals(b.bytes.subarray(b.start, b.end));
}
