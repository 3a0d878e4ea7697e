/**
 * What one command delivers to a consumer, of all its streams together. Every replica makes the reply and keeps it for a
 * while, and what was delivered in a reply that is too long to be sent would be lost.
 */
import type { Span } from "../../../collections/node.js";
import { countTexts } from "../../../collections/stream-layout.js";
import { MinikeyError } from "../../../core/errors.js";
import { ITEM_WEIGHT } from "../../stepwise.js";
import { checkReplyBytes } from "../reply-size.js";

export const PORTION_ENTRIES = 100_000;
const PORTION_BYTES = 8 * 1024 * 1024;
/** Each takes time and memory, however short it is. */
const PORTION_FIELDS = 1_000_000;

/** The entry that fills it is part of it: so there is room for one of any size. */
export class Portion {
  #entries = 0;
  #sizeBytes = 0;
  /** Names and values of fields. */
  readonly #texts = { count: 0, sizeBytes: 0 };
  /** The part of the room that may be used so far. */
  #share = 1;

  get #fieldCount(): number {
    return this.#texts.count / 2;
  }

  get isFull(): boolean {
    return (
      this.#entries >= this.#share * PORTION_ENTRIES ||
      this.#sizeBytes >= this.#share * PORTION_BYTES ||
      this.#fieldCount >= this.#share * PORTION_FIELDS
    );
  }

  /** Half of the room is kept in equal shares for all streams: the backlog of some is not to starve those behind them. */
  beginStream(index: number, streams: number): void {
    this.#share = (1 + (index + 1) / streams) / 2;
  }

  /** One entry; without `fields` when only its id is given. */
  add(fields?: Span): void {
    this.#entries += 1;
    if (fields === undefined) return;
    this.#sizeBytes += fields.end - fields.start;
    countTexts(fields, this.#texts);
  }

  /** For a command that cannot give a part, and has wider bounds. Throws `VALUE_TOO_LARGE`. */
  checkWhole(): void {
    checkReplyBytes(this.#entries, this.#sizeBytes);
    if (this.#entries < 2 || this.#fieldCount <= PORTION_FIELDS) return;
    throw new MinikeyError(
      "VALUE_TOO_LARGE",
      `these entries have more than ${PORTION_FIELDS} fields together: ask for fewer`,
    );
  }
}

/** To count so few would cost about as much as to deliver them. */
const UNCOUNTED_MAX = 16;

/** Of up to `countMax` entries that are delivered. `countAvailable`: undefined where the data is not at hand. */
export function weightOfPortion(countMax: number, countAvailable: (() => number) | undefined): number {
  const isCounted = countAvailable !== undefined && countMax > UNCOUNTED_MAX;
  return ITEM_WEIGHT.delivered * (isCounted ? Math.min(countMax, countAvailable()) : countMax);
}
