/**
 * A command's reply as JSON, for `/command`: text and numbers as they are, lists as lists, maps as objects. What JSON has
 * no form for is told apart by its shape: `{"base64": …}` for bytes that are not UTF-8, `{"error": …, "code": …}` for an
 * error within a list; a map of just that shape is told as pairs. Integers that a number of JavaScript would change are text.
 *
 * The text is that of `JSON.stringify`. It is made in steps, for a reply may take hundreds of megabytes.
 */
import { isUtf8 } from "node:buffer";
import { formatDouble } from "../../../commands/numbers/double-text.js";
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
} from "../../../commands/reply.js";
import type { Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { sortedPlaces } from "../../../core/merge-sort.js";
import { visitWhile, type Work } from "../../../core/work.js";
import { sliceBytes } from "../../execute.js";
import { characterStart, toBase64 } from "./stored-value.js";

/** Bytes or characters that are read in one step: a millisecond or two of work. A multiple of 3, for base64. */
const STEP_BYTES = 3 * 65_536;
/** A value is as much work as so many bytes, beside its own. */
const VALUE_BYTES = 64;

/** `{"name": reply}` in pieces, one for each step. Some may be empty. The memory of `reply` has to stay as it is. */
export function* replyJson(name: string, reply: Reply): Generator<string, void> {
  const writer = new JsonWriter(`{"${name}":`);
  const work = writer.write(reply);
  while (work.next().done !== true) yield writer.take();
  yield `${writer.take()}}`;
}

/** A reply that has a form of its own in JSON. */
type Told = Exclude<Reply, ProtocolReply | VerbatimReply | Status>;
type ItemAt = (i: number) => Reply;

class JsonWriter {
  #text: string;
  /** Since the last `take`. */
  #workBytes = 0;

  constructor(head: string) {
    this.#text = head;
  }

  /** What has been written since the last time. */
  take(): string {
    const text = this.#text;
    this.#text = "";
    this.#workBytes = 0;
    return text;
  }

  *write(reply: Reply): Work {
    const rest = this.#begin(toldOf(reply));
    if (rest !== undefined) yield* rest;
  }

  /** Writes a short value at once. Of any other it returns the work that does. */
  #begin(reply: Told): Work | undefined {
    this.#workBytes += VALUE_BYTES;
    if (typeof reply === "string") {
      if (reply.length > STEP_BYTES) return this.#writeLongText(reply);
      this.#add(JSON.stringify(reply));
    } else if (reply instanceof Slice) {
      const bytes = sliceBytes(reply);
      if (bytes.length > STEP_BYTES) return this.#writeLongBytes(bytes);
      this.#add(isUtf8(bytes) ? JSON.stringify(bytes.utf8Slice()) : `{"base64":"${toBase64(bytes)}"}`);
    } else if (reply instanceof MinikeyError) return this.#writeError(reply);
    else if (typeof reply !== "object" || reply === null || reply instanceof DoubleReply) {
      this.#add(JSON.stringify(scalarOf(reply)));
    } else return this.#writeMany(reply);
    return undefined;
  }

  #add(text: string): void {
    this.#text += text;
    this.#workBytes += text.length;
  }

  #writeMany(reply: LongList | MapReply | SetReply | readonly Reply[]): Work {
    if (reply instanceof MapReply) {
      return this.#writeMap(reply.entries.length, (i) => reply.entries[i >> 1][i & 1]);
    }
    if (!(reply instanceof LongList)) {
      const items = reply instanceof SetReply ? reply.items : reply;
      return this.#writeList(items.length, (i) => items[i]);
    }
    const { length, itemAt, form } = reply;
    if (form === "map") return this.#writeMap(length / 2, itemAt);
    return form === "pairs" ? this.#writePairs(length / 2, itemAt) : this.#writeList(length, itemAt);
  }

  *#writeList(length: number, itemAt: ItemAt): Work {
    this.#add("[");
    for (let i = 0; i < length; i += 1) {
      if (i > 0) this.#add(",");
      const rest = this.#begin(toldOf(itemAt(i)));
      if (rest !== undefined) yield* rest;
      if (this.#workBytes >= STEP_BYTES) yield;
    }
    this.#add("]");
  }

  /** `itemAt`: names and values in turns. */
  #writePairs(count: number, itemAt: ItemAt): Work {
    return this.#writeList(count, (i) => [itemAt(2 * i), itemAt(2 * i + 1)]);
  }

  /** As pairs where a name is not text, or the object would be taken for bytes or an error. */
  *#writeMap(count: number, itemAt: ItemAt): Work {
    /** Of a name that comes twice, the first place and the last value count. */
    const members = new Map<string, number>();
    for (let i = 0; i < count; i += 1) {
      const name = nameOf(toldOf(itemAt(2 * i)));
      if (name === undefined) return yield* this.#writePairs(count, itemAt);
      members.set(name, i);
      this.#workBytes += VALUE_BYTES + name.length;
      if (this.#workBytes >= STEP_BYTES) yield;
    }
    if (count <= 2 && isReserved(members)) return yield* this.#writePairs(count, itemAt);
    let separator = "";
    this.#add("{");
    for (const name of yield* inObjectOrder(members)) {
      this.#add(separator);
      separator = ",";
      yield* this.write(name);
      this.#add(":");
      yield* this.write(itemAt(2 * (members.get(name) ?? 0) + 1));
      if (this.#workBytes >= STEP_BYTES) yield;
    }
    this.#add("}");
  }

  *#writeError({ message, code }: MinikeyError): Work {
    this.#add('{"error":');
    yield* this.write(message);
    this.#add(`,"code":"${code}"}`);
  }

  *#writeLongText(text: string): Work {
    this.#add('"');
    for (let start = 0; start < text.length; ) {
      // The halves of a surrogate pair would each be escaped.
      const isInPair = (text.codePointAt(start + STEP_BYTES - 1) ?? 0) > 0xffff;
      const end = start + STEP_BYTES + (isInPair ? 1 : 0);
      this.#add(escaped(text.slice(start, end)));
      start = end;
      yield;
    }
    this.#add('"');
  }

  *#writeLongBytes(bytes: Bytes): Work {
    for (const part of characterParts(bytes)) {
      if (!isUtf8(part)) return yield* this.#writeLongBase64(bytes);
      yield;
    }
    this.#add('"');
    for (const part of characterParts(bytes)) {
      this.#add(escaped(part.utf8Slice()));
      yield;
    }
    this.#add('"');
  }

  *#writeLongBase64(bytes: Bytes): Work {
    this.#add('{"base64":"');
    for (let start = 0; start < bytes.length; start += STEP_BYTES) {
      this.#add(toBase64(bytes.subarray(start, start + STEP_BYTES)));
      yield;
    }
    this.#add('"}');
  }
}

