/**
 * CRC-32C (Castagnoli): the checksum of everything that lies on a disk.
 *
 * Polynomial 0x1EDC6F41, reflected 0x82F63B78, initial value and final inversion all ones: RFC 3720 §12.1 and
 * appendix B.4, where the test vectors come from. Computed sixteen bytes a step ("slicing", Kounavis and
 * Berry, "A Systematic Approach to Building High Performance, Software-based, CRC Generators", 2005): the
 * table's row k holds the effect of a byte followed by k zero bytes. Long inputs may be folded into short ones first
 * (platform/crc32c-fold.ts).
 */

const POLYNOMIAL_REFLECTED = 0x82f63b78;
const SLICES = 16;
/** Fewer are not worth a view. */
const SLICED_BYTES_MIN = 64;
/** Fewer gain little by folding. */
const FOLDED_BYTES_MIN = 16 * 1024;
/** What is folded is a multiple of it. */
export const WORD_BYTES = 16;

const TABLE = buildTable();

/**
 * Gives a few kilobytes with the checksum of `message`, which is no shorter than these. `register` is added to its first four bytes,
 * as a CRC's initial value is. The result is valid until the next call.
 */
export type Fold = (message: Uint8Array, register: number) => Uint8Array;

/** One for the thread. It changes no checksum, only the time that one takes. */
let fold: Fold | undefined;

export function useFold(make: () => Fold | undefined): void {
  fold ??= make();
}

/**
 * The checksum of `bytes[start, end)`. With `seed`, a checksum of bytes before these, the checksum of both
 * together; any other seed makes the same bytes give another checksum in another place.
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  const isLong = end - start >= FOLDED_BYTES_MIN;
  if (!isLong || fold === undefined) return crc32cByTable(bytes, start, end, seed);
  const wordsEnd = end - ((end - start) % WORD_BYTES);
  const rest = fold(new Uint8Array(bytes.buffer, bytes.byteOffset + start, wordsEnd - start), ~seed);
  // The seed is in the rest already: this one leaves the register empty.
  return crc32cByTable(bytes, wordsEnd, end, crc32cByTable(rest, 0, rest.length, ~0));
}

/** The same, without folding. */
export function crc32cByTable(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const isShort = end - start < SLICED_BYTES_MIN;
  const slicedBytes = isShort ? 0 : end - start - ((end - start) % SLICES);
  let crc = ~seed;
  if (!isShort) crc = addSlices(crc, new DataView(bytes.buffer, bytes.byteOffset + start, slicedBytes));
  for (let i = start + slicedBytes; i < end; i += 1) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[i]) & 0xff];
  return ~crc >>> 0;
}

/** V8 checks each read of memory, and takes as long for a word as for a byte. */
function addSlices(before: number, words: DataView): number {
  let crc = before;
  for (let i = 0, end = words.byteLength; i < end; i += SLICES) {
    crc =
      effectOf(words.getInt32(i, true) ^ crc, 0xc00) ^
      effectOf(words.getInt32(i + 4, true), 0x800) ^
      effectOf(words.getInt32(i + 8, true), 0x400) ^
      effectOf(words.getInt32(i + 12, true), 0);
  }
  return crc;
}

/** `row`: where that of the word's last byte begins. */
const effectOf = (word: number, row: number): number =>
  TABLE[row + 0x300 + (word & 0xff)] ^
  TABLE[row + 0x200 + ((word >>> 8) & 0xff)] ^
  TABLE[row + 0x100 + ((word >>> 16) & 0xff)] ^
  TABLE[row + (word >>> 24)];

function buildTable(): Int32Array {
  const table = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL_REFLECTED : 0);
    table[byte] = crc;
  }
  for (let i = 256; i < table.length; i += 1) {
    const before = table[i - 256];
    table[i] = (before >>> 8) ^ table[before & 0xff];
  }
  return table;
}
