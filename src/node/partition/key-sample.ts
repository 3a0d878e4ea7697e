/**
 * Some of a partition's keys, chosen by chance, each with how many it stands for: what lies where is told without a look at
 * all of it. The keys are a trie, which is walked down from the root; where there are more branches than walks, some are
 * taken for all (Knuth, "Estimating the efficiency of backtrack programs", 1975). A few neighbours are taken at the end of
 * each walk, as they cost little.
 */
import type { Key } from "../../core/bytes.js";
import { sharedPrefix } from "../../core/shared-prefix.js";
import type { Random } from "../../ports/random.js";
import type { GroupStore, StoredValue } from "../../ports/storage-engine.js";

export interface SampledKey {
  readonly key: Key;
  /** Of the key and its record. */
  readonly sizeBytes: number;
  readonly standsFor: number;
}

type Measured = readonly [key: Key, sizeBytes: number];
type DataTable = Pick<GroupStore, "range">;

const WALKS = 4;
/** A branch with fewer keys is read whole. */
const NEIGHBOURS = 16;
/** An engine may copy each value or page that is passed. After so much, walks end where they are: the keys there stand for the rest. */
const READ_BYTES_MAX = 32 * 1024 * 1024;
const CODE_MAX = 0xff;

/** What a record takes, with what it leads to. `onRead` is told the size of whatever else is read to find that out. */
export type Measure = (stored: StoredValue, onRead: (sizeBytes: number) => void) => number;

const ownBytes: Measure = ({ start, end }) => end - start;

/**
 * `standsFor` adds up to the number of keys in the mean of many samples, and not in each. Takes about a millisecond, however
 * many there are.
 */
export function sampleKeys(
  table: DataTable,
  random: Pick<Random, "below">,
  measure = ownBytes,
): readonly SampledKey[] {
  const sample = new Sample(table, random, measure);
  sample.visit("", WALKS, 1);
  return sample.keys;
}

class Sample {
  readonly keys: SampledKey[] = [];
  readonly #table: DataTable;
  readonly #random: Pick<Random, "below">;
  readonly #measure: Measure;
  #leftBytes = READ_BYTES_MAX;

  constructor(table: DataTable, random: Pick<Random, "below">, measure: Measure) {
    this.#table = table;
    this.#random = random;
    this.#measure = measure;
  }

  /** Takes keys of a branch that stands for `standsFor` like it. */
  visit(prefix: Key, walks: number, standsFor: number): void {
    const neighbours = this.#readNeighbours(prefix);
    const add = ([key, sizeBytes]: Measured) => this.keys.push({ key, sizeBytes, standsFor });
    if (neighbours.length < NEIGHBOURS || this.#leftBytes <= 0) {
      neighbours.forEach(add);
      return;
    }
    const [[first]] = neighbours;
    const shared = sharedPrefix(prefix, first, (start) => this.#firstKey(prefix, start));
    if (first === shared) add(neighbours[0]);
    const branches = this.#branchesOf(shared);
    const taken = this.#choose(branches, walks);
    const walksEach = Math.max(1, Math.floor(walks / taken.length));
    for (const branch of taken) this.visit(branch, walksEach, (standsFor * branches.length) / taken.length);
  }

  /** The prefixes by one character longer that there are keys with. */
  #branchesOf(prefix: Key): Key[] {
    const branches: Key[] = [];
    let start = `${prefix}\0`;
    for (;;) {
      const key = this.#firstKey(prefix, start);
      if (key === undefined) return branches;
      branches.push(key.slice(0, prefix.length + 1));
      const code = key.charCodeAt(prefix.length);
      if (code === CODE_MAX) return branches;
      start = prefix + String.fromCharCode(code + 1);
    }
  }

  #firstKey(prefix: Key, start: Key): Key | undefined {
    for (const [key] of this.#table.range("data", { prefix, start, keysOnly: true })) return key;
    return undefined;
  }

  #readNeighbours(prefix: Key): Measured[] {
    const onRead = (sizeBytes: number): void => {
      this.#leftBytes -= sizeBytes;
    };
    const read: Measured[] = [];
    for (const [key, stored] of this.#table.range("data", { prefix })) {
      read.push([key, key.length + this.#measure(stored, onRead)]);
      onRead(stored.end - stored.start);
      if (read.length === NEIGHBOURS) break;
    }
    return read;
  }

  /** `count` of them, each with the same chance. */
  #choose(all: readonly Key[], count: number): readonly Key[] {
    if (all.length <= count) return all;
    const left = [...all];
    return Array.from({ length: count }, () => left.splice(this.#random.below(left.length), 1)[0]);
  }
}
