/**
 * Collections that are stored part by part. The first part replaces what its key holds, and the others go behind it. A node
 * cannot tell whether the items before a part are old or new, so the sender must see to it.
 *
 * Invariant: a part is sent only when this run has stored all parts before it. So a key holds what it held before, or a
 * beginning of the new collection, and never some of both.
 */
import { type Bytes, type Key, latin1ToBytes } from "../../core/bytes.js";
import { shorten } from "../../core/text.js";
import type { CollectionPlace, LoadRecord } from "./formats/records.js";

const KEY_LENGTH_SHOWN = 100;

/** One collection on its way; all its parts share it. */
export interface Fill {
  readonly key: Key;
  /** Of its first part: a load that is cut short goes on from there. */
  readonly line: number;
  /** What its first part did to the key; undefined until that is stored. */
  stored: "created" | "replaced" | undefined;
  /** Of the key, when its latest part was stored. */
  version: number;
  /** One of its parts has failed: no later one is sent. */
  hasFailed: boolean;
  /** A part has failed, or could not be read: it does not count as stored. */
  isIncomplete: boolean;
}

export interface FillPart extends CollectionPlace {
  readonly fill: Fill;
  /** The record before it was not the part before it. */
  readonly isBehindGap: boolean;
}

/** Tells which collection a record belongs to. The parts of one follow each other, so only the last one is remembered. */
export class Fills {
  #last: Fill | undefined;
  #isBehindGap = false;

  /** Takes every record, in order. Undefined for one that holds no items. */
  partOf({ line, key: bytes, keyStart, keyEnd, collection }: LoadRecord): FillPart | undefined {
    if (collection === undefined) {
      this.#last = undefined;
      return undefined;
    }
    const key = bytes.latin1Slice(keyStart, keyEnd);
    const begun = collection.after > 0 && this.#last?.key === key ? this.#last : undefined;
    const isBehindGap = collection.after > 0 && (begun === undefined || this.#isBehindGap);
    this.#last = begun ?? { key, line, stored: undefined, version: 0, hasFailed: false, isIncomplete: false };
    this.#isBehindGap = false;
    return { ...collection, fill: this.#last, isBehindGap };
  }

  /** A line could not be read. It may have been a part. Returns the collection that it is known to be one of. */
  noteGap(partOf: Bytes | undefined): Fill | undefined {
    this.#isBehindGap = true;
    return partOf !== undefined && this.#last?.key === partOf.latin1Slice() ? this.#last : undefined;
  }
}

/** A further part of a list replaces all behind its place, and so would cut off what somebody has pushed meanwhile. */
export const conditionOf = ({
  type,
  after,
  fill,
}: FillPart): readonly [condition: string, version: number] =>
  type === "list" && after > 0 ? ["match", fill.version] : ["any", 0];

export const CHANGED_MEANWHILE = "somebody else has changed the list meanwhile";

export const gapReason = ({ after }: CollectionPlace): string =>
  `these items are not right behind the ${after} before them`;

/** The reason why a part has failed, and what that leaves of its key. */
export function describeFailure({ fill, after }: FillPart, reason: string): string {
  if (after === 0) return reason;
  const name = JSON.stringify(shorten(latin1ToBytes(fill.key).utf8Slice(), KEY_LENGTH_SHOWN));
  return `${reason}; ${name} ${fill.stored === undefined ? "does not get them" : "is left incomplete"}`;
}
