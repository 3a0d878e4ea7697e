/**
 * Replies in RESP2 or RESP3, one behind the other in a growing buffer that is used again and again.
 * Source: the Redis serialization protocol specification, and for what RESP2 makes of RESP3's types Redis 7.0,
 * `networking.c`.
 */
import { formatDouble } from "../../../commands/numbers/double-text.js";
import {
  DoubleReply,
  type ListForm,
  LongList,
  MapReply,
  NO_LIST,
  OK,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
  VerbatimReply,
} from "../../../commands/reply.js";
import {
  allocOwnBytes,
  type Bytes,
  copyInto,
  EMPTY_BYTES,
  latin1ToBytes,
  utf8Length,
  writeText,
} from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";

export type Protocol = 2 | 3;

const CR = 0x0d;
const LF = 0x0a;
const MINUS = 0x2d;
const ZERO = 0x30;
const DOLLAR = 0x24;
const COLON = 0x3a;
const PLUS = 0x2b;
const STAR = 0x2a;
const PERCENT = 0x25;
const TILDE = 0x7e;
const COMMA = 0x2c;
const EQUALS = 0x3d;
const GREATER = 0x3e;

const OK_BYTES = latin1ToBytes("+OK\r\n");
const NULL_BULK = latin1ToBytes("$-1\r\n");
const NULL_LIST = latin1ToBytes("*-1\r\n");
const NULL_RESP3 = latin1ToBytes("_\r\n");
const TRUE_RESP3 = latin1ToBytes("#t\r\n");
const FALSE_RESP3 = latin1ToBytes("#f\r\n");

/** Type, sign, 20 digits, line end. */
const HEADER_BYTES_MAX = 24;
/** A list with such a value gets room for the rest of its values at once: to grow by doubling would copy megabytes twice. */
const LARGE_BYTES = 16 * 1024;

const roomForValuesIn = (items: readonly Reply[]): number =>
  items.reduce<number>(
    (sum, item) => sum + HEADER_BYTES_MAX + 2 + (item instanceof Slice ? item.end - item.start : 0),
    0,
  );

export class RespWriter {
  #bytes: Bytes;
  #length = 0;
  /** The last view that was made of the bytes: most replies are as long as the one before, and a view is dear. */
  #written = EMPTY_BYTES;

  constructor(initialBytes: number) {
    this.#bytes = allocOwnBytes(initialBytes);
  }

  /** Valid up to `length`. */
  get bytes(): Bytes {
    return this.#bytes;
  }

  get length(): number {
    return this.#length;
  }

  /** What was written, where it lies. */
  get written(): Bytes {
    if (this.#written.length !== this.#length) this.#written = this.#bytes.subarray(0, this.#length);
    return this.#written;
  }

  clear(): void {
    this.#length = 0;
  }

  /** Appends `reply` as `protocol` sends it. */
  write(reply: Reply, protocol: Protocol): void {
    if (reply === OK) this.raw(OK_BYTES, 0, OK_BYTES.length);
    else if (reply === null) {
      const bytes = protocol === 3 ? NULL_RESP3 : NULL_BULK;
      this.raw(bytes, 0, bytes.length);
    } else if (reply instanceof Slice) this.bulk(reply.bytes, reply.start, reply.end);
    else if (typeof reply === "number") this.#integer(reply);
    else this.#writeOther(reply, protocol);
  }

  #writeOther(reply: Exclude<Reply, null | Slice | number>, protocol: Protocol): void {
    if (typeof reply === "string") this.#text(reply);
    else if (reply instanceof Status) this.#line(PLUS, reply.text);
    else if (reply instanceof MinikeyError) this.#line(MINUS, reply.toRespText());
    else if (typeof reply === "bigint") this.#line(COLON, String(reply));
    else if (typeof reply === "boolean") this.#boolean(reply, protocol);
    else if (reply instanceof MapReply) this.#map(reply, protocol);
    else if (reply instanceof SetReply) this.#list(protocol === 3 ? TILDE : STAR, reply.items, protocol);
    else if (reply instanceof DoubleReply) this.#double(reply.value, protocol);
    else if (reply instanceof VerbatimReply) this.#verbatim(reply.text, protocol);
    else if (reply === NO_LIST && protocol === 2) this.raw(NULL_LIST, 0, NULL_LIST.length);
    else if (reply instanceof ProtocolReply) this.write(protocol === 3 ? reply.resp3 : reply.resp2, protocol);
    else if (reply instanceof LongList) this.write(reply.whole(), protocol);
    else this.#list(STAR, reply, protocol);
  }

  /** The beginning of an array; its items follow. */
  beginArray(length: number): void {
    this.#makeRoom(HEADER_BYTES_MAX);
    this.#header(STAR, length);
  }

  /** The same of so many items in a row, as RESP3 has that form: each pair is to begin an array of its own. */
  beginForm(length: number, form: ListForm): void {
    this.#makeRoom(HEADER_BYTES_MAX);
    if (form === "list" || form === "set") this.#header(form === "set" ? TILDE : STAR, length);
    else this.#header(form === "map" ? PERCENT : STAR, length / 2);
  }

