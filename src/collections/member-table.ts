/**
 * Members in memory that are found by their names, for unions and intersections: a hash table with open addressing. They are
 * numbered in the order in which they came.
 */
import { assert } from "../core/assert.js";
import { countSized, type Work } from "../core/work.js";
import { hashOf } from "./hashed-keys.js";
import { Members } from "./members.js";
import { bytesIn, type Span } from "./node.js";

/** A search that goes further has met members that were chosen for their hashes: the rest is found by name. */
const PROBES_MAX = 64;
const NONE = -1;

export class MemberTable {
  readonly members: Members;
  /** Pairs of a hash and a number + 1; 0 is free. At most half are used. */
  #places = new Int32Array(0);
  readonly #byName = new Map<string, number>();

  /** `expected`: about how many it gets. */
  constructor(expected: number) {
    this.members = new Members(expected);
  }

  /** Makes room for so many more. */
  *reserve(count: number): Work {
    const { names, length } = this.members;
    if (4 * (length + count) < this.#places.length) return;
    this.#places = new Int32Array(4 * 2 ** Math.ceil(Math.log2(length + count + 1)));
    this.#byName.clear();
    yield* countSized(length, (i) => {
      const member = names.at(i);
      this.#search(member, i);
      return bytesIn(member);
    });
  }

  /** The member's number; −1 when it is not there. */
  find(member: Span): number {
    return this.#search(member, NONE);
  }

  /** The member's number. One that is new gets the next, and the score. */
  add(member: Span, score: number): number {
    const next = this.members.length;
    assert(4 * next < this.#places.length, "there is room for member %", next);
    const number = this.#search(member, next);
    return number === next ? this.members.add(member, score) : number;
  }

  /** `own`: the number that it gets when it is not there. */
  #search(member: Span, own: number): number {
    const { bytes, start, end } = member;
    const places = this.#places;
    const hash = hashOf(bytes, start, end) | 0;
    for (let probe = 0; probe < PROBES_MAX; probe += 1) {
      const at = ((hash + probe) << 1) & (places.length - 1);
      const number = places[at + 1] - 1;
      if (number === NONE) {
        if (own === NONE) return NONE;
        places[at] = hash;
        places[at + 1] = own + 1;
        return own;
      }
      if (places[at] === hash && this.members.names.isAt(number, member)) return number;
    }
    return this.#searchByName(member, own);
  }

  #searchByName(member: Span, own: number): number {
    const name = member.bytes.latin1Slice(member.start, member.end);
    if (own !== NONE && !this.#byName.has(name)) this.#byName.set(name, own);
    return this.#byName.get(name) ?? NONE;
  }
}