function toldOf(reply: Reply): Told {
  if (reply instanceof ProtocolReply) return toldOf(reply.resp3);
  return reply instanceof Status || reply instanceof VerbatimReply ? reply.text : reply;
}

function scalarOf(reply: number | bigint | boolean | null | DoubleReply): string | number | boolean | null {
  if (reply === null || typeof reply === "boolean") return reply;
  if (reply instanceof DoubleReply)
    return Number.isFinite(reply.value) ? reply.value : formatDouble(reply.value);
  return Number.isSafeInteger(Number(reply)) ? Number(reply) : String(reply);
}

/** What stands between the quotes. */
const escaped = (text: string): string => JSON.stringify(text).slice(1, -1);

/** Parts of about `STEP_BYTES`, which cut no character of UTF-8. */
function* characterParts(bytes: Bytes): Generator<Bytes> {
  for (let start = 0; start < bytes.length; ) {
    const most = Math.min(start + STEP_BYTES, bytes.length);
    // No character has more than three bytes behind its first.
    const before = Math.max(start, most - 3);
    const end = before + Math.max(0, characterStart(bytes.subarray(before), most - before));
    yield bytes.subarray(start, end);
    start = end;
  }
}

// --- Maps ---

/** Undefined for what is neither text nor a number. */
function nameOf(reply: Told): string | undefined {
  if (typeof reply === "string") return reply;
  if (reply instanceof Slice) {
    const bytes = sliceBytes(reply);
    return isUtf8(bytes) ? bytes.utf8Slice() : undefined;
  }
  const isNumber = typeof reply === "number" || typeof reply === "bigint" || reply instanceof DoubleReply;
  return isNumber ? String(scalarOf(reply)) : undefined;
}

/** Whether an object with these names says that it is no map. */
const isReserved = (names: ReadonlyMap<string, number>): boolean =>
  names.size === 1 ? names.has("base64") : names.has("code") && names.has("error");

const isArrayIndex = (name: string): boolean =>
  /^(?:0|[1-9]\d{0,9})$/.test(name) && Number(name) < 2 ** 32 - 1;

/** As an object of JavaScript has its names: array indexes first and ascending, then the others as they came. */
function* inObjectOrder(members: ReadonlyMap<string, number>): Work<Iterable<string>> {
  const indexes = new Float64Array(members.size);
  let count = 0;
  const others: string[] = [];
  yield* visitWhile(members.keys(), (name) => {
    if (isArrayIndex(name)) indexes[count++] = Number(name);
    else others.push(name);
    return true;
  });
  if (count === 0) return others;
  return namesOf(indexes, yield* sortedPlaces(indexes.subarray(0, count), () => 0), others);
}

function* namesOf(indexes: Float64Array, places: Uint32Array, others: readonly string[]): Generator<string> {
  for (const place of places) yield String(indexes[place]);
  yield* others;
}
