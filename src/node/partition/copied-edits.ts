/**
 * Edits of large collections as they travel from a partition into those that take over from it, in `SPLIT.EDIT`.
 *
 * ```
 *  part   key · type u8 · from varint · version varint · expires at varint · edit … · 0
 *  edit   1 · key · value │ 2 · key │ 3 · position varint · value │ 4 · position varint · count varint
 * ```
 * Keys and values have a varint size. `from`: the version that is edited. A copy keeps that until its last part, so a whole
 * one of the later version replaces one that is half edited.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import type { Edit } from "../../collections/edits.js";
import { type Span, spanOf } from "../../collections/node.js";
import type { Key } from "../../core/bytes.js";
import { type CollectionType, isCollection, typeNumber, typeOfNumber } from "../../core/value-types.js";

export interface CopiedEdits {
  readonly key: Key;
  readonly type: CollectionType;
  readonly from: number;
  readonly version: number;
  readonly expiresAtMs: number;
  readonly edits: readonly Edit[];
}

const END = 0;
const PUT = 1;
const REMOVE = 2;
const INSERT = 3;
const CUT = 4;

export function writeCopiedEdits(writer: ByteWriter, part: CopiedEdits): void {
  writer.latin1(part.key);
  writer.u8(typeNumber(part.type));
  writer.varint(part.from);
  writer.varint(part.version);
  writer.varint(part.expiresAtMs);
  for (const edit of part.edits) {
    writer.u8({ put: PUT, remove: REMOVE, insert: INSERT, cut: CUT }[edit.kind]);
    if ("key" in edit) writeSpan(writer, edit.key);
    else writer.varint(edit.position);
    if ("value" in edit) writeSpan(writer, edit.value);
    else if ("count" in edit) writer.varint(edit.count);
  }
  writer.u8(END);
}

function writeSpan(writer: ByteWriter, { bytes, start, end }: Span): void {
  writer.blob(bytes, start, end);
}

/** All that the reader has. Throws its error for what is malformed. */
export function* readCopiedEdits(reader: ByteReader): IterableIterator<CopiedEdits> {
  while (reader.remaining > 0) {
    const key = reader.latin1();
    const type = typeOfNumber(reader.u8());
    if (type === undefined || !isCollection(type)) throw reader.error("edits of what is no collection");
    const [from, version, expiresAtMs] = [reader.varint(), reader.varint(), reader.varint()];
    const edits: Edit[] = [];
    for (let kind = reader.u8(); kind !== END; kind = reader.u8()) edits.push(readEdit(reader, kind, type));
    yield { key, type, from, version, expiresAtMs, edits };
  }
}

function readEdit(reader: ByteReader, kind: number, type: CollectionType): Edit {
  const span = () => spanOf(reader.blob());
  if (type === "list") {
    if (kind === INSERT) return { kind: "insert", position: reader.varint(), value: span() };
    if (kind === CUT) return { kind: "cut", position: reader.varint(), count: reader.varint() };
  } else if (kind === PUT) return { kind: "put", key: span(), value: span() };
  else if (kind === REMOVE) return { kind: "remove", key: span() };
  throw reader.error(`an edit of kind ${kind} in a ${type}`);
}
