/** LMDB's file, read by system calls: these fetch what is asked for, where a fault in the map fetches all around it, too. */

import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { allocOwnBytes, type Bytes } from "../../../core/bytes.js";
import { DATA_FILE } from "../environment.js";
import { type ReadableFile } from "../meta-page.js";

/** No disk answers so soon, and the page cache hardly ever takes so long. */
const CACHED_MS_MAX = 0.05;
const AROUND_BYTES = 256 * 1024;

export class DataFile implements ReadableFile {
  /** After a short read that came from the disk, its surroundings are read as well. */
  readsAround = false;
  readonly #descriptor: number;
  #isClosed = false;
  #slowReads = 0;
  #around: Bytes | undefined;

  /** `path`: of the environment. */
  constructor(path: string) {
    this.#descriptor = openSync(join(path, DATA_FILE), "r");
  }

  get sizeBytes(): number {
    return fstatSync(this.#descriptor).size;
  }

  read(target: Bytes, positionBytes: number): void {
    const beganMs = performance.now();
    readSync(this.#descriptor, target, 0, target.length, positionBytes);
    if (performance.now() - beganMs < CACHED_MS_MAX) return;
    this.#slowReads += 1;
    if (!this.readsAround || target.length >= AROUND_BYTES) return;
    this.#around ??= allocOwnBytes(AROUND_BYTES);
    readSync(this.#descriptor, this.#around, 0, AROUND_BYTES, positionBytes - (positionBytes % AROUND_BYTES));
  }

  /** Those since the last call that may have come from the disk. */
  takeSlowReads(): number {
    const count = this.#slowReads;
    this.#slowReads = 0;
    return count;
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }
}
