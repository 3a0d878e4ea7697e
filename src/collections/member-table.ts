/**
 * Members of collections in memory, for unions and intersections: a hash table with open addressing, without a string or an
 * object for each. Members are numbered in the order in which they came, and stay where they lie.
 */
import { hashOf } from "./hashed-keys.js";
import { isSameSpan, type Span } from "./node.js";

/** A search that goes further has met members that were chosen for their hashes: the rest is found by name. */
const PROBES_MAX = 64;

export class MemberTable {
  /** By number. */
  readonly members: Span[] = [];
  /** Pairs of a hash and a number + 1; 0 is free. At most half are used. */
  readonly #places: Int32Array;
  readonly #mask: number;
  readonly #crowdedOut = new Map<string, number>();

  /** `countMax`: no more are added. */
  constructor(countMax: number) {
    const places = 2 ** Math.ceil(Math.log2(2 * countMax + 1));
    this.#places = new Int32Array(2 * places);
    this.#mask = places - 1;
  }

  /** The member's number; −1 when it is not there. */
  find(member: Span): number {
    return this.#search(member, false);
  }

  /** The member's number: the next one when it is new. */
  add(member: Span): number {
    return this.#search(member, true);
  }

  #search(member: Span, adds: boolean): number {
    const { bytes, start, end } = member;
    const places = this.#places;
    const hash = hashOf(bytes, start, end) | 0;
    for (let probe = 0; probe < PROBES_MAX; probe += 1) {
      const at = 2 * ((hash + probe) & this.#mask);
      const number = places[at + 1] - 1;
      if (number < 0 && !adds) return -1;
      if (number < 0) {
        places[at] = hash;
        places[at + 1] = this.members.push(member);
        return places[at + 1] - 1;
      }
      if (places[at] === hash && isSameSpan(bytes, start, end, this.members[number])) return number;
    }
    return this.#searchByName(bytes.latin1Slice(start, end), adds ? member : undefined);
  }

  #searchByName(name: string, added: Span | undefined): number {
    if (added !== undefined && !this.#crowdedOut.has(name)) {
      this.#crowdedOut.set(name, this.members.push(added) - 1);
    }
    return this.#crowdedOut.get(name) ?? -1;
  }
}
