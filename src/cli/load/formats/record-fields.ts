/**
 * The fields of a record in JSON, as `minikey export` writes them and `minikey load` reads them:
 *
 *     {"key":"a","value":"text"}                          bytes that are UTF-8
 *     {"key":"b","value":{"n":1},"expiresAtMs":1790000000000}
 *     {"keyBase64":"/wA=","valueBase64":"gAE="}           bytes that are not
 *     {"key":"c","type":"json","value":"text"}            a document that is a text
 *     {"key":"d","type":"hash","value":{"field":"text"}}  commands/collections/json-forms.ts has all such types
 *     {"key":"d","type":"hash","after":9,"value":{…}}     more of it, behind the first 9 items
 *     {"key":"e","type":"set","valueBase64":["gAE="]}     each text in it is base64
 */
import { asBytes, type Bytes } from "../../../core/bytes.js";

const FIELDS: ReadonlySet<string> = new Set([
  "key",
  "keyBase64",
  "type",
  "after",
  "value",
  "valueBase64",
  "expiresAtMs",
]);

export const isRecordField = (name: string): boolean => FIELDS.has(name);

/** Whether an object with these fields holds a key beside its value, and not a document with its key inside. */
export const holdsRecord = (names: readonly string[]): boolean =>
  (names.includes("key") || names.includes("keyBase64")) &&
  (names.includes("value") || names.includes("valueBase64"));

/** Milliseconds since 1970 out of JSON; undefined for anything else. */
export function momentIn(text: string): number | undefined {
  const moment = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(moment) && moment > 0 ? moment : undefined;
}

/** Undefined for what is not base64 (RFC 4648, section 4). */
export function unpackBase64(bytes: Bytes, start: number, end: number): Bytes | undefined {
  const text = bytes.latin1Slice(start, end);
  const unpacked = Buffer.from(text, "base64");
  const padding = text.endsWith("==") ? 2 : Number(text.endsWith("="));
  // Signs that are none of base64 are left out by the decoder.
  return unpacked.length === (text.length / 4) * 3 - padding ? asBytes(unpacked) : undefined;
}
