/**
 * Replies to writes of other nodes, for which the line has no room just now. A read is asked for again; what a `GETDEL` has
 * taken is nowhere else any more. They leave in their order, for as long as somebody waits for them.
 */
import type { NodeId } from "../../../core/ids.js";
import { Queue } from "../../../core/queue.js";
import type { EventualHost } from "../parts.js";
import { newDeadlineMs } from "./command-parts.js";

const SEND_AGAIN_MS = 5;

interface UnsentReply {
  readonly frame: readonly Uint8Array[];
  /** On the monotonic clock: nobody waits for it after that. */
  readonly deadlineMs: number;
}

export class UnsentReplies {
  readonly #host: EventualHost;
  readonly #byNode = new Map<NodeId, Queue<UnsentReply>>();

  constructor(host: EventualHost) {
    this.#host = host;
  }

  send(to: NodeId, frame: UnsentReply["frame"]): void {
    let queue = this.#byNode.get(to);
    if (queue === undefined) {
      if (this.#host.transport.send(to, frame)) return;
      queue = new Queue();
      this.#byNode.set(to, queue);
      this.#sendLater(to, queue);
    }
    queue.push({ frame, deadlineMs: newDeadlineMs(this.#host) });
  }

  #sendLater(to: NodeId, queue: Queue<UnsentReply>): void {
    this.#host.clock.after(SEND_AGAIN_MS, () => {
      for (let next = queue.peek(); next !== undefined && this.#trySend(to, next); next = queue.peek())
        queue.shift();
      if (queue.peek() === undefined) this.#byNode.delete(to);
      else this.#sendLater(to, queue);
    });
  }

  /** True when it has left, or need not any more. */
  #trySend(to: NodeId, { frame, deadlineMs }: UnsentReply): boolean {
    const { clock, transport } = this.#host;
    return transport.send(to, frame) || !transport.isUp(to) || clock.monotonicMs() > deadlineMs;
  }
}
