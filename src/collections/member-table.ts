/**
 * Members of collections in memory, for unions and intersections: a hash table with open addressing, without a string or an
 * object for each. Members are numbered in the order in which they came, and stay where they lie.
 */
import { hashOf } from "./hashed-keys.js";
import { isSameSpan, type Span } from "./node.js";

/** A longer one is found by name: V8 hashes a string faster. */
export const SHORT_MEMBER_BYTES_MAX = 128;
/** V8 hashes a longer string by its length alone. */
const NAME_BYTES_MAX = 16_383;
/** A search that goes further has met members that were chosen for their hashes: the rest is found by name, too. */
const PROBES_MAX = 64;

export class MemberTable {
  /** By number. */
  members: Span[] = [];
  /** Pairs of a hash and a number + 1; 0 is free. At most half are used. */
  #places: Int32Array;
  readonly #byName = new Map<string, number>();

  /** `count`: it grows when it gets more. */
  constructor(count: number) {
    this.#places = new Int32Array(4 * 2 ** Math.ceil(Math.log2(count + 1)));
  }

  /** The member's number; −1 when it is not there. */
  find(member: Span): number {
    return this.#search(member, false);
  }

  /** The member's number: the next one when it is new. */
  add(member: Span): number {
    if (4 * this.members.length === this.#places.length) this.#grow();
    return this.#search(member, true);
  }

  #grow(): void {
    const { members } = this;
    this.members = [];
    this.#places = new Int32Array(2 * this.#places.length);
    this.#byName.clear();
    for (const member of members) this.#search(member, true);
  }

  #search(member: Span, adds: boolean): number {
    const { bytes, start, end } = member;
    const sizeBytes = end - start;
    if (sizeBytes > SHORT_MEMBER_BYTES_MAX && sizeBytes <= NAME_BYTES_MAX)
      return this.#searchByName(member, adds);
    const places = this.#places;
    const hash = hashOf(bytes, start, end) | 0;
    for (let probe = 0; probe < PROBES_MAX; probe += 1) {
      const at = ((hash + probe) << 1) & (places.length - 1);
      const number = places[at + 1] - 1;
      if (number < 0 && !adds) return -1;
      if (number < 0) {
        places[at] = hash;
        places[at + 1] = this.members.push(member);
        return places[at + 1] - 1;
      }
      if (places[at] === hash && isSameSpan(bytes, start, end, this.members[number])) return number;
    }
    return this.#searchByName(member, adds);
  }

  #searchByName(member: Span, adds: boolean): number {
    const name = member.bytes.latin1Slice(member.start, member.end);
    if (adds && !this.#byName.has(name)) this.#byName.set(name, this.members.push(member) - 1);
    return this.#byName.get(name) ?? -1;
  }
}
