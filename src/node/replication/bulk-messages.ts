/**
 * What a replica that catches up is sent goes in rounds, for all groups together (docs/adr/0050): chunks of snapshots, and entries
 * that are committed without it. To Raft a message that waits here is a late one, and one that is replaced is lost.
 *
 * Invariant: appends to one replica keep their order. Heartbeats pass them.
 */
import type { Entry, Message } from "../../codec/raft-types.js";
import { type GroupId, META_GROUP, type NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { BulkGate } from "../pacing/bulk-gate.js";
import { expandedBytesOf } from "../partition/compressed-batch.js";
import { encodeRaftFrame } from "../protocol/peer-frames.js";

type Carrier = Extract<Message, { type: "append" | "snapshot" }>;

export interface BulkMessagesParts {
  readonly transport: Pick<Transport, "send" | "drain">;
  readonly clock: Pick<Clock, "after">;
  readonly bulkRoundBytes?: number | undefined;
  /** An append with no more of committed entries goes at once. */
  smallBytesMax(): number;
}

/** What waits for one replica: no more than Raft's window. */
interface Queue {
  readonly name: string;
  readonly node: NodeId;
  readonly group: GroupId;
  readonly messages: Carrier[];
}

export class BulkMessages {
  readonly #parts: BulkMessagesParts;
  readonly #gate: BulkGate;
  /** None is empty, and each waits at the gate. */
  readonly #queues = new Map<string, Queue>();

  constructor(parts: BulkMessagesParts) {
    this.#parts = parts;
    // One round in a turn, also on a wide line: many small entries take long to encode.
    const drain = (node: NodeId, onDrained: () => void): boolean => {
      if (parts.transport.drain(node, onDrained)) parts.clock.after(0, onDrained);
      return false;
    };
    this.#gate = new BulkGate({ drain }, parts.bulkRoundBytes);
  }

  /** Sends it in its turn. False for a message that the caller is to send at once. */
  take(node: NodeId, group: GroupId, message: Message): boolean {
    if (message.type !== "append" && message.type !== "snapshot") return false;
    const isBulk = group !== META_GROUP && this.#isBulk(message);
    if (!isBulk && this.#queues.size === 0) return false;
    const name = `${group} ${message.to}`;
    const queue = this.#queues.get(name);
    if (queue !== undefined) enqueue(queue.messages, message);
    else if (isBulk) this.#sendOn({ name, node, group, messages: [message] });
    return isBulk || queue !== undefined;
  }

  /** The group is not led here any more. */
  forget(group: GroupId): void {
    for (const queue of this.#queues.values()) {
      if (queue.group !== group) continue;
      queue.messages.length = 0;
      this.#queues.delete(queue.name);
    }
  }

  #isBulk(message: Carrier): boolean {
    if (message.type === "snapshot") return true;
    const { commit, entries, prevIndex } = message;
    return prevIndex < commit && bytesOf(entries.slice(0, commit - prevIndex)) > this.#parts.smallBytesMax();
  }

  #sendOn(queue: Queue): void {
    const { name, node, group, messages } = queue;
    while (messages.length > 0 && this.#gate.isOpen(node)) {
      const message = messages.shift()!;
      if (this.#parts.transport.send(node, encodeRaftFrame(group, message)))
        this.#gate.onSent(node, sizeOf(message));
      // Those behind a lost one would be refused.
      else messages.length = 0;
    }
    if (messages.length === 0) this.#queues.delete(name);
    else {
      this.#queues.set(name, queue);
      this.#gate.whenOpen(node, name, () => this.#sendOn(queue));
    }
  }
}

/** It takes the place of all that it does not continue, and of a last one without entries. */
function enqueue(messages: Carrier[], message: Carrier): void {
  const last = messages[messages.length - 1];
  const isNext =
    last.type === "append" &&
    message.type === "append" &&
    last.term === message.term &&
    last.prevIndex + last.entries.length === message.prevIndex;
  if (!isNext) messages.length = 0;
  else if (last.entries.length === 0) messages.pop();
  messages.push(message);
}

const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, entry) => sum + expandedBytesOf(entry), 0);

const sizeOf = (message: Carrier): number =>
  message.type === "snapshot" ? message.data.length : bytesOf(message.entries);
