/**
 * What one command delivers to a consumer, of all its streams together. Every replica makes the reply and keeps it for a
 * while, and what was delivered in a reply that is too long to be sent would be lost.
 */
import type { Span } from "../../collections/node.js";
import { ITEM_WEIGHT } from "../stepwise.js";

export const PORTION_ENTRIES = 100_000;
const PORTION_BYTES = 8 * 1024 * 1024;

/** The entry that fills it is part of it: so there is room for one of any size. */
export class Portion {
  #entries = 0;
  #sizeBytes = 0;
  #entriesMax = PORTION_ENTRIES;
  #bytesMax = PORTION_BYTES;

  get isFull(): boolean {
    return this.#entries >= this.#entriesMax || this.#sizeBytes >= this.#bytesMax;
  }

  /** Half of the room is kept in equal shares for all streams: the backlog of some is not to starve those behind them. */
  beginStream(index: number, streams: number): void {
    const share = (1 + (index + 1) / streams) / 2;
    this.#entriesMax = share * PORTION_ENTRIES;
    this.#bytesMax = share * PORTION_BYTES;
  }

  /** One entry; without `fields` when only its id is given. */
  add(fields?: Span): void {
    this.#entries += 1;
    if (fields !== undefined) this.#sizeBytes += fields.end - fields.start;
  }
}

/** To count so few would cost about as much as to deliver them. */
const UNCOUNTED_MAX = 16;

/** Of up to `countMax` entries that are delivered. `countAvailable`: undefined where the data is not at hand. */
export function weightOfPortion(countMax: number, countAvailable: (() => number) | undefined): number {
  const isCounted = countAvailable !== undefined && countMax > UNCOUNTED_MAX;
  return ITEM_WEIGHT.delivered * (isCounted ? Math.min(countMax, countAvailable()) : countMax);
}
