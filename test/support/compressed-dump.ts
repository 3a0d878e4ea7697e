/** A payload of `RESTORE` as Redis makes it of a text that compresses well. */
import { type Bytes, latin1ToBytes } from "../../src/core/bytes.js";
import { Crc64 } from "../../src/core/crc64.js";

const FOOTER_BYTES = 10;

/** One `A` and `runs` runs of 264 more, three bytes each. */
export function compressedDump(runs: number): { dump: Bytes; sizeBytes: number } {
  const sizeBytes = 1 + 264 * runs;
  const length = (value: number): number[] => [
    0x80,
    ...[24, 16, 8, 0].map((shift) => (value >> shift) & 255),
  ];
  const text = [0, 0x41, ...Array.from({ length: runs }, () => [0xe0, 255, 0]).flat()];
  const content = [0, 0xc3, ...length(text.length), ...length(sizeBytes), ...text];
  const dump = latin1ToBytes(String.fromCharCode(...content, 10, ...Array.from({ length: 9 }, () => 0)));
  new Crc64().add(dump, 0, dump.length - FOOTER_BYTES + 2).write(dump, dump.length - 8);
  return { dump, sizeBytes };
}
