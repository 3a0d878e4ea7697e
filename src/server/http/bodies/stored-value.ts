/** A stored value, or a part of one, as the JSON that a `GET` answers. */
import { isUtf8 } from "node:buffer";
import { spanOf } from "../../../collections/node.js";
import { itemsToJson } from "../../../commands/collections/items-json.js";
import { allocUnsafeBytes, type Bytes, concatBytes, utf8ToBytes } from "../../../core/bytes.js";
import { type CollectionType, isCollection, type ValueType } from "../../../core/value-types.js";
import { nextTurn } from "./next-turn.js";

export interface StoredValue {
  readonly type: ValueType;
  readonly version: number;
  /** Milliseconds since 1970; 0 for never. */
  readonly expiresAtMs: number;
  readonly value: Bytes;
}

/** Bytes of text made into JSON before the event loop gets its turn: a millisecond or two of work. */
const RENDER_SLICE_BYTES = 262_144;
/** Three bytes make four characters, so that slices follow each other without padding. */
const PACKED_SLICE_BYTES = 3 * RENDER_SLICE_BYTES;
const JOINED_BYTES_A_TURN = 2 * 1024 * 1024;

/** A promise where it may take several turns. */
type Rendered = Uint8Array | string | Promise<Uint8Array>;

/** `{"value": …,"version":n}`; of a collection with its type, which the value alone does not tell. */
export function renderValue({ type, value, version }: StoredValue, ttlSeconds: number | undefined): Rendered {
  const ttl = ttlSeconds === undefined ? "" : `,"ttl":${ttlSeconds}`;
  return renderMember("{", type, value, `,"version":${version}${ttl}}`);
}

/** `{"path": …,"value": …}`: what is at a path of `QUERY`. */
export async function renderAtPath(
  path: string,
  type: ValueType,
  value: Bytes,
): Promise<Uint8Array | string> {
  return await renderMember(`{"path":${JSON.stringify(path)},`, type, value, "}");
}

/** `"value": …` between `head` and `tail`; a document's text goes out as it is. */
function renderMember(head: string, type: ValueType, value: Bytes, tail: string): Rendered {
  if (isCollection(type)) return renderItems(`${head}"type":"${type}","value":`, type, value, tail);
  if (type === "json") return concatBytes([utf8ToBytes(`${head}"value":`), value, utf8ToBytes(tail)]);
  if (!isUtf8(value)) return renderPacked(`${head}"value":"`, value, `","encoding":"base64"${tail}`);
  if (value.length > RENDER_SLICE_BYTES) {
    return escapeLong(value).then((parts) => wrapInTurns(`${head}"value":"`, parts, `"${tail}`));
  }
  return `${head}"value":${JSON.stringify(value.utf8Slice())}${tail}`;
}

function renderPacked(head: string, value: Bytes, tail: string): Rendered {
  if (value.length <= PACKED_SLICE_BYTES) return head + toBase64(value) + tail;
  return packLong(value).then((parts) => wrapInTurns(head, parts, tail));
}

async function packLong(value: Bytes): Promise<Bytes[]> {
  const parts: Bytes[] = [];
  for (let start = 0; start < value.length; start += PACKED_SLICE_BYTES) {
    parts.push(utf8ToBytes(toBase64(value.subarray(start, start + PACKED_SLICE_BYTES))));
    await nextTurn();
  }
  return parts;
}

async function renderItems(
  head: string,
  type: CollectionType,
  value: Bytes,
  tail: string,
): Promise<Uint8Array> {
  const texts = await jsonOf(type, value, false);
  if (texts !== undefined) return await wrapInTurns(head, texts, tail);
  const packed = (await jsonOf(type, value, true)) ?? [];
  return await wrapInTurns(head, packed, `,"encoding":"base64"${tail}`);
}

/** Undefined when a text is not UTF-8 and `isPacked` false. */
async function jsonOf(type: CollectionType, value: Bytes, isPacked: boolean): Promise<Bytes[] | undefined> {
  const parts: Bytes[] = [];
  for (const piece of itemsToJson(type, spanOf(value), isPacked, RENDER_SLICE_BYTES)) {
    if (piece === null) return undefined;
    parts.push(utf8ToBytes(piece));
    if (piece.length >= RENDER_SLICE_BYTES) await nextTurn();
  }
  return parts;
}

/** New memory takes up to a millisecond a megabyte when it is first written. */
async function wrapInTurns(head: string, parts: readonly Bytes[], tail: string): Promise<Bytes> {
  const all = [utf8ToBytes(head), ...parts, utf8ToBytes(tail)];
  const whole = allocUnsafeBytes(all.reduce((sum, { length }) => sum + length, 0));
  let [at, turnEnd] = [0, JOINED_BYTES_A_TURN];
  for (const part of all) {
    at += part.copy(whole, at);
    if (at < turnEnd) continue;
    turnEnd = at + JOINED_BYTES_A_TURN;
    await nextTurn();
  }
  return whole;
}

/** What stands between the quotes of the JSON string for this UTF-8, which is made slice by slice. */
async function escapeLong(value: Bytes): Promise<Bytes[]> {
  const parts: Bytes[] = [];
  for (let start = 0; start < value.length; ) {
    const end = characterStart(value, Math.min(start + RENDER_SLICE_BYTES, value.length));
    parts.push(utf8ToBytes(JSON.stringify(value.utf8Slice(start, end)).slice(1, -1)));
    start = end;
    await nextTurn();
  }
  return parts;
}

/** `at`, or where the character begins that `at` is inside of. */
export function characterStart(value: Bytes, at: number): number {
  let start = at;
  while (start < value.length && (value[start] & 0xc0) === 0x80) start -= 1;
  return start;
}

export const toBase64 = (bytes: Bytes, form: "base64" | "base64url" = "base64"): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(form);
