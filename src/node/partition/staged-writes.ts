/**
 * The writes of a transaction, as they lie in the log and in a partition's state.
 *
 * ```
 *  delete    ┌ 0 ┬ key ┐
 *  put       ┌ 1 + type's number ┬ key ┬ expires at f64 ┬ value ┐
 *  patch     ┌ 64 + type's number ┬ key ┬ expires at f64 ┬ record ┬ new pages ┬ dropped ┬ dropped trees ┐
 *  remember  ┌ 128, or 129 in place of the session's earlier replies ┬ key ┬ client's session ┬ number ┬ reply ┐
 * ```
 * Lists begin with their length. Nodes before version 7 of the log know no patches, and no collections to patch. Those before
 * version 11 remember no replies, and those before 12 none in place of others.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import type { PagePatch } from "../../collections/page-patch.js";
import type { Reply } from "../../commands/reply.js";
import { decodeReplyFrom, encodeReply } from "../../commands/reply-encoding.js";
import type { StagedWrite } from "../../commands/transactions/draft.js";
import { type Bytes, copyBytes, type Key } from "../../core/bytes.js";
import { isCollection, typeNumber, typeOfNumber, type ValueType } from "../../core/value-types.js";
import { PREFETCH_KEYS_MAX } from "../../ports/storage-engine.js";
import { type NumberedWrite, rememberCommitted } from "./numbered-write.js";
import { retainReply } from "./retain-reply.js";
import type { Sessions } from "./sessions.js";
import type { StoreView } from "./store-view.js";

/** To a numbered write that the transaction has carried out. */
export interface StagedReply extends NumberedWrite {
  readonly action: "remember";
  readonly reply: Reply;
}

export type PartWrite = StagedWrite | StagedReply;

const DELETE = 0;
const PUT = 1;
const PATCH = 64;
const REMEMBER = 128;
const REMEMBER_REPLACING = 129;
const EXPIRY_BYTES = 8;

export function encodeWrites(writes: readonly PartWrite[], writer: ByteWriter): void {
  writer.varint(writes.length);
  for (const write of writes) {
    if (write.action === "remember") encodeStagedReply(write, writer);
    else encodeWrite(write, writer);
  }
}

function encodeStagedReply(
  { key, session, sequence, replacesEarlier, reply }: StagedReply,
  writer: ByteWriter,
): void {
  writer.u8(replacesEarlier === true ? REMEMBER_REPLACING : REMEMBER);
  writer.latin1(key);
  writer.latin1(session);
  writer.varint(sequence);
  encodeReply(writer, reply);
}

function encodeWrite(write: StagedWrite, writer: ByteWriter): void {
  if (write.action === "delete") writer.u8(DELETE);
  else writer.u8((write.action === "put" ? PUT : PATCH) + typeNumber(write.type));
  writer.latin1(write.key);
  if (write.action === "delete") return;
  writer.f64(write.expiresAtMs);
  if (write.action === "put") writer.blob(write.value.bytes, write.value.start, write.value.end);
  else encodePatch(write.patch, writer);
}

function encodePatch({ record, pages, dropped, droppedTrees }: PagePatch, writer: ByteWriter): void {
  writer.blob(record);
  writer.varint(pages.length);
  for (const page of pages) writer.blob(page);
  for (const numbers of [dropped, droppedTrees]) {
    writer.varint(numbers.length);
    for (const page of numbers) writer.varint(page);
  }
}

/** They stay bytes until they are made: a partition may hold hundreds of thousands while it waits for the commit. */
export class EncodedWrites {
  /** Those whose replies are among them. */
  readonly numbered: readonly NumberedWrite[];
  readonly #bytes: Bytes;
  /** Of each key, its start and end in `#bytes`. */
  readonly #keySpans: readonly number[];

  private constructor(bytes: Bytes, keySpans: readonly number[], numbered: readonly NumberedWrite[]) {
    this.numbered = numbered;
    this.#bytes = bytes;
    this.#keySpans = keySpans;
  }

  /** What `encodeWrites` has written. It lies in the reader's bytes. Throws `MinikeyError` when it is malformed. */
  static read(reader: ByteReader): EncodedWrites {
    const start = reader.position;
    const keySpans: number[] = [];
    const numbered: NumberedWrite[] = [];
    for (let left = reader.varint(); left > 0; left -= 1) {
      const action = reader.u8();
      const keyStart = reader.skip(reader.varint());
      keySpans.push(keyStart - start, reader.position - start);
      if (!isReply(action)) skipBehindKey(action, reader);
      else
        numbered.push(skipStagedReply(action, reader.bytes.latin1Slice(keyStart, reader.position), reader));
    }
    return new EncodedWrites(reader.bytes.subarray(start, reader.position), keySpans, numbered);
  }

