/**
 * A read of several keys that takes more than one turn of the event loop may answer. It looks at some of them in each
 * turn, keeps what it finds, and follows the paths in it. Only those into large documents wait for the end, to share walks.
 *
 * It shows one moment all the same: that at which it came, or, in a single partition, began. An entry written since is
 * not taken for one of then (`entryOf`), and the read starts anew. Large values that it has copied serve again where they have not
 * changed, so that one busy key among large ones costs little.
 */
import { resolveIn } from "../../../commands/look.js";
import { type EntryLookup, findAll, SHARED_LOOKUPS_MIN } from "../../../commands/look-all.js";
import type { Entry, Resolved } from "../../../commands/types.js";
import { BlockCopies } from "../../../core/block-copies.js";
import type { Key } from "../../../core/bytes.js";
import type { MinikeyError } from "../../../core/errors.js";
import { asReply } from "../../protocol/refusal.js";
import type { EntryHere } from "./local-reads.js";
import type { LocalPartition, LocalRead } from "./read-turn.js";

/** Work of one step, counted in bytes to copy: a good half of a millisecond. */
const STEP_BYTES = 512 * 1024;
/** Looking for a key takes as long as copying so many. */
const KEY_BYTES = 256;
/** Such a value is copied each time that it is named: to remember it would cost more. */
const SMALL_BYTES_MAX = 256;
const BLOCK_BYTES = 4 * 1024;

/** A path into a large document. */
interface Walk extends EntryLookup {
  readonly meaning: number;
  /** Which of the results is its own. */
  readonly position: number;
}

export class LongRead {
  readonly read: LocalRead;
  /** Of a single partition: what it had applied when the read began. */
  readonly floor: number | undefined;
  /** How often it has started. */
  readonly tries: number;
  /** One for each path so far. */
  readonly #results: (Resolved | undefined)[] = [];
  readonly #walks: Walk[] = [];
  /** Large values that were found since it has started. */
  readonly #large = new Map<Key, Entry>();
  /** The same, of earlier tries too. */
  readonly #copies: Map<Key, Entry>;
  readonly #blocks = new BlockCopies(BLOCK_BYTES);
  #smallBytes = 0;
  #largeBytes: number;
  /** Of the step at hand. */
  #work = 0;
  /** It waits until others have ended. */
  isPaused = false;

  constructor(read: LocalRead, floor: number | undefined, earlier: LongRead | undefined) {
    this.read = read;
    this.tries = (earlier?.tries ?? 0) + 1;
    this.#copies = earlier === undefined ? new Map() : earlier.#copies;
    this.#largeBytes = earlier === undefined ? 0 : earlier.#largeBytes;
    this.floor = floor;
  }

  /** What the copies take. */
  get keptBytes(): number {
    return this.#smallBytes + this.#largeBytes;
  }

  get isComplete(): boolean {
    return this.read.first + this.#results.length === this.read.end;
  }

  /** Looks at the next keys. Returns how much work that was, in bytes, or undefined when an entry is not here. */
  step(entryOf: (key: Key, place: LocalPartition) => EntryHere): number | undefined {
    const { paths, places } = this.read.turn;
    for (this.#work = 0; !this.isComplete && this.#work < STEP_BYTES; ) {
      const path = this.read.first + this.#results.length;
      const longest = paths.longestKeyOf(path);
      const firstKey = paths.firstKeyOf(path);
      let result: Resolved | undefined;
      for (let at = paths.firstKeyOf(path + 1) - 1; at >= firstKey; at -= 1) {
        const key = longest.slice(0, paths.lengthOfKey(path, at));
        const known = this.#large.get(key);
        const entry = known ?? entryOf(key, places[at]);
        if (entry === "not here") return undefined;
        this.#work += KEY_BYTES;
        if (entry === undefined) continue;
        result = this.#follow(path, at, known ?? this.#keep(key, entry));
        // Keys behind the first that exists decide about nothing.
        break;
      }
      this.#results.push(result);
    }
    return this.#work;
  }

  /** Of a complete one: what its paths lead to. */
  finish(): readonly (Resolved | undefined)[] | MinikeyError {
    try {
      for (const [i, found] of findAll(this.#walks).entries()) {
        const { entry, meaning, position } = this.#walks[i];
        const { type, version, expiresAtMs, bytes } = entry;
        this.#results[position] = { meaning, type, version, expiresAtMs, found, bytes };
      }
      return this.#results;
    } catch (error) {
      return asReply(error);
    }
  }

  /** Where the path leads in the entry of its key `at`. Undefined when that is left to `finish`. */
  #follow(path: number, at: number, entry: Entry): Resolved | undefined {
    const { turn, first, end } = this.read;
    const { paths } = turn;
    const meaning = paths.firstKeyOf(path + 1) - 1 - at;
    const mayShare = entry.type === "json" && !isSmall(entry) && end - first >= SHARED_LOOKUPS_MIN;
    if (!mayShare || !paths.wayBehind(path, at).next())
      return resolveIn(entry, paths.wayBehind(path, at), meaning);
    this.#walks.push({
      entry,
      path: paths.candidatesAt(path).pathAt(meaning),
      meaning,
      position: path - first,
    });
    return undefined;
  }

  /** The entry in memory that stays as it is. */
  #keep(key: Key, entry: Entry): Entry {
    const sizeBytes = entry.end - entry.start;
    if (isSmall(entry)) {
      this.#smallBytes += sizeBytes;
      return this.#copy(entry);
    }
    const known = this.#copies.get(key);
    const copy = known?.version === entry.version ? known : this.#copy(entry);
    this.#large.set(key, copy);
    this.#copies.set(key, copy);
    this.#largeBytes += sizeBytes - (known === undefined ? 0 : known.end - known.start);
    return copy;
  }

  #copy(entry: Entry): Entry {
    const { type, version, expiresAtMs } = entry;
    const { bytes, start, end } = this.#blocks.of(entry.bytes, entry.start, entry.end);
    this.#work += end - start;
    return { type, bytes, start, end, expiresAtMs, version };
  }
}

const isSmall = ({ start, end }: Entry): boolean => end - start <= SMALL_BYTES_MAX;
