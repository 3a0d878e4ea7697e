/** How a queue has transactions carried out by another node (../shipping/shipper.ts). */
import type { Reply } from "../../../commands/reply.js";
import type { QueuedTransaction } from "./queued-transaction.js";

export interface Delivered {
  /** Of each transaction. */
  readonly replies: readonly Reply[];
  /** Another node wanted one of their keys at the same time. */
  readonly hasRival: boolean;
}

export type Delivery = Delivered | "declined";

export interface Shipping {
  /**
   * Undefined when the chain stays here. Nothing else of its connections is to be committed before its delivery. What becomes of it
   * is never a rejection.
   */
  ship(chain: readonly QueuedTransaction[]): Promise<Delivery> | undefined;
}
