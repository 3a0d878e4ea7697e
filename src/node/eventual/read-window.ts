/**
 * How many reads of one connection are under way to other replicas. Each answer comes whole and at once, and its size is
 * known only then: so a connection begins with few, has one more with each answer, and as many as make two megabytes of
 * the last one. The others wait their turn in its order (protocol/context-order.ts), and keep nobody else waiting.
 */
import type { Reply } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import type { ContextOrder } from "../protocol/context-order.js";
import type { ReplySink } from "../protocol/database.js";

const READS_AT_FIRST = 8;
const READS_MAX = 65_536;
const UNDER_WAY_BYTES = 2 * 1024 * 1024;

export class ReadWindows {
  readonly #sizes = new WeakMap<ContextOrder, number>();

  /** A wide read of that order starts. Returns what is to be told its answer in place of `sink`. */
  enter(order: ContextOrder, sink: ReplySink): ReplySink {
    order.limitWideReads(this.#sizeOf(order));
    const onReply = (reply: Reply): void => {
      const fitting = Math.max(1, Math.floor(UNDER_WAY_BYTES / valueBytesOf(reply)));
      const size = Math.min(this.#sizeOf(order) + 1, fitting, READS_MAX);
      this.#sizes.set(order, size);
      order.limitWideReads(size);
      sink.onReply(reply);
    };
    return { onReply };
  }

  #sizeOf(order: ContextOrder): number {
    return this.#sizes.get(order) ?? READS_AT_FIRST;
  }
}
