/**
 * About how large each open group of an engine is, cheaply enough to be asked twice a second: the number of its entries, by
 * the size that is typical of its keyspace. That is the median of a few entries of several partitions, so that some huge
 * values are not taken for the rule; it is looked up again when the keyspace has grown or shrunk by half, and from time to time.
 */
import type { Key } from "../core/bytes.js";
import { type GroupId, keyspaceOf } from "../core/ids.js";
import type { StoredValue } from "../ports/storage-engine.js";

/** What a table knows without reading anything, and a way to its first entries. */
export interface TableOutline {
  readonly count: number;
  /** Of writes that `count` does not know yet. */
  readonly unsavedBytes: number;
  entries(): Iterable<readonly [Key, StoredValue]>;
}

export interface OutlinedGroup {
  readonly group: GroupId;
  /** By table number. */
  readonly tables: readonly { outline(): TableOutline }[];
}

/** What the entries of all groups together take, as far as the engine knows. */
export interface SizeBounds {
  readonly bytesMin: number;
  readonly bytesMax: number;
}

/** One table of the partitions of one keyspace. */
interface Kind {
  count: number;
  readonly parts: { readonly group: GroupId; readonly outline: TableOutline }[];
}

const PARTITIONS_SEEN = 5;
const ENTRIES_SEEN = 3;
/** An engine may copy each value that is passed. Beyond this, one entry of each partition will do, and no further kind. */
const READ_BYTES_MAX = 1024 * 1024;
/** Until it has been looked up. */
const ASSUMED_BYTES = 100;
const LOOK_AGAIN_TIMES = 1.5;
const LOOK_AGAIN_CALLS = 120;

interface Typical {
  readonly bytes: number;
  /** When it was looked up: the entries of its kind, and the calls so far. */
  readonly count: number;
  readonly call: number;
}

export class SizeEstimates {
  #typical = new Map<string, Typical>();
  #calls = 0;
  #readBytes = 0;

  of(groups: Iterable<OutlinedGroup>, { bytesMin, bytesMax }: SizeBounds): Map<GroupId, number> {
    const kinds = kindsOf(groups);
    this.#lookUp(kinds);
    const parts = [...kinds].flatMap(([name, kind]) => {
      // One that is taken far too large is not to make nothing of the others.
      const typicalBytes = Math.min(
        this.#typical.get(name)?.bytes ?? ASSUMED_BYTES,
        bytesMax / Math.max(1, kind.count),
      );
      return kind.parts.map(({ group, outline }) => ({
        group,
        outline,
        bytes: outline.count * typicalBytes,
      }));
    });
    const allBytes = parts.reduce((sum, { bytes }) => sum + bytes, 0);
    const scale = allBytes === 0 ? 0 : Math.min(bytesMax, Math.max(bytesMin, allBytes)) / allBytes;
    const sizes = new Map<GroupId, number>();
    for (const { group, outline, bytes } of parts)
      sizes.set(group, (sizes.get(group) ?? 0) + Math.round(bytes * scale) + outline.unsavedBytes);
    return sizes;
  }

  #lookUp(kinds: ReadonlyMap<string, Kind>): void {
    const before = this.#typical;
    this.#typical = new Map();
    this.#readBytes = 0;
    this.#calls += 1;
    for (const [name, kind] of kinds) {
      const { count } = kind;
      if (count === 0) continue;
      let known = before.get(name);
      const isDue = known === undefined || this.#isOutdated(known, count);
      if (isDue && this.#readBytes < READ_BYTES_MAX)
        known = { count, call: this.#calls, bytes: this.#medianOf(kind) };
      if (known !== undefined) this.#typical.set(name, known);
    }
  }

  #isOutdated(known: Typical, count: number): boolean {
    const isOther = Math.max(count, known.count) > LOOK_AGAIN_TIMES * Math.min(count, known.count);
    return isOther || this.#calls - known.call >= LOOK_AGAIN_CALLS;
  }

  #medianOf({ parts }: Kind): number {
    const sizes: number[] = [];
    for (const { outline } of parts.filter((part) => part.outline.count > 0).slice(0, PARTITIONS_SEEN)) {
      const enough = sizes.length + ENTRIES_SEEN;
      for (const [key, { start, end }] of outline.entries()) {
        this.#readBytes += end - start;
        if (sizes.push(key.length + end - start) === enough || this.#readBytes >= READ_BYTES_MAX) break;
      }
    }
    return sizes.sort((a, b) => a - b)[(sizes.length - 1) >> 1] ?? ASSUMED_BYTES;
  }
}

function kindsOf(groups: Iterable<OutlinedGroup>): Map<string, Kind> {
  const kinds = new Map<string, Kind>();
  for (const { group, tables } of groups) {
    tables.forEach((table, number) => {
      const name = `${keyspaceOf(group)} ${number}`;
      const kind = kinds.get(name) ?? { count: 0, parts: [] };
      const outline = table.outline();
      kind.count += outline.count;
      kind.parts.push({ group, outline });
      kinds.set(name, kind);
    });
  }
  return kinds;
}
