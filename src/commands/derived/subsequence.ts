/**
 * The longest common subsequence of two strings, by the usual table of lengths, and the runs that it is made of, from
 * the last to the first. Where several are longest, it is the one that Redis gives (7.0, `t_string.c`, `lcsCommand`).
 */
import { allocOwnBytes, type Bytes } from "../../core/bytes.js";

/** The same bytes in both strings: the first and the last position in each. */
export interface CommonRun {
  readonly a: readonly [first: number, last: number];
  readonly b: readonly [first: number, last: number];
  readonly length: number;
}

export interface CommonSubsequence {
  readonly bytes: Bytes;
  readonly runs: readonly CommonRun[];
}

const BYTES_PER_LENGTH = 4;

/** Of the table for strings of these lengths. */
export const lcsTableBytes = (lengthA: number, lengthB: number): number =>
  (lengthA + 1) * (lengthB + 1) * BYTES_PER_LENGTH;

export function longestCommonSubsequence(a: Bytes, b: Bytes): CommonSubsequence {
  const width = b.length + 1;
  const lengths = lengthTable(a, b);
  let left = lengths[a.length * width + b.length];
  const bytes = allocOwnBytes(left);
  const runs: CommonRun[] = [];
  let runLength = 0;
  let i = a.length;
  let j = b.length;
  const endRun = (): void => {
    if (runLength === 0) return;
    const last = runLength - 1;
    runs.push({ a: [i, i + last], b: [j, j + last], length: runLength });
    runLength = 0;
  };
  while (i > 0 && j > 0) {
    if (a[i - 1] === b[j - 1]) {
      i -= 1;
      j -= 1;
      left -= 1;
      bytes[left] = a[i];
      runLength += 1;
    } else {
      endRun();
      if (lengths[(i - 1) * width + j] > lengths[i * width + j - 1]) i -= 1;
      else j -= 1;
    }
  }
  endRun();
  return { bytes, runs };
}

/** At `i * (b.length + 1) + j`: how long it is for the first i bytes of `a` and the first j of `b`. */
function lengthTable(a: Bytes, b: Bytes): Uint32Array {
  const width = b.length + 1;
  const lengths = new Uint32Array((a.length + 1) * width);
  for (let i = 1; i <= a.length; i += 1) {
    const row = i * width;
    const byte = a[i - 1];
    for (let j = 1; j <= b.length; j += 1) {
      lengths[row + j] =
        byte === b[j - 1]
          ? lengths[row - width + j - 1] + 1
          : Math.max(lengths[row - width + j], lengths[row + j - 1]);
    }
  }
  return lengths;
}
