/**
 * Tells whether the store is *cold*: its lookups wait for the disk. Nobody can ask that of a page, so it goes by the counters of
 * the process. Page faults make a store cold. They end once pages are preloaded; so it stays cold while its reads are
 * slow, and the process reads from a disk. Either alone may have other reasons.
 *
 * Time does not count: a store that nobody asks gets no warmer.
 */
import { pageCacheRoomBytes } from "../../memory.js";
import type { DataFile } from "./data-file.js";

/** What is left out goes by the system. */
export interface CacheSizes {
  /** A smaller file is never cold. */
  readonly fileBytesMin?: number;
  /** About what the page cache can keep of the file. */
  readonly roomBytes?: number;
}

/** Since the process began. */
interface Counters {
  readonly majorFaults: number;
  readonly readBytes: number;
}

/** On other systems the counters mean other things. */
const FILE_BYTES_MIN = process.platform === "linux" ? 64 * 1024 * 1024 : Number.POSITIVE_INFINITY;
const SECTOR_BYTES = 512;

function processCounters(): Counters {
  const { majorPageFault, fsRead } = process.resourceUsage();
  return { majorFaults: majorPageFault, readBytes: fsRead * SECTOR_BYTES };
}

const LOOKUPS_A_LOOK = 32;
const LOOKUPS_A_WINDOW = 4_096;
/** In a window. They take about as long as preloading all its keys does. */
const MISSES_MIN = 16;
const PAGE_BYTES = 4_096;

type WatchedFile = Pick<DataFile, "sizeBytes" | "takeSlowReads">;

export class CacheWatch {
  readonly #file: WatchedFile;
  readonly #sizes: CacheSizes;
  readonly #counters: () => Counters;
  #state: "warm" | "warming" | "beyond memory" = "warm";
  /** In this window, and the counters at its start. */
  #lookups = 0;
  #slowReads = 0;
  #before: Counters;

  /** It begins cold: the machine may have just been started. */
  constructor(file: WatchedFile, sizes: CacheSizes = {}, counters = processCounters) {
    this.#file = file;
    this.#sizes = sizes;
    this.#counters = counters;
    this.#before = counters();
    this.#judge(true);
  }

  get isCold(): boolean {
    return this.#state !== "warm";
  }

  /** It is cold, and will stay so: whatever is read in vain pushes something else out. */
  get isBeyondMemory(): boolean {
    return this.#state === "beyond memory";
  }

  noteLookup(): void {
    this.#lookups += 1;
    if (this.#lookups % LOOKUPS_A_LOOK === 0) this.#look();
  }

  /** Of other threads. */
  noteSlowReads(count: number): void {
    this.#slowReads += count;
  }

  #look(): void {
    this.#slowReads += this.#file.takeSlowReads();
    const now = this.#counters();
    const faults = now.majorFaults - this.#before.majorFaults;
    const pages = (now.readBytes - this.#before.readBytes) / PAGE_BYTES;
    const hasMissed = Math.max(faults, Math.min(pages, this.#slowReads)) >= MISSES_MIN;
    if (this.#lookups < LOOKUPS_A_WINDOW && (this.isCold || !hasMissed)) return;
    this.#lookups = 0;
    this.#slowReads = 0;
    this.#before = now;
    this.#judge(hasMissed);
  }

  #judge(hasMissed: boolean): void {
    this.#state = "warm";
    if (!hasMissed || this.#file.sizeBytes < (this.#sizes.fileBytesMin ?? FILE_BYTES_MIN)) return;
    const { roomBytes = pageCacheRoomBytes() } = this.#sizes;
    this.#state = this.#file.sizeBytes > roomBytes ? "beyond memory" : "warming";
  }
}
