/**
 * What a command answers, before any protocol gives it a form. RESP, HTTP, the shell and the library each
 * render the same values.
 */
import type { Bytes } from "../core/bytes.js";
import type { MinikeyError } from "../core/errors.js";
import { listOf } from "../core/lists.js";

/** A RESP simple string such as `OK`. Compared by identity: use the constants. */
export class Status {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

export const OK = new Status("OK");
export const PONG = new Status("PONG");

/** Bytes inside a larger buffer, so that a read copies once, into the socket's buffer. Valid this turn only. */
export class Slice {
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
  constructor(bytes: Bytes, start: number, end: number) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }
}

/** A large value whose bytes stay as they are. Unlike an `OwnSlice` it may have several holders, so no program is given them. */
export class RetainedSlice extends Slice {}

/** Its bytes were put together for this reply, and stay as they are. */
export class OwnSlice extends Slice {}

/** One of many such values in a reply: as the items of a `LongList`, they are sent over several turns of the event loop. */
export class DeferredSlice extends OwnSlice {}

/** What items in a row are in RESP3. Those of a `map` and of `pairs` go two by two. In RESP2 all are a list. */
export type ListForm = "list" | "set" | "map" | "pairs";

/**
 * A list that is too long to be sent in one turn of the event loop. What its items refer to stays as it is, so that
 * sending it may take as long as the client does.
 */
export class LongList {
  readonly length: number;
  /** Of the values in it. */
  readonly valueBytes: number;
  readonly itemAt: (i: number) => Reply;
  readonly form: ListForm;
  /** Where its items are lists: the items of those, on all levels. */
  readonly innerItems: number;
  /** Of the texts in it that count towards limits. */
  readonly textBytes: number = 0;
  constructor(
    length: number,
    valueBytes: number,
    itemAt: (i: number) => Reply,
    form: ListForm = "list",
    innerItems = 0,
  ) {
    this.length = length;
    this.valueBytes = valueBytes;
    this.itemAt = itemAt;
    this.form = form;
    this.innerItems = innerItems;
  }

  /** All items at once, in a row. */
  toArray(): Reply[] {
    return listOf(this.length, this.itemAt);
  }

  /** The same reply, with all items at once. */
  whole(): Reply {
    return inForm(this.toArray(), this.form);
  }
}

export function inForm(items: readonly Reply[], form: ListForm): Reply {
  if (form === "list") return items;
  if (form === "set") return new SetReply(items);
  const pairs = listOf(items.length / 2, (i) => [items[2 * i], items[2 * i + 1]] as const);
  return form === "map" ? new MapReply(pairs) : new ProtocolReply(items, pairs);
}

/** A RESP3 map; RESP2 sends it as a flat array. */
export class MapReply {
  readonly entries: readonly (readonly [Reply, Reply])[];
  constructor(entries: readonly (readonly [Reply, Reply])[]) {
    this.entries = entries;
  }
}

/** A RESP3 set; RESP2 sends it as an array. */
export class SetReply {
  readonly items: readonly Reply[];
  constructor(items: readonly Reply[]) {
    this.items = items;
  }
}

/** A RESP3 double; RESP2 sends it as a bulk string. */
export class DoubleReply {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
}

/** A RESP3 verbatim string; RESP2 sends it as a bulk string. */
export class VerbatimReply {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** Where RedisJSON answers RESP2 and RESP3 differently in more than form. Whoever is neither takes `resp3`. */
export class ProtocolReply {
  readonly resp2: Reply;
  readonly resp3: Reply;
  constructor(resp2: Reply, resp3: Reply) {
    this.resp2 = resp2;
    this.resp3 = resp3;
  }
}

/** A map that RESP2 has as a list of pairs. */
export class PairsReply extends ProtocolReply {
  readonly pairs: MapReply["entries"];
  constructor(pairs: MapReply["entries"]) {
    super(pairs, new MapReply(pairs));
    this.pairs = pairs;
  }
}

/** In the place of a list: RESP2 has a nil of its own for that. For everybody else it is `null`. */
export const NO_LIST = new ProtocolReply(null, null);

/**
 * `number`: an integer within ±2^53. `bigint`: a 64-bit integer. `string`: text (sent as a UTF-8 bulk
 * string). `Slice`: bytes (a bulk string). `null`: nil. `boolean`: RESP3 boolean, RESP2 0 or 1.
 */
export type Reply =
  | number
  | bigint
  | string
  | boolean
  | null
  | Slice
  | Status
  | MinikeyError
  | MapReply
  | SetReply
  | DoubleReply
  | VerbatimReply
  | ProtocolReply
  | LongList
  | readonly Reply[];
