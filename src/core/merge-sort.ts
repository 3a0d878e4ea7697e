/** A merge sort that can pause, for millions of items: none of them is an object. */
import { float64s, uint32s } from "./columns.js";
import { countUpTo, type Work } from "./work.js";

/** The first runs are sorted by insertion. */
const RUN_ITEMS = 8;
const MERGED_A_STEP = 4_096;

/** Of the items at two places, whose keys are the same: below 0 when the first comes first. */
type CompareTies = (a: number, b: number) => number;

/** Keys, and the places that they had at first. */
interface Columns {
  readonly keys: Float64Array;
  readonly places: Uint32Array;
}

/** The places of the keys, from that of the lowest on. No key is NaN. */
export function* sortedPlaces(keys: Float64Array, compareTies: CompareTies): Work<Uint32Array> {
  const { length } = keys;
  let from: Columns = { keys: float64s(length), places: uint32s(length) };
  let to: Columns = { keys: float64s(length), places: uint32s(length) };
  const runs = from;
  yield* countUpTo(length, (i) => insert(runs, i, keys[i], compareTies));
  for (let width = RUN_ITEMS; width < length; width *= 2) {
    const pass = new MergePass(from, to, width, compareTies);
    while (pass.advance()) yield;
    [from, to] = [to, from];
  }
  return from.places;
}

/** Puts the item of that place among those before it in its run. */
function insert({ keys, places }: Columns, place: number, key: number, compareTies: CompareTies): void {
  const start = place - (place % RUN_ITEMS);
  let at = place;
  for (; at > start; at -= 1) {
    if (keys[at - 1] === key ? compareTies(places[at - 1], place) <= 0 : keys[at - 1] < key) break;
    keys[at] = keys[at - 1];
    places[at] = places[at - 1];
  }
  keys[at] = key;
  places[at] = place;
}

/** Merges each two runs of `width` items into one. */
class MergePass {
  readonly #from: Columns;
  readonly #to: Columns;
  readonly #width: number;
  readonly #compareTies: CompareTies;
  /** The next to be written, and the next of the left run. */
  #next = 0;
  #left = 0;

  constructor(from: Columns, to: Columns, width: number, compareTies: CompareTies) {
    this.#from = from;
    this.#to = to;
    this.#width = width;
    this.#compareTies = compareTies;
  }

  /** Does one step. Returns whether there is more to do. */
  advance(): boolean {
    const { length } = this.#from.keys;
    const width = this.#width;
    const stop = Math.min(length, this.#next + MERGED_A_STEP);
    while (this.#next < stop) {
      const start = this.#next - (this.#next % (2 * width));
      if (this.#next === start) this.#left = start;
      this.#merge(Math.min(length, start + width), Math.min(length, start + 2 * width), stop);
    }
    return stop < length;
  }

  /** The left run ends at `middle`, and the right one at `end`. */
  #merge(middle: number, end: number, stop: number): void {
    const { keys, places } = this.#from;
    const { keys: toKeys, places: toPlaces } = this.#to;
    let left = this.#left;
    let next = this.#next;
    let right = middle + next - left;
    for (const last = Math.min(end, stop); next < last; next += 1) {
      const isLeftFirst =
        right === end ||
        (left < middle &&
          (keys[left] === keys[right]
            ? this.#compareTies(places[left], places[right]) <= 0
            : keys[left] < keys[right]));
      const taken = isLeftFirst ? left++ : right++;
      toKeys[next] = keys[taken];
      toPlaces[next] = places[taken];
    }
    this.#left = left;
    this.#next = next;
  }
}