  /** The same of what is no reply: in RESP3 a type of its own. */
  beginPush(length: number, protocol: Protocol): void {
    this.#makeRoom(HEADER_BYTES_MAX);
    this.#header(protocol === 3 ? GREATER : STAR, length);
  }

  /** Appends bytes as they are. */
  raw(source: Bytes, start: number, end: number): void {
    const length = end - start;
    const at = this.#reserve(length);
    copyInto(this.#bytes, at, source, start, end);
  }

  /** `$5\r\nhello\r\n` */
  bulk(source: Bytes, start: number, end: number): void {
    const length = end - start;
    this.#makeRoom(length + HEADER_BYTES_MAX + 2);
    this.#header(DOLLAR, length);
    copyInto(this.#bytes, this.#length, source, start, end);
    this.#length += length;
    this.#lineEnd();
  }

  #integer(value: number): void {
    if (Number.isSafeInteger(value) && value >= 0) {
      this.#makeRoom(HEADER_BYTES_MAX);
      this.#header(COLON, value);
    } else this.#line(COLON, String(value));
  }

  #text(text: string): void {
    const length = utf8Length(text);
    this.#makeRoom(length + HEADER_BYTES_MAX + 2);
    this.#header(DOLLAR, length);
    this.#length += writeText(this.#bytes, this.#length, text);
    this.#lineEnd();
  }

  #boolean(value: boolean, protocol: Protocol): void {
    if (protocol === 2) this.#integer(value ? 1 : 0);
    else {
      const bytes = value ? TRUE_RESP3 : FALSE_RESP3;
      this.raw(bytes, 0, bytes.length);
    }
  }

  #double(value: number, protocol: Protocol): void {
    const text = formatDouble(value);
    if (protocol === 3) this.#line(COMMA, text);
    else this.#text(text);
  }

  /** `=9\r\ntxt:hello\r\n` */
  #verbatim(text: string, protocol: Protocol): void {
    if (protocol === 2) {
      this.#text(text);
      return;
    }
    const marked = `txt:${text}`;
    const length = utf8Length(marked);
    this.#makeRoom(length + HEADER_BYTES_MAX + 2);
    this.#header(EQUALS, length);
    this.#length += this.#bytes.utf8Write(marked, this.#length, length);
    this.#lineEnd();
  }

  #list(type: number, items: readonly Reply[], protocol: Protocol): void {
    this.#makeRoom(HEADER_BYTES_MAX);
    this.#header(type, items.length);
    let hasRoom = false;
    for (let i = 0; i < items.length; i += 1) {
      const item = items[i];
      if (!hasRoom && item instanceof Slice && item.end - item.start >= LARGE_BYTES) {
        this.#makeRoom(roomForValuesIn(items.slice(i)));
        hasRoom = true;
      }
      this.write(item, protocol);
    }
  }

  #map(map: MapReply, protocol: Protocol): void {
    const count = map.entries.length;
    this.#makeRoom(HEADER_BYTES_MAX);
    if (protocol === 3) this.#header(PERCENT, count);
    else this.#header(STAR, 2 * count);
    for (const [name, value] of map.entries) {
      this.write(name, protocol);
      this.write(value, protocol);
    }
  }

  /** A type, text without line ends, and a line end. */
  #line(type: number, text: string): void {
    const length = utf8Length(text);
    this.#makeRoom(length + 3);
    this.#bytes[this.#length] = type;
    this.#length += 1;
    this.#length += writeText(this.#bytes, this.#length, text);
    this.#lineEnd();
  }

  /** A type, a number that is not negative, and a line end. There is room. */
  #header(type: number, value: number): void {
    const bytes = this.#bytes;
    let at = this.#length;
    bytes[at] = type;
    if (value < 10) {
      bytes[at + 1] = ZERO + value;
      at += 2;
    } else {
      let digits = 2;
      for (let bound = 100; value >= bound; bound *= 10) digits += 1;
      let rest = value;
      for (let i = at + digits; i > at; i -= 1) {
        const tenth = rest < 0x7fff_ffff ? (rest / 10) | 0 : Math.floor(rest / 10);
        bytes[i] = ZERO + (rest - tenth * 10);
        rest = tenth;
      }
      at += 1 + digits;
    }
    bytes[at] = CR;
    bytes[at + 1] = LF;
    this.#length = at + 2;
  }

  #lineEnd(): void {
    this.#bytes[this.#length] = CR;
    this.#bytes[this.#length + 1] = LF;
    this.#length += 2;
  }

  #reserve(sizeBytes: number): number {
    this.#makeRoom(sizeBytes);
    const at = this.#length;
    this.#length += sizeBytes;
    return at;
  }

  #makeRoom(sizeBytes: number): void {
    const needed = this.#length + sizeBytes;
    if (needed <= this.#bytes.length) return;
    const larger = allocOwnBytes(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
    this.#written = EMPTY_BYTES;
  }
}
