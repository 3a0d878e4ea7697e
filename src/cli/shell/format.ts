/**
 * Replies as people and programs read them.
 *
 * `formatHuman` is for a terminal: redis-cli's forms, which tell `(integer) 1` from `"1"`. `formatRaw` is for
 * pipes and `-c`: the bytes of the value alone. `formatJson` is one line of JSON. The functions called `…Chunks` give
 * the same item by item: a long list is longer than a string can be.
 */

import { WireMap, type WireReply, WireSet } from "../../client/wire.js";
import { formatDouble } from "../../commands/numbers/double-text.js";
import { DoubleReply, Status, VerbatimReply } from "../../commands/reply.js";
import { MinikeyError } from "../../core/errors.js";
import { quoteBytes } from "../quote.js";

export function formatHuman(reply: WireReply): string {
  return [...humanLines(reply)].join("\n");
}

export function* humanChunks(reply: WireReply): Generator<string, void, undefined> {
  let separator = "";
  for (const line of humanLines(reply)) {
    yield separator + line;
    separator = "\n";
  }
}

/** A reply's lines; those of nested lists are indented under their number. */
function humanLines(reply: WireReply): Iterable<string> {
  if (reply instanceof MinikeyError) return [`(error) ${reply.toRespText()}`];
  if (reply === null) return ["(nil)"];
  if (typeof reply === "number" || typeof reply === "bigint") return [`(integer) ${reply}`];
  if (typeof reply === "boolean") return [`(${reply})`];
  if (reply instanceof Status) return [reply.text];
  if (reply instanceof VerbatimReply) return reply.text.trimEnd().split("\n");
  if (reply instanceof DoubleReply) return [`(double) ${formatDouble(reply.value)}`];
  if (reply instanceof Uint8Array) return [quoteBytes(reply)];
  if (reply instanceof WireMap) return mapLines(reply);
  const items = reply instanceof WireSet ? reply.items : reply;
  const mark = reply instanceof WireSet ? "~" : ")";
  if (items.length === 0) return [reply instanceof WireSet ? "(empty set)" : "(empty list)"];
  return numbered(items, humanLines, mark);
}

const mapLines = (map: WireMap): Iterable<string> =>
  map.entries.length === 0 ? ["(empty map)"] : numbered(map.entries, entryLines, "#");

function entryLines([key, value]: readonly [WireReply, WireReply]): string[] {
  const head = [...humanLines(key)].join(" ");
  const [first, ...rest] = humanLines(value);
  const isNested = value instanceof WireMap || value instanceof WireSet || Array.isArray(value);
  return isNested && rest.length > 0
    ? [`${head} =>`, ...[first, ...rest].map((line) => `  ${line}`)]
    : [`${head} => ${first}`, ...rest];
}

function* numbered<T>(
  items: readonly T[],
  linesOf: (item: T) => Iterable<string>,
  mark: string,
): Generator<string, void, undefined> {
  const width = String(items.length).length;
  for (const [i, item] of items.entries()) {
    let head = `${String(i + 1).padStart(width)}${mark} `;
    for (const line of linesOf(item)) {
      yield head + line;
      head = " ".repeat(head.length);
    }
  }
}

/** The value alone; a list has one item a line. Bytes come out as they are. */
export function formatRaw(reply: WireReply): Buffer {
  if (reply instanceof Uint8Array) return reply;
  if (reply instanceof WireMap) return joinLines(reply.entries.flat());
  if (reply instanceof WireSet) return joinLines(reply.items);
  if (Array.isArray(reply)) return joinLines(reply as readonly WireReply[]);
  if (typeof reply === "number" || typeof reply === "bigint") return Buffer.from(String(reply));
  if (reply instanceof DoubleReply) return Buffer.from(formatDouble(reply.value));
  if (reply instanceof VerbatimReply) return Buffer.from(reply.text.trimEnd());
  return Buffer.from(formatHuman(reply));
}

const joinLines = (items: readonly WireReply[]): Buffer => Buffer.concat([...lineChunks(items)]);

const LINE_END = Buffer.from("\n");

function* lineChunks(items: Iterable<WireReply>): Generator<Buffer, void, undefined> {
  let isFirst = true;
  for (const item of items) {
    if (!isFirst) yield LINE_END;
    isFirst = false;
    yield formatRaw(item);
  }
}

export const rawChunks = (reply: WireReply): Iterable<Buffer> =>
  Array.isArray(reply) ? lineChunks(reply as readonly WireReply[]) : [formatRaw(reply)];

/** One line of JSON. Errors are `{"error", "code"}`; bytes that are no text are `{"base64"}`. Maps are as over HTTP. */
export function formatJson(reply: WireReply): string {
  return JSON.stringify(toJson(reply));
}

export function* jsonChunks(reply: WireReply): Generator<string, void, undefined> {
  if (!Array.isArray(reply)) {
    yield formatJson(reply);
    return;
  }
  let separator = "[";
  for (const item of reply as readonly WireReply[]) {
    yield separator + formatJson(item);
    separator = ",";
  }
  yield separator === "[" ? "[]" : "]";
}

function toJson(reply: WireReply): unknown {
  if (reply instanceof MinikeyError) return { error: reply.message, code: reply.code };
  if (reply instanceof Status || reply instanceof VerbatimReply) return reply.text;
  if (reply instanceof DoubleReply) {
    return Number.isFinite(reply.value) ? reply.value : formatDouble(reply.value);
  }
  if (typeof reply === "bigint") return reply.toString();
  if (reply instanceof Uint8Array) {
    const text = reply.toString("utf8");
    return Buffer.from(text).equals(reply) ? text : { base64: reply.toString("base64") };
  }
  if (reply instanceof WireMap) return mapToJson(reply);
  if (reply instanceof WireSet) return reply.items.map(toJson);
  if (Array.isArray(reply)) return (reply as readonly WireReply[]).map(toJson);
  return reply;
}

/** As pairs where a name is no text, or the object would be taken for bytes or an error. */
function mapToJson({ entries }: WireMap): unknown {
  const pairs = entries.map(([name, value]) => [toJson(name), toJson(value)] as const);
  const has = (wanted: string): boolean => pairs.some(([name]) => name === wanted);
  const isReserved = pairs.length === 1 ? has("base64") : pairs.length === 2 && has("error") && has("code");
  if (isReserved || pairs.some(([name]) => typeof name === "object")) return pairs;
  return Object.fromEntries(pairs.map(([name, value]) => [String(name), value]));
}
