/** The value that a `PUT` carries, and the form in which a `GET` wants it back. */
import type { IncomingMessage } from "node:http";
import { uniqueNames } from "../../../codec/json-canonical.js";
import { JsonTextScanner } from "../../../codec/json-text.js";
import { spanOf } from "../../../collections/node.js";
import { readingItems } from "../../../commands/collections/items-json.js";
import type { Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { shorten } from "../../../core/text.js";
import { isCollection, VALUE_TYPES, type ValueType } from "../../../core/value-types.js";
import type { Work } from "../../../core/work.js";
import { preferredType } from "../accept.js";
import type { Exchange } from "../exchange.js";
import type { HttpServices } from "../services.js";
import { readBody } from "./body.js";
import { type JsonObject, readJsonObject, SHOWN_LENGTH_MAX } from "./json-body.js";
import { unpacking } from "./long-strings.js";
import { overTurns } from "./next-turn.js";

export const OCTETS = "application/octet-stream";
const JSON_MEDIA_TYPE = "application/json";

/**
 * JSON may spell a byte with six (`\u0001`); the rest is room for the other members and whitespace.
 */
const JSON_BYTES_PER_BYTE_MAX = 6;
const JSON_OVERHEAD_BYTES = 65_536;
const LONG_DOCUMENT_BYTES = 262_144;
/** Over 300 years: far enough, and every sum with a date stays exact. */
const TTL_SECONDS_MAX = 1e10;

export interface NewValue {
  readonly type: ValueType;
  readonly value: Bytes;
  readonly ttlSeconds: number | undefined;
  /** The body is the value, byte by byte. */
  readonly isRaw: boolean;
}

/** Reads and checks a `PUT`'s body; `queryTtl` is `?ttl=`, for bodies that have no place for it. */
export async function readValue(
  { request, response }: Exchange,
  { limits, held }: HttpServices,
  queryTtl: string | undefined,
): Promise<NewValue> {
  const queryTtlSeconds = queryTtl === undefined ? undefined : checkedTtl(numberFrom(queryTtl), queryTtl);
  if (isBodyless(request)) throw valueRequired();
  // RFC 9110, 14.5: the part would replace the whole.
  if (request.headers["content-range"] !== undefined)
    throw new MinikeyError("BAD_REQUEST", "PUT takes a whole value, and no Content-Range");
  const isOctets = checkMediaType(request.headers["content-type"], [JSON_MEDIA_TYPE, OCTETS]) === OCTETS;
  const bytesMax = isOctets
    ? limits.valueBytesMax
    : limits.valueBytesMax * JSON_BYTES_PER_BYTE_MAX + JSON_OVERHEAD_BYTES;
  const body = await readBody(request, bytesMax, held.open(response));
  if (isOctets) return { type: "string", value: body, ttlSeconds: queryTtlSeconds, isRaw: true };
  if (body.length === 0) throw valueRequired();

  const members = await readJsonObject(body, ["value", "type", "ttl", "encoding"]);
  const { type, value } = await overTurns(typedValue(members, limits.valueBytesMax));
  if (value.length > limits.valueBytesMax) {
    throw new MinikeyError(
      "VALUE_TOO_LARGE",
      `the value is ${value.length} bytes; at most ${limits.valueBytesMax} are allowed`,
    );
  }
  const ttl = members.number("ttl");
  if (ttl === undefined) return { type, value, ttlSeconds: queryTtlSeconds, isRaw: false };
  if (queryTtl !== undefined)
    throw new MinikeyError("BAD_REQUEST", "ttl is given in the body and in the query");
  return { type, value, ttlSeconds: checkedTtl(ttl, members.json("ttl").latin1Slice()), isRaw: false };
}

/** Reads a JSON object from a request that carries nothing else. */
export async function readJsonRequest(
  { request, response }: Exchange,
  { held }: HttpServices,
  known: readonly string[],
  bytesMax = JSON_OVERHEAD_BYTES,
): Promise<JsonObject> {
  checkMediaType(request.headers["content-type"], [JSON_MEDIA_TYPE]);
  const body = await readBody(request, bytesMax, held.open(response));
  return readJsonObject(body, known);
}

function* typedValue(members: JsonObject, bytesMax: number): Work<{ type: ValueType; value: Bytes }> {
  const kind = members.kind("value");
  if (kind === undefined) throw valueRequired();
  const isPacked = members.choice("encoding", ["base64", "utf-8"]) === "base64";
  const type = members.choice("type", VALUE_TYPES) ?? (isPacked || kind === "string" ? "string" : "json");
  const text = members.json("value");
  if (isCollection(type)) return { type, value: yield* readingItems(type, spanOf(text), isPacked) };
  if (type === "string") {
    const bytes = yield* members.stringBytes("value");
    return { type, value: isPacked ? yield* fromBase64(bytes) : bytes };
  }
  if (isPacked) throw new MinikeyError("BAD_REQUEST", 'a document has no "encoding"');
  // One that is too large is refused as it is.
  if (text.length > bytesMax) return { type, value: text };
  const value = withUniqueNames(text);
  // The node goes through it once more.
  if (text.length > LONG_DOCUMENT_BYTES) yield;
  return { type, value };
}

/** Compact text as documents are stored: of a name that comes twice the last value counts. */
function withUniqueNames(text: Bytes): Bytes {
  const scanner = new JsonTextScanner();
  scanner.value(text, 0, text.length);
  return scanner.hasUniqueNames ? text : uniqueNames(text, 0, text.length);
}

const valueRequired = (): MinikeyError => new MinikeyError("BAD_REQUEST", "Value is required");

function* fromBase64(text: Bytes): Work<Bytes> {
  const bytes = yield* unpacking(text);
  if (bytes !== undefined) return bytes;
  throw new MinikeyError("BAD_REQUEST", '"value" is not base64 (RFC 4648 §4, with padding)');
}

const numberFrom = (text: string): number => (/^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN);

function checkedTtl(seconds: number, shown: string): number {
  if (!(seconds > 0 && seconds <= TTL_SECONDS_MAX)) {
    throw new MinikeyError(
      "BAD_REQUEST",
      `ttl: expected seconds, more than 0 and at most ${TTL_SECONDS_MAX}, got ${shorten(shown, SHOWN_LENGTH_MAX)}`,
    );
  }
  return seconds;
}

/** No body and no word of one: then what is missing is the value, not a media type. */
function isBodyless({ headers }: IncomingMessage): boolean {
  const { "content-type": type, "content-length": length, "transfer-encoding": coding } = headers;
  return type === undefined && coding === undefined && (length === undefined || length === "0");
}

/** The media type without its parameters, when it is one of `accepted`; else `UNSUPPORTED_MEDIA_TYPE`. */
function checkMediaType(header: string | undefined, accepted: readonly string[]): string {
  const type = header?.split(";")[0].trim().toLowerCase();
  if (type === undefined || !accepted.includes(type)) {
    const got = header === undefined ? "none" : JSON.stringify(header);
    throw new MinikeyError(
      "UNSUPPORTED_MEDIA_TYPE",
      `Content-Type: expected ${accepted.join(" or ")}, got ${got}`,
    );
  }
  return type;
}

/** True when `Accept` names raw bytes, and likes them better than JSON. */
export const prefersOctets = (accept: string | undefined): boolean =>
  accept?.toLowerCase().includes(OCTETS) === true &&
  preferredType(accept, [JSON_MEDIA_TYPE, OCTETS]) === OCTETS;
