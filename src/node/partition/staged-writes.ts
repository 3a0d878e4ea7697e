/**
 * The writes of a transaction, as they lie in the log and in a partition's state.
 *
 * ```
 *  delete  ┌ 0 ┬ key ┐
 *  put     ┌ 1 + type's number ┬ key ┬ expires at f64 ┬ value ┐
 *  patch   ┌ 64 + type's number ┬ key ┬ expires at f64 ┬ record ┬ new pages ┬ dropped ┬ dropped trees ┐
 * ```
 * Lists begin with their length. Nodes before version 7 of the log know no patches, and no collections to patch.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import type { PagePatch } from "../../collections/page-patch.js";
import type { StagedWrite } from "../../commands/draft.js";
import type { Bytes } from "../../core/bytes.js";
import { isCollection, typeNumber, typeOfNumber } from "../../core/value-types.js";
import type { StoreView } from "./store-view.js";

const DELETE = 0;
const PUT = 1;
const PATCH = 64;

export function encodeWrite(write: StagedWrite, writer: ByteWriter): void {
  if (write.action === "delete") writer.u8(DELETE);
  else writer.u8((write.action === "put" ? PUT : PATCH) + typeNumber(write.type));
  writer.latin1(write.key);
  if (write.action === "delete") return;
  writer.f64(write.expiresAtMs);
  if (write.action === "put") writer.blob(write.value);
  else encodePatch(write.patch, writer);
}

/** What it writes lies in the reader's bytes, unless `keep` copies it. */
export function decodeWrite(reader: ByteReader, keep = (bytes: Bytes) => bytes): StagedWrite {
  const action = reader.u8();
  const key = reader.latin1();
  if (action === DELETE) return { action: "delete", key };
  const number = action - (action < PATCH ? PUT : PATCH);
  const type = typeOfNumber(number);
  if (type === undefined) throw reader.error(`a value of type ${number}`);
  const expiresAtMs = reader.f64();
  if (action < PATCH) return { action: "put", key, type, expiresAtMs, value: keep(reader.blob()) };
  if (!isCollection(type)) throw reader.error(`pages of a ${type}`);
  return { action: "patch", key, type, expiresAtMs, patch: decodePatch(reader, keep) };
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

function decodePatch(reader: ByteReader, keep: (bytes: Bytes) => Bytes): PagePatch {
  const record = keep(reader.blob());
  const pages = reader.list(() => keep(reader.blob()));
  const dropped = reader.list(() => reader.varint());
  return { record, pages, dropped, droppedTrees: reader.list(() => reader.varint()) };
}

export function applyWrite(view: StoreView, write: StagedWrite): void {
  const { key } = write;
  if (write.action === "delete") view.delete(key);
  else if (write.action === "patch") view.patch(key, write.type, write.patch, write.expiresAtMs);
  else view.set(key, write.type, write.value, 0, write.value.length, write.expiresAtMs);
}
