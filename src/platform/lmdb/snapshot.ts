/** A group as of one commit, read chunk by chunk while later commits happen. */
import type { Bytes } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { AppliedState, GroupSnapshot } from "../../ports/storage-engine.js";
import { ChunkStream } from "../../storage/snapshot-chunk-stream.js";
import type { HeldRead } from "./binding.js";
import type { TreeCursor } from "./reader.js";

export class LmdbSnapshot implements GroupSnapshot {
  readonly applied: AppliedState;
  readonly #cursors: readonly TreeCursor[];
  readonly #chunks: ChunkStream;
  readonly #held: HeldRead;
  #released = false;

  /** Takes over `held`. */
  constructor(clock: Clock, applied: AppliedState, cursors: readonly TreeCursor[], held: HeldRead) {
    this.applied = applied;
    this.#held = held;
    this.#cursors = cursors;
    this.#chunks = new ChunkStream(clock, this.#cursors);
  }

  next(sizeBytes: number, recordsMax?: number): Promise<Bytes | undefined> {
    return this.#chunks.next(sizeBytes, recordsMax);
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.#chunks.close();
    for (const cursor of this.#cursors) cursor.close();
    this.#held.done();
  }
}
