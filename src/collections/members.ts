/** Members with their scores in memory, as a command gathers them: a range of a sorted set, a union, an intersection. */
import { float64s } from "../core/columns.js";
import { sortedPlaces } from "../core/merge-sort.js";
import { countSized, type Work } from "../core/work.js";
import { ByteStrings } from "./byte-strings.js";
import { bytesIn, type Span } from "./node.js";

export class Members {
  readonly names: ByteStrings;
  #scores: Float64Array;

  /** `expected`: it grows when it gets more. */
  constructor(expected: number) {
    this.names = new ByteStrings(expected);
    this.#scores = float64s(expected);
  }

  get length(): number {
    return this.names.length;
  }

  /** Returns its number. Throws `VALUE_TOO_LARGE`. */
  add({ bytes, start, end }: Span, score: number): number {
    const { length } = this;
    this.names.push(bytes, start, end);
    if (length === this.#scores.length) {
      const larger = float64s(2 * length + 1);
      larger.set(this.#scores);
      this.#scores = larger;
    }
    this.#scores[length] = score;
    return length;
  }

  scoreAt(i: number): number {
    return this.#scores[i];
  }

  setScoreAt(i: number, score: number): void {
    this.#scores[i] = score;
  }

  each(visit: (member: Span, score: number) => void, membersAStep: number): Work {
    const visitAt = (i: number): number => {
      const member = this.names.at(i);
      visit(member, this.#scores[i]);
      return bytesIn(member);
    };
    return countSized(this.length, visitAt, membersAStep);
  }

  /** The same in the order of a sorted set. */
  *sorted(): Work<Members> {
    const { names, length } = this;
    const places = yield* sortedPlaces(this.#scores.subarray(0, length), (a, b) => names.compare(a, b));
    const sorted = new Members(length);
    yield* countSized(length, (i) => {
      const member = names.at(places[i]);
      sorted.add(member, this.#scores[places[i]]);
      return bytesIn(member);
    });
    return sorted;
  }
}
