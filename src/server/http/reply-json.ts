/**
 * A command's reply as JSON, for `/command`: text and numbers as they are, lists as lists, maps as objects. What JSON has
 * no form for is told apart by its shape: `{"base64": …}` for bytes that are not UTF-8, `{"error": …, "code": …}` for an
 * error within a list; a map of just that shape is told as pairs. Integers that a number of JavaScript would change are text.
 */
import { isUtf8 } from "node:buffer";
import { formatDouble } from "../../commands/double-text.js";
import {
  DoubleReply,
  LongList,
  MapReply,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
  VerbatimReply,
} from "../../commands/reply.js";
import { MinikeyError } from "../../core/errors.js";
import { sliceBytes } from "../execute.js";
import { toBase64 } from "./stored-value.js";

export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

export function replyJson(reply: Reply): Json {
  if (reply === null || typeof reply === "string" || typeof reply === "boolean") return reply;
  if (typeof reply === "number" || typeof reply === "bigint") return wholeNumber(reply);
  if (reply instanceof Slice) return bytesJson(reply);
  if (reply instanceof Status) return reply.text;
  if (reply instanceof MinikeyError) return { error: reply.message, code: reply.code };
  if (reply instanceof MapReply) return mapJson(reply);
  if (reply instanceof SetReply) return reply.items.map(replyJson);
  if (reply instanceof DoubleReply)
    return Number.isFinite(reply.value) ? reply.value : formatDouble(reply.value);
  if (reply instanceof VerbatimReply) return reply.text;
  if (reply instanceof ProtocolReply) return replyJson(reply.resp3);
  return reply instanceof LongList ? replyJson(reply.whole()) : reply.map(replyJson);
}

const wholeNumber = (value: number | bigint): Json =>
  Number.isSafeInteger(Number(value)) ? Number(value) : String(value);

function bytesJson(slice: Slice): Json {
  const bytes = sliceBytes(slice);
  return isUtf8(bytes) ? bytes.utf8Slice() : { base64: toBase64(bytes) };
}

/** Names, sorted, by which an object says that it is no map. */
const RESERVED_SHAPES: ReadonlySet<string> = new Set(['["base64"]', '["code","error"]']);

/** As pairs where a name is not text, or the object would be taken for bytes or an error. */
function mapJson({ entries }: MapReply): Json {
  const pairs = entries.map(([name, value]) => [replyJson(name), replyJson(value)] as const);
  const isNamed = pairs.every(([name]) => typeof name === "string" || typeof name === "number");
  if (!isNamed) return pairs;
  const members = Object.fromEntries(pairs) as Readonly<Record<string, Json>>;
  const isReserved =
    pairs.length <= 2 && RESERVED_SHAPES.has(JSON.stringify(Object.keys(members).toSorted()));
  return isReserved ? pairs : members;
}
