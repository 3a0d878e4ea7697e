/**
 * The file of a backup (docs/backup.md): a head, and blocks behind it.
 *
 * ```
 *  head    "MINIKEYB" · format u32 · CRC-32C u32 of these 12 bytes
 *
 *  block   0      1        2         6            10            14            18             22
 *          ┌──────┬────────┬─────────┬────────────┬─────────────┬─────────────┬──────────────┬────────────────┐
 *          │ kind │ coding │ number  │ size as it │ size when   │ CRC-32C of  │ CRC-32C of   │ content …      │
 *          │ u8   │ u8     │ u32     │ lies u32   │ unpacked u32│ what lies   │ bytes 0 – 17 │                │
 *          └──────┴────────┴─────────┴────────────┴─────────────┴─────────────┴──────────────┴────────────────┘
 *  kind    1 manifest   JSON (`BackupManifest`): the first block
 *          2 records    keyspace varint, its place in the manifest; then records (backup-records.ts)
 *          3 end        JSON (`BackupTotals`): the last block, with nothing behind it
 *  coding  0 as it is, 1 DEFLATE (RFC 1951)
 * ```
 * Integers are little-endian. Blocks are numbered from 0 on, so that one that is missing, or is there twice, is noticed.
 * Each byte of the file is covered by a checksum; sizes are checked before they are gone by.
 */
import { allocOwnBytes, type Bytes, EMPTY_BYTES, utf8ToBytes } from "../core/bytes.js";
import { crc32c } from "../core/crc32c.js";
import { MinikeyError } from "../core/errors.js";

/** What this version writes, and the newest that it reads. */
const BACKUP_FORMAT = 1;
const MAGIC = "MINIKEYB";
export const HEAD_BYTES = 16;
export const BLOCK_HEAD_BYTES = 22;
/** Of a block's content: the largest value there can be, and what is around it. */
const CONTENT_BYTES_MAX = 2 ** 27;

export type BlockKind = "manifest" | "records" | "end";
const KINDS: readonly (BlockKind | undefined)[] = [undefined, "manifest", "records", "end"];

export interface BackedUpKeyspace {
  readonly name: string;
  /** What `SELECT` takes. */
  readonly number: number;
  readonly consistency: "strong" | "eventual";
  readonly storage: "disk" | "memory";
  readonly replicas: number;
  readonly partitions: number;
  /** The latest version that any key had: those given after a restore are later. */
  readonly revision: number;
}

export interface BackupManifest {
  /** The one moment of all strong keyspaces, in milliseconds since 1970. */
  readonly takenAtMs: number;
  readonly clusterId: string;
  /** Of MinikeyDB. */
  readonly version: string;
  readonly keyspaces: readonly BackedUpKeyspace[];
  /** The users' document, as the cluster keeps it; absent for a backup of one keyspace, and when nobody changed a user. */
  readonly users?: string;
  /** The classes of `notify-keyspace-events`, in canonical form; absent for a backup of one keyspace, and when it is off. */
  readonly notifyKeyspaceEvents?: string;
}

export interface BackupTotals {
  /** Keys of each keyspace, in the order of the manifest: further parts of a collection do not count. */
  readonly records: readonly number[];
}

export interface BlockHead {
  readonly kind: BlockKind;
  readonly isDeflated: boolean;
  readonly number: number;
  /** As it lies in the file. */
  readonly storedBytes: number;
  readonly plainBytes: number;
  readonly crc: number;
}

export function encodeHead(format = BACKUP_FORMAT): Bytes {
  const head = allocOwnBytes(HEAD_BYTES);
  head.latin1Write(MAGIC, 0);
  head.writeUInt32LE(format, 8);
  head.writeUInt32LE(crc32c(head, 0, 12), 12);
  return head;
}

/** Throws `DATA_CORRUPT` for what is no backup, or a damaged one, and `DATA_NEWER`. */
export function checkHead(head: Bytes): void {
  if (head.latin1Slice(0, MAGIC.length) !== MAGIC) {
    throw new MinikeyError("DATA_CORRUPT", "this is no backup of MinikeyDB, or its first bytes are damaged");
  }
  if (head.readUInt32LE(12) !== crc32c(head, 0, 12)) throw damaged("its head is damaged", 0);
  const format = head.readUInt32LE(8);
  if (format <= BACKUP_FORMAT) return;
  throw new MinikeyError(
    "DATA_NEWER",
    `the backup has format ${format}, and this version of MinikeyDB reads up to ${BACKUP_FORMAT}: use the one that wrote it`,
  );
}

/** `content`: as it lies in the file. */
export function encodeBlockHead(
  kind: BlockKind,
  number: number,
  content: Bytes,
  plainBytes: number,
  isDeflated: boolean,
): Bytes {
  const head = allocOwnBytes(BLOCK_HEAD_BYTES);
  head[0] = KINDS.indexOf(kind);
  head[1] = isDeflated ? 1 : 0;
  head.writeUInt32LE(number, 2);
  head.writeUInt32LE(content.length, 6);
  head.writeUInt32LE(plainBytes, 10);
  head.writeUInt32LE(crc32c(content), 14);
  head.writeUInt32LE(crc32c(head, 0, 18), 18);
  return head;
}

