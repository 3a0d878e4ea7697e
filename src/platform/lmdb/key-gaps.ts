/**
 * Stretches of a table's keys in which a range has found nothing but tombstones. These stay in the overlays until a checkpoint
 * has saved them; later ranges jump over them (docs/adr/0010).
 *
 * Invariants:
 * - No key in a gap has a value.
 * - Gaps neither overlap nor touch.
 */
import type { Key } from "../../core/bytes.js";

/** Greater than every key, whose characters are bytes. */
export const BEHIND_ALL_KEYS: Key = "\u0100";

/** The smallest key behind this one. */
export const behind = (key: Key): Key => `${key}\0`;

/** Fewer tombstones between two values are passed as quickly as the cursors jump. */
export const GAP_TOMBSTONES_MIN = 16;
/** Each write is compared with all. */
const GAPS_MAX = 8;

interface Gap {
  readonly from: Key;
  /** Not in it. */
  readonly to: Key;
  /** About so many were passed in it since the last checkpoint. */
  readonly tombstones: number;
  /** By a range, since the last checkpoint. */
  isUsed: boolean;
}

export class KeyGaps {
  #gaps: Gap[] = [];

  /** Where the gap ends that the key is in; undefined when it is in none. */
  endOf(key: Key): Key | undefined {
    const gap = this.#gapAt(key);
    if (gap !== undefined) gap.isUsed = true;
    return gap?.to;
  }

  #gapAt(key: Key): Gap | undefined {
    for (const gap of this.#gaps) if (key < gap.to && key >= gap.from) return gap;
    return undefined;
  }

  /** No key from `from` to before `to` has a value. */
  add(from: Key, to: Key, tombstones: number): void {
    const isApart = (gap: Gap): boolean => gap.to < from || gap.from > to;
    const joined = this.#gaps.filter((gap) => !isApart(gap));
    const gap = joined.reduce(union, { from, to, tombstones, isUsed: true });
    this.#gaps = [gap, ...fullest(this.#gaps.filter(isApart), GAPS_MAX - 1)];
  }

  /**
   * The key gets a value, which splits its gap. Each part counts as half, so a run of writes soon stops making new ones.
   * The front stays however little it holds: lists that are taken from at their front grow at their end.
   */
  onWrite(key: Key): void {
    const gap = this.#gapAt(key);
    if (gap === undefined) return;
    const tombstones = gap.tombstones / 2;
    const gaps = this.#gaps.filter((other) => other !== gap);
    if (tombstones >= GAP_TOMBSTONES_MIN) gaps.push({ ...gap, from: behind(key), tombstones });
    gaps.push({ ...gap, to: key, tombstones });
    this.#gaps = fullest(gaps.filter(isStretch), GAPS_MAX);
  }

  /** Most tombstones are gone. Gaps that no range has used would only slow writes down. */
  onCheckpoint(): void {
    this.#gaps = this.#gaps
      .filter(({ isUsed }) => isUsed)
      .map(({ from, to }) => ({ from, to, tombstones: 0, isUsed: false }));
  }

  clear(): void {
    this.#gaps = [];
  }
}

const isStretch = ({ from, to }: Gap): boolean => from < to;

const fullest = (gaps: Gap[], count: number): Gap[] =>
  gaps.sort((a, b) => b.tombstones - a.tombstones).slice(0, count);

const union = (a: Gap, b: Gap): Gap => ({
  from: a.from < b.from ? a.from : b.from,
  to: a.to > b.to ? a.to : b.to,
  tombstones: a.tombstones + b.tombstones,
  isUsed: true,
});
