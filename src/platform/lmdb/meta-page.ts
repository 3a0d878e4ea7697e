/**
 * Pages 0 and 1 of LMDB's file. A commit ends by writing the older of the two, and the newer is what the file holds.
 *
 *     LMDB's data format 2, little-endian
 *     0            24        28         32          48          96 … 136        144        152
 *     +------------+---------+----------+-- … ------+-----------+-- … +---------+----------+----------+
 *     | page head  | magic   | version  | map       | page size |     | root of | last page| txn id   |
 *     | 24 bytes   | u32     | u32      | 16 bytes  | u32       |     | main u64| u64      | u64      |
 *     +------------+---------+----------+-- … ------+-----------+-- … +---------+----------+----------+
 *                                                   |<--------------- roots -------------->|
 *
 * The *roots* are all that makes a commit: its tree of free pages, its main tree, and its last page.
 */
import { allocBytes, type Bytes } from "../../core/bytes.js";

const META_BYTES = 160;
const MAGIC_AT = 24;
const MAGIC = 0xbeef_c0de;
const VERSION_AT = 28;
const VERSION = 2;
const ROOTS_AT = 48;
const PAGE_SIZE_AT = 48;
const DEPTH_AT = 102;
const ROOT_AT = 136;
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
export const ROOTS_BYTES = TRANSACTION_AT - ROOTS_AT;
/** LMDB's cursors go no deeper. */
const DEPTH_MAX = 32;
const NO_PAGE = 0xffff_ffff_ffff;
const PAGE_SIZES = new Set([4096, 8192, 16_384, 32_768, 65_536]);

export interface ReadableFile {
  /** What lies beyond the file's end is left as it was. */
  read(target: Bytes, positionBytes: number): void;
}

export interface MainTree {
  readonly pageBytes: number;
  /** That the file has. */
  readonly pages: number;
  readonly root: number;
  /** Of the root above the leaves. */
  readonly height: number;
}

/** Why a file of that size cannot be an environment, or not all of one. The other functions are for files without damage. */
export function findDamage(file: ReadableFile, sizeBytes: number): string | undefined {
  const pageBytes = readMeta(file, 0).readUInt32LE(PAGE_SIZE_AT);
  for (const positionBytes of [0, pageBytes]) {
    if (positionBytes + META_BYTES > sizeBytes) return "it is cut off";
    const meta = readMeta(file, positionBytes);
    if (meta.readUInt32LE(MAGIC_AT) !== MAGIC) return `no LMDB page at byte ${positionBytes}`;
    const version = meta.readUInt32LE(VERSION_AT) & 0xffff;
    if (version !== VERSION) return `LMDB data format ${version}, not ${VERSION}`;
    if (!PAGE_SIZES.has(pageBytes)) return `pages of ${pageBytes} bytes`;
    const root = meta.readUIntLE(ROOT_AT, 6);
    if (root !== NO_PAGE && (root + 1) * pageBytes > sizeBytes)
      return `it has ${sizeBytes} bytes and page ${root} is missing`;
  }
  return undefined;
}

export function readMainTree(file: ReadableFile): MainTree {
  const meta = readNewerMeta(file);
  return {
    pageBytes: meta.readUInt32LE(PAGE_SIZE_AT),
    pages: meta.readUIntLE(LAST_PAGE_AT, 6) + 1,
    root: meta.readUIntLE(ROOT_AT, 6),
    height: Math.max(0, Math.min(meta[DEPTH_AT], DEPTH_MAX) - 1),
  };
}

export const readRoots = (file: ReadableFile): Bytes =>
  readNewerMeta(file).subarray(ROOTS_AT, TRANSACTION_AT);

/** The write that makes these roots the next commit. As LMDB's own, it lies within one sector. */
export function commitOfRoots(file: ReadableFile, roots: Bytes): { bytes: Bytes; positionBytes: number } {
  const meta = readNewerMeta(file);
  const transaction = transactionOf(meta) + 1;
  meta.set(roots, ROOTS_AT);
  meta.writeUIntLE(transaction, TRANSACTION_AT, 6);
  const pageAt = (transaction % 2) * meta.readUInt32LE(PAGE_SIZE_AT);
  return { bytes: meta.subarray(ROOTS_AT), positionBytes: pageAt + ROOTS_AT };
}

const transactionOf = (meta: Bytes): number => meta.readUIntLE(TRANSACTION_AT, 6);

function readNewerMeta(file: ReadableFile): Bytes {
  const first = readMeta(file, 0);
  const second = readMeta(file, first.readUInt32LE(PAGE_SIZE_AT));
  return transactionOf(first) > transactionOf(second) ? first : second;
}

function readMeta(file: ReadableFile, positionBytes: number): Bytes {
  const meta = allocBytes(META_BYTES);
  file.read(meta, positionBytes);
  return meta;
}
