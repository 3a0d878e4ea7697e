/**
 * Keeps each connection's reads that other replicas answer within a window (core/read-window.ts). The others wait their turn
 * in its order (protocol/context-order.ts), and their time begins when it comes.
 */
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { MinikeyError } from "../../../core/errors.js";
import { ReadWindow } from "../../../core/read-window.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink } from "../../protocol/database.js";

export class ReadWindows {
  readonly #windows = new WeakMap<ContextOrder, ReadWindow>();

  /** A wide read of that order starts. Returns what is to be told its answer in place of `sink`. */
  enter(order: ContextOrder, sink: ReplySink): ReplySink {
    const window = this.windowOf(order);
    order.limitWideReads(window.size);
    const onReply = (reply: Reply): void => {
      resize(window, reply, order.hasWaiting);
      order.limitWideReads(window.size);
      sink.onReply(reply);
    };
    return fetchingIn(window, onReply);
  }

  windowOf(order: ContextOrder): ReadWindow {
    let window = this.#windows.get(order);
    if (window === undefined) {
      window = new ReadWindow();
      this.#windows.set(order, window);
    }
    return window;
  }
}

/** Whole records travel between the nodes, however short the reply is. */
export const fetchingIn = (window: ReadWindow, onReply: ReplySink["onReply"]): ReplySink => ({
  onReply,
  onFetched: (sizeBytes) => window.onAnswer(sizeBytes, false),
});

/** By the reply to one of its reads. */
export function resize(window: ReadWindow, reply: Reply, areOthersWaiting: boolean): void {
  // Else those that wait would run out of time one window after the other.
  if (isUnanswered(reply)) window.open();
  else window.onAnswer(valueBytesOf(reply), areOthersWaiting);
}

const isUnanswered = (reply: Reply): boolean =>
  reply instanceof MinikeyError && reply.retryable && reply.code !== "OVERLOADED";