/** `atByte`: where the head begins, for errors. Throws `DATA_CORRUPT`. */
export function readBlockHead(head: Bytes, expectedNumber: number, atByte: number): BlockHead {
  if (head.readUInt32LE(18) !== crc32c(head, 0, 18)) throw damaged("the head of a block is damaged", atByte);
  const kind = KINDS[head[0]];
  const number = head.readUInt32LE(2);
  const storedBytes = head.readUInt32LE(6);
  const plainBytes = head.readUInt32LE(10);
  if (kind === undefined || head[1] > 1)
    throw damaged(`a block of kind ${head[0]}, coding ${head[1]}`, atByte);
  if (number !== expectedNumber) {
    throw damaged(`block ${number} is where block ${expectedNumber} should be`, atByte);
  }
  if (storedBytes > CONTENT_BYTES_MAX || plainBytes > CONTENT_BYTES_MAX) {
    throw damaged(`a block of ${Math.max(storedBytes, plainBytes)} bytes`, atByte);
  }
  return { kind, isDeflated: head[1] === 1, number, storedBytes, plainBytes, crc: head.readUInt32LE(14) };
}

/** Throws `DATA_CORRUPT`. */
export function checkContent({ crc, number }: BlockHead, content: Bytes, atByte: number): void {
  if (crc32c(content) !== crc) throw damaged(`block ${number} is damaged`, atByte);
}

export const damaged = (problem: string, atByte: number): MinikeyError =>
  new MinikeyError("DATA_CORRUPT", `the backup is damaged: ${problem}, at byte ${atByte}`);

export const cutOff = (atByte: number): MinikeyError =>
  new MinikeyError("DATA_CORRUPT", `the backup is not whole: it ends at byte ${atByte}, in the middle`);

export const encodeJson = (value: BackupManifest | BackupTotals): Bytes => utf8ToBytes(JSON.stringify(value));

/** Throws `DATA_CORRUPT` for what is no manifest. */
export function parseManifest(content: Bytes): BackupManifest {
  const manifest = parseObject(content) as Partial<BackupManifest> | undefined;
  const { takenAtMs, clusterId, version, keyspaces, notifyKeyspaceEvents = "" } = manifest ?? {};
  const isWhole =
    typeof takenAtMs === "number" &&
    typeof clusterId === "string" &&
    typeof version === "string" &&
    typeof notifyKeyspaceEvents === "string" &&
    Array.isArray(keyspaces) &&
    keyspaces.every(isKeyspace);
  if (isWhole) return manifest as BackupManifest;
  throw new MinikeyError("DATA_CORRUPT", "the backup is damaged: its first block says not what is in it");
}

function isKeyspace(value: unknown): boolean {
  const keyspace = (value ?? {}) as Partial<Record<string, unknown>>;
  const areNumbers = ["number", "replicas", "partitions", "revision"].every((name) =>
    Number.isSafeInteger(keyspace[name]),
  );
  const { name, consistency, storage } = keyspace;
  return (
    areNumbers &&
    typeof name === "string" &&
    (consistency === "strong" || consistency === "eventual") &&
    (storage === "disk" || storage === "memory")
  );
}

/** Throws `DATA_CORRUPT` when the backup holds other records than were written. */
export function checkTotals(content: Bytes, records: readonly number[], atByte: number): void {
  const totals = parseObject(content) as Partial<BackupTotals> | undefined;
  const written = totals?.records;
  const isSame =
    Array.isArray(written) &&
    written.length === records.length &&
    written.every((count, i) => count === records[i]);
  if (!isSame) throw damaged("it has other records than were written", atByte);
}

function parseObject(content: Bytes): unknown {
  try {
    const value: unknown = JSON.parse(content.utf8Slice());
    return typeof value === "object" ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Cuts a stream of bytes into the pieces asked for. */
export class PieceReader {
  #parts: Bytes[] = [];
  #length = 0;
  /** Bytes taken so far. */
  taken = 0;

  get length(): number {
    return this.#length;
  }

  push(part: Bytes): void {
    if (part.length === 0) return;
    this.#parts.push(part);
    this.#length += part.length;
  }

  /** The next `sizeBytes`, or undefined when they are not all there. */
  take(sizeBytes: number): Bytes | undefined {
    if (sizeBytes > this.#length) return undefined;
    this.#length -= sizeBytes;
    this.taken += sizeBytes;
    if (sizeBytes === 0) return EMPTY_BYTES;
    const [first] = this.#parts;
    if (first.length > sizeBytes) {
      this.#parts[0] = first.subarray(sizeBytes);
      return first.subarray(0, sizeBytes);
    }
    if (first.length === sizeBytes) {
      this.#parts.shift();
      return first;
    }
    return this.#gather(sizeBytes);
  }

  #gather(sizeBytes: number): Bytes {
    const piece = allocOwnBytes(sizeBytes);
    let at = 0;
    let used = 0;
    while (at < sizeBytes) {
      const part = this.#parts[used];
      const count = Math.min(part.length, sizeBytes - at);
      part.copy(piece, at, 0, count);
      at += count;
      if (count === part.length) used += 1;
      else this.#parts[used] = part.subarray(count);
    }
    this.#parts.splice(0, used);
    return piece;
  }
}