  get count(): number {
    return this.#keySpans.length / 2;
  }

  /** In memory of their own. */
  copy(): EncodedWrites {
    return new EncodedWrites(copyBytes(this.#bytes), this.#keySpans, this.numbered);
  }

  encode(writer: ByteWriter): void {
    writer.raw(this.#bytes);
  }

  hasKey(isWanted: (key: Key) => boolean): boolean {
    const spans = this.#keySpans;
    for (let i = 0; i < spans.length; i += 2) {
      if (isWanted(this.#bytes.latin1Slice(spans[i], spans[i + 1]))) return true;
    }
    return false;
  }

  /** Those of the data. */
  decode(): StagedWrite[] {
    return this.#reader.list(decodeWrite).filter((write) => write.action !== "remember");
  }

  applyTo({ view, sessions }: { readonly view: StoreView; readonly sessions: Sessions }): void {
    const reader = this.#reader;
    const count = reader.varint();
    const replies: StagedReply[] = [];
    for (let i = 0; i < count; i += 1) {
      if (i % PREFETCH_KEYS_MAX === 0) {
        view.prefetch(this.#bytes, this.#keySpans, i, Math.min(i + PREFETCH_KEYS_MAX, count));
      }
      const write = decodeWrite(reader);
      if (write.action === "remember") replies.push(write);
      else applyWrite(view, write);
    }
    // They come key by key, and a session forgets first what it was told first.
    for (const staged of replies.sort((a, b) => a.sequence - b.sequence))
      rememberCommitted(sessions, staged, retainReply(staged.reply));
  }

  get #reader(): ByteReader {
    return new ByteReader(this.#bytes, "writes of a transaction", "INTERNAL");
  }
}

const isReply = (action: number): boolean => action === REMEMBER || action === REMEMBER_REPLACING;

function typeOf(action: number, reader: ByteReader): ValueType {
  const number = action - (action < PATCH ? PUT : PATCH);
  const type = typeOfNumber(number);
  if (type === undefined) throw reader.error(`a value of type ${number}`);
  return type;
}

/** Throws `MinikeyError` for what `decodeWrite` could not read. */
function skipBehindKey(action: number, reader: ByteReader): void {
  if (action === DELETE) return;
  const type = typeOf(action, reader);
  if (action >= PATCH && !isCollection(type)) throw reader.error(`pages of a ${type}`);
  reader.skip(EXPIRY_BYTES);
  reader.skip(reader.varint());
  if (action < PATCH) return;
  for (let pages = reader.varint(); pages > 0; pages -= 1) reader.skip(reader.varint());
  for (let dropped = reader.varint(); dropped > 0; dropped -= 1) reader.varint();
  for (let trees = reader.varint(); trees > 0; trees -= 1) reader.varint();
}

/** All but the reply, which would lie in the reader's bytes. */
function skipStagedReply(action: number, key: Key, reader: ByteReader): NumberedWrite {
  const { session, sequence } = decodeStagedReply(action, key, reader);
  return { key, session, sequence };
}

/** What it writes lies in the reader's bytes. */
function decodeWrite(reader: ByteReader): PartWrite {
  const action = reader.u8();
  const key = reader.latin1();
  if (action === DELETE) return { action: "delete", key };
  if (isReply(action)) return decodeStagedReply(action, key, reader);
  const type = typeOf(action, reader);
  const expiresAtMs = reader.f64();
  if (action >= PATCH && isCollection(type))
    return { action: "patch", key, type, expiresAtMs, patch: decodePatch(reader) };
  const start = reader.skip(reader.varint());
  return {
    action: "put",
    key,
    type,
    expiresAtMs,
    value: { bytes: reader.bytes, start, end: reader.position },
  };
}

function decodeStagedReply(action: number, key: Key, reader: ByteReader): StagedReply {
  const session = reader.latin1();
  const sequence = reader.varint();
  const replacesEarlier = action === REMEMBER_REPLACING;
  return { action: "remember", key, session, sequence, replacesEarlier, reply: decodeReplyFrom(reader) };
}

function decodePatch(reader: ByteReader): PagePatch {
  const record = reader.blob();
  const pages = reader.list(() => reader.blob());
  const dropped = reader.list(() => reader.varint());
  return { record, pages, dropped, droppedTrees: reader.list(() => reader.varint()) };
}

function applyWrite(view: StoreView, write: StagedWrite): void {
  const { key } = write;
  if (write.action === "delete") view.delete(key);
  else if (write.action === "patch") view.patch(key, write.type, write.patch, write.expiresAtMs);
  else view.set(key, write.type, write.value.bytes, write.value.start, write.value.end, write.expiresAtMs);
}
