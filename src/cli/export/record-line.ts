/** An entry as a line of JSON that `minikey load` takes back unchanged; the fields: load/formats/record-fields.ts. */
import { isUtf8 } from "node:buffer";
import { spanOf } from "../../collections/node.js";
import { itemsToJson } from "../../commands/collections/items-json.js";
import type { Bytes } from "../../core/bytes.js";
import { type CollectionType, isCollection } from "../../core/value-types.js";
import type { Entry } from "./keyspace-reader.js";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
/** Backspace, tab, line feed, form feed and carriage return. */
const SHORT_ESCAPES: ReadonlySet<number> = new Set([0x08, 0x09, 0x0a, 0x0c, 0x0d]);

/** So many bytes fit a line that `load` reads, even when each is an escape of six characters. */
const ANY_TEXT_BYTES_MAX = 8 * 1024 * 1024;

/** Whether the bytes are many, and their escapes may add more than the third that base64 does. */
function hasTooManyEscapes(bytes: Bytes): boolean {
  if (bytes.length <= ANY_TEXT_BYTES_MAX) return false;
  let addedBytes = 0;
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = bytes[i];
    if (byte < SPACE) addedBytes += SHORT_ESCAPES.has(byte) ? 1 : 5;
    else if (byte === QUOTE || byte === BACKSLASH) addedBytes += 1;
  }
  return addedBytes > bytes.length / 3;
}

export function recordLine(entry: Entry): string {
  const { key, expiresAtMs } = entry;
  const expiry = expiresAtMs === 0 ? "" : `,"expiresAtMs":${expiresAtMs}`;
  return `{${field("key", key)},${valueFields(entry)}${expiry}}\n`;
}

function valueFields({ type, value, after = 0 }: Entry): string {
  if (type === "json") return documentField(value);
  if (!isCollection(type)) return field("value", value);
  const place = after === 0 ? "" : `"after":${after},`;
  return `"type":"${type}",${place}${itemsField(type, value)}`;
}

const field = (name: string, bytes: Bytes): string =>
  isUtf8(bytes) && !hasTooManyEscapes(bytes)
    ? `"${name}":${JSON.stringify(bytes.utf8Slice())}`
    : `"${name}Base64":"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64")}"`;

/** Its text as it is stored, so that no number is rounded. A text would be read as bytes without its type. */
const documentField = (text: Bytes): string =>
  `${text[0] === QUOTE ? '"type":"json",' : ""}"value":${text.utf8Slice()}`;

function itemsField(type: CollectionType, leaf: Bytes): string {
  const json = (isPacked: boolean) => [
    ...itemsToJson(type, spanOf(leaf), isPacked, Number.POSITIVE_INFINITY),
  ];
  const [text] = hasTooManyEscapes(leaf) ? [null] : json(false);
  return text === null ? `"valueBase64":${json(true)[0]}` : `"value":${text}`;
}
