/**
 * The compressor of simulated nodes: each run of one byte becomes that byte and its count. zlib's output differs from one processor
 * to another, and with it would a life.
 *
 * ```
 *   0 … 127     n + 1 bytes follow as they are
 *   128 … 255   the next byte, n − 127 times
 * ```
 */
import { ByteWriter } from "../../src/codec/byte-writer.js";
import { allocOwnBytes, type Bytes } from "../../src/core/bytes.js";
import { pause, type TimerClock } from "../../src/core/pause.js";
import type { Compressor } from "../../src/ports/compressor.js";

const RUN = 128;
const RUN_BYTES_MIN = 3;
/** Batches of different lengths take different times, and so pass each other. */
const TIMES_MS = [0, 1, 0, 2, 0, 0, 1, 8];

export class RunLengths implements Compressor {
  readonly #clock: TimerClock;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  async compress(bytes: Bytes): Promise<Bytes> {
    await pause(this.#clock, TIMES_MS[bytes.length % TIMES_MS.length]);
    const writer = new ByteWriter();
    for (let at = 0, count = 0; at < bytes.length; at += count) {
      count = runAt(bytes, at);
      const isRun = count >= RUN_BYTES_MIN;
      while (!isRun && count < RUN && at + count < bytes.length && runAt(bytes, at + count) < RUN_BYTES_MIN)
        count += 1;
      writer.u8((isRun ? RUN : 0) + count - 1);
      writer.raw(bytes, at, at + (isRun ? 1 : count));
    }
    return writer.toBytes();
  }

  expand(compressed: Bytes, sizeBytes: number): Bytes | undefined {
    const bytes = allocOwnBytes(sizeBytes);
    let written = 0;
    for (let at = 0; at < compressed.length; ) {
      const count = (compressed[at] % RUN) + 1;
      const end = at + 1 + (compressed[at] >= RUN ? 1 : count);
      if (end > compressed.length || written + count > sizeBytes) return undefined;
      bytes.fill(compressed.subarray(at + 1, end), written, written + count);
      written += count;
      at = end;
    }
    return written === sizeBytes ? bytes : undefined;
  }
}

function runAt(bytes: Bytes, start: number): number {
  let count = 1;
  while (count < RUN && bytes[start + count] === bytes[start]) count += 1;
  return count;
}
