/**
 * How much of its messages a node has under way to another. That one may get all of it in one turn, with Raft's frames behind it:
 * so bytes are bounded, and frames too, as a short one takes as long as a hundred bytes more.
 */
import type { Taken } from "./frames.js";

const WINDOW_BYTES = 1024 * 1024;
export const WINDOW_FRAMES = 8_192;
/** The receiver speaks up when it has taken a quarter of either. */
const TAKEN_BYTES = WINDOW_BYTES / 4;
const TAKEN_FRAMES = WINDOW_FRAMES / 4;

/** The sender's side. */
export class MessageWindow {
  #bytes = 0;
  /** Undefined while the other is not known to count them: an earlier node speaks up for bytes only. */
  #frames: number | undefined;

  /** Whether more is under way than the other would take without a word. */
  get awaitsWord(): boolean {
    return this.#bytes >= TAKEN_BYTES || (this.#frames ?? 0) >= TAKEN_FRAMES;
  }

  /** From now on: what was sent before may have come too early to be counted there. */
  countFrames(): void {
    this.#frames = 0;
  }

  ignoreFrames(): void {
    this.#frames = undefined;
  }

  hasRoom(sizeBytes: number): boolean {
    if (this.#bytes === 0) return true;
    return this.#bytes + sizeBytes <= WINDOW_BYTES && (this.#frames ?? 0) < WINDOW_FRAMES;
  }

  onSent(sizeBytes: number): void {
    this.#bytes += sizeBytes;
    if (this.#frames !== undefined) this.#frames += 1;
  }

  onTaken({ bytes, frames }: Taken): void {
    this.#bytes = Math.max(0, this.#bytes - bytes);
    if (this.#frames !== undefined) this.#frames = Math.max(0, this.#frames - frames);
  }
}

/** The receiver's side: what it has taken, and not said yet. */
export class TakenMessages {
  #bytes = 0;
  #frames = 0;

  /** Returns what is to be said now, if anything. */
  add(sizeBytes: number): Taken | undefined {
    this.#bytes += sizeBytes;
    this.#frames += 1;
    if (this.#bytes < TAKEN_BYTES && this.#frames < TAKEN_FRAMES) return undefined;
    const taken = { bytes: this.#bytes, frames: this.#frames };
    this.#bytes = 0;
    this.#frames = 0;
    return taken;
  }
}
