/**
 * About how large this node's replicas are, to be told to the others (sizes.ts): the number of their entries, by the mean
 * size of some of them. That is looked up again when the number has changed much, or a while has passed.
 */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { GroupStore, TableName } from "../../ports/storage-engine.js";
import { sampleKeys } from "../partition/key-sample.js";

export interface SizedReplica {
  readonly group: GroupId;
  readonly store: Pick<GroupStore, "count" | "range">;
  /** Of a snapshot that it is being sent. */
  readonly receivedBytes?: number;
}

interface Sampled {
  readonly atMs: number;
  readonly entries: number;
  /** By table. */
  readonly meanBytes: readonly number[];
}

/** Keys, and the pages of large collections. */
const TABLES: readonly TableName[] = ["data", "meta"];
/** Each takes some milliseconds. */
const SAMPLES_AT_ONCE = 2;
const SAMPLE_AGAIN_MS = 60_000;
const SAMPLE_AGAIN_TIMES = 1.5;
/** What has not changed is told again after so long, for whoever has missed it. */
const TELL_AGAIN_MS = 10_000;
/** The same data give the same size. */
const NO_CHANCE = { below: (count: number): number => count >> 1 };

export class OwnSizes {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #sampled = new Map<GroupId, Sampled>();
  readonly #told = new Map<GroupId, number>();
  #toldAllMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Somebody has yet to hear of them all. */
  tellAll(): void {
    this.#toldAllMs = Number.NEGATIVE_INFINITY;
  }

  /** `[group, bytes, …]` of those that there is something to tell of. */
  news(replicas: readonly SizedReplica[]): number[] {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#toldAllMs >= TELL_AGAIN_MS) {
      this.#toldAllMs = nowMs;
      this.#told.clear();
    }
    this.#sample(replicas, nowMs);
    return replicas.flatMap(({ group, store, receivedBytes = 0 }) => {
      const meanBytes = this.#sampled.get(group)?.meanBytes;
      if (meanBytes === undefined) return [];
      const heldBytes = TABLES.reduce((sum, table, i) => sum + store.count(table) * meanBytes[i], 0);
      const bytes = Math.round(Math.max(heldBytes, receivedBytes));
      if (this.#told.get(group) === bytes) return [];
      this.#told.set(group, bytes);
      return [group, bytes];
    });
  }

  /** Those that have waited longest. Replicas that are gone are forgotten. */
  #sample(replicas: readonly SizedReplica[], nowMs: number): void {
    const kept = new Map<GroupId, Sampled>();
    const due: (SizedReplica & Pick<Sampled, "atMs" | "entries">)[] = [];
    for (const { group, store } of replicas) {
      const entries = TABLES.reduce((sum, table) => sum + store.count(table), 0);
      const known = entries === 0 ? { atMs: nowMs, entries, meanBytes: [0, 0] } : this.#sampled.get(group);
      if (known !== undefined) kept.set(group, known);
      if (known === undefined || isOutdated(known, entries, nowMs))
        due.push({ group, store, entries, atMs: known?.atMs ?? -1 });
    }
    for (const { group, store, entries } of due.sort((a, b) => a.atMs - b.atMs).slice(0, SAMPLES_AT_ONCE))
      kept.set(group, { atMs: nowMs, entries, meanBytes: TABLES.map((table) => meanBytesIn(store, table)) });
    this.#sampled = kept;
  }
}

const isOutdated = (known: Sampled, entries: number, nowMs: number): boolean =>
  nowMs - known.atMs >= SAMPLE_AGAIN_MS ||
  Math.max(entries, known.entries) > SAMPLE_AGAIN_TIMES * Math.min(entries, known.entries);

function meanBytesIn(store: SizedReplica["store"], table: TableName): number {
  const sample = sampleKeys({ range: (_, options) => store.range(table, options) }, NO_CHANCE);
  const entries = sample.reduce((sum, { standsFor }) => sum + standsFor, 0);
  const bytes = sample.reduce((sum, { sizeBytes, standsFor }) => sum + sizeBytes * standsFor, 0);
  return entries === 0 ? 0 : bytes / entries;
}
