/**
 * Lines as records, in one of three formats:
 *
 *     "person1" -> [ "name" -> "John" ]                  records: what document/record-parser.ts reads
 *     {"key":"city:AD:Vila","value":{"name":"Vila"}}     jsonl: one object a line, with more fields: record-fields.ts
 *     turpis:libero                                      lines: key:value, the first ":" separates
 *
 * A JSON value that is a string is stored as bytes, any other as a document: the text as it stands in the line,
 * without the whitespace between its tokens, so that no number is rounded. A record of the record format is a
 * document, what comes after the colon of the last format is bytes.
 *
 * The good line is the fast one: it is read in bytes, once, and the record is where it lies in the line. What is
 * wrong with a bad one is found out afterwards, at leisure.
 */
import { isUtf8 } from "node:buffer";
import { uniqueNames } from "../../../codec/json-canonical.js";
import {
  compactJson,
  JSON_DEPTH_MAX,
  JsonTextScanner,
  jsonErrorAt,
  skipJsonSpace,
} from "../../../codec/json-text.js";
import { RECORD_JSON, RECORD_STRING, type RecordType } from "../../../codec/record-batch.js";
import { itemsFromJson } from "../../../commands/collections/items-json.js";
import {
  allocUnsafeBytes,
  type Bytes,
  EMPTY_BYTES,
  KEY_BYTES_MAX,
  latin1ToBytes,
  utf8ToBytes,
} from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type CollectionType, isCollection, VALUE_TYPES, type ValueType } from "../../../core/value-types.js";
import { RecordTextParser } from "../../../document/record-parser.js";
import { isBlank, type RecordFormat } from "./line-formats.js";
import type { Line } from "./line-splitter.js";
import { isRecordField, momentIn, unpackBase64 } from "./record-fields.js";

/** What a record holds that is neither bytes nor a document: then its value is a leaf of items (collections/node.ts). */
export interface CollectionPlace {
  readonly type: CollectionType;
  /** How many items of the collection come before these; 0 for a new one. */
  readonly after: number;
}

/** Where a record lies: views, valid until the parser's next line. */
export interface LoadRecord {
  readonly line: number;
  readonly type: RecordType;
  readonly key: Bytes;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly value: Bytes;
  readonly valueStart: number;
  readonly valueEnd: number;
  /** Milliseconds since 1970 at which the key is gone; absent or 0 for never. */
  readonly expiresAtMs?: number;
  readonly collection?: CollectionPlace | undefined;
}

/** A record in memory of its own. */
export const recordOf = (
  line: number,
  key: Bytes,
  type: RecordType,
  value: Bytes,
  expiresAtMs = 0,
  collection?: CollectionPlace,
): LoadRecord => ({
  line,
  type,
  key,
  keyStart: 0,
  keyEnd: key.length,
  value,
  valueStart: 0,
  valueEnd: value.length,
  expiresAtMs,
  collection,
});

/** Why a key of this size cannot be stored; undefined when it can. */
export function keyProblem(sizeBytes: number): string | undefined {
  if (sizeBytes === 0) return "the key is empty";
  if (sizeBytes <= KEY_BYTES_MAX) return undefined;
  return `the key is ${sizeBytes} bytes; ${KEY_BYTES_MAX} are the most`;
}

/** Why further items of a collection are bad, and what that means for their key. */
export const badPartReason = (reason: string): string =>
  `${reason}; the key gets neither these items nor later ones`;

export interface BadLine {
  readonly line: number;
  /** From 1, in characters. */
  readonly column: number;
  readonly reason: string;
  /** What it is instead of a record, where there may be many: they are counted and named together. */
  readonly leftOut?: string;
  /** The key of the collection that it has further items of, where that can be told. */
  readonly partOf?: Bytes | undefined;
  /** Named with the reason, in files of Redis: nobody finds a key there by its number. */
  readonly key?: Bytes | undefined;
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const KEY = latin1ToBytes('"key"');
const VALUE = latin1ToBytes('"value"');

/** As they stand in the line. */
const TYPES: ReadonlyMap<string, ValueType> = new Map(VALUE_TYPES.map((type) => [`"${type}"`, type]));

const textOf = ({ bytes, start, end }: Line): string => bytes.utf8Slice(start, end);

/** Its fields are the record of the line that was parsed last, when that is one. */
export class RecordParser implements LoadRecord {
  line = 0;
  type: RecordType = RECORD_STRING;
  key: Bytes = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  value: Bytes = EMPTY_BYTES;
  valueStart = 0;
  valueEnd = 0;
  expiresAtMs = 0;
  collection: CollectionPlace | undefined;
  /** Why the line that was parsed last is no record. */
  bad: BadLine = { line: 0, column: 0, reason: "" };
  readonly #recordText = new RecordTextParser();
  readonly #scanner = new JsonTextScanner();
  #isKeyEscaped = false;
  #isKeyPacked = false;
  #isValueEscaped = false;
  #isValuePacked = false;
  #isValueCompact = true;
  #hasUniqueNames = true;
  /** Undefined where the value tells. */
  #type: ValueType | undefined;
  #after = 0;

  parse(line: Line, format: RecordFormat): "record" | "blank" | "bad" {
    this.line = line.number;
    if (line.isTooLong) return this.#refuse(1, "the line is too long for a record");
    if (format === "lines") return isBlank(line) ? "blank" : this.#parseKeyValue(line);
    if (format === "records") return isBlank(line) ? "blank" : this.#parseRecordText(line);
    if (this.#scanObject(line)) return this.#finishJson();
    if (isBlank(line)) return "blank";
    this.#explain(line);
    return this.#notePart();
  }

  /** Of a bad line of JSON whose key is still as it was scanned. One that is cut off has told its key and `after` before. */
  #notePart(): "bad" {
    if (this.#after <= 0 || this.keyStart < 0) return "bad";
    const decode = this.#isKeyPacked ? unpackBase64 : unescaped;
    this.bad = { ...this.bad, partOf: decode(this.key, this.keyStart, this.keyEnd) };
    return "bad";
  }

  #refuse(column: number, reason: string): "bad" {
    this.bad = { line: this.line, column, reason };
    return "bad";
  }

  #parseKeyValue(line: Line): "record" | "bad" {
    const { bytes, start, end } = line;
    const colon = bytes.indexOf(COLON, start);
    if (colon < 0 || colon >= end) {
      return this.#refuse(textOf(line).length + 1, 'no ":" between key and value');
    }
    this.type = RECORD_STRING;
    this.key = bytes;
    this.keyStart = start;
    this.keyEnd = colon;
    this.value = bytes;
    this.valueStart = colon + 1;
    this.valueEnd = end;
    return this.#checkKey();
  }

  #parseRecordText(line: Line): "record" | "bad" {
    const { bytes, start, end } = line;
    const record = this.#recordText;
    if (!record.parse(bytes, start, end)) {
      return this.#refuse(bytes.utf8Slice(start, record.errorAt).length + 1, record.reason);
    }
    this.type = RECORD_JSON;
    this.key = record.key;
    this.keyStart = record.keyStart;
    this.keyEnd = record.keyEnd;
    this.value = record.value;
    this.valueStart = 0;
    this.valueEnd = record.valueEnd;
    return this.#checkKey();
  }

  #checkKey(): "record" | "bad" {
    const problem = keyProblem(this.keyEnd - this.keyStart);
    return problem === undefined ? "record" : this.#refuse(1, problem);
  }

  // --- JSON ---

  /**
   * Notes where `{"key":…,"value":…}` has its parts: both, in any order, and no others than a record has; of a name
   * that comes twice the last counts. False for any other line.
   */
  #scanObject({ bytes, start, end }: Line): boolean {
    this.key = bytes;
    this.value = bytes;
    this.keyStart = -1;
    this.valueStart = -1;
    this.expiresAtMs = 0;
    this.collection = undefined;
    this.#type = undefined;
    this.#after = 0;
    let at = skipJsonSpace(bytes, start, end);
    if (at >= end || bytes[at] !== OPEN_BRACE) return false;
    do {
      at = this.#scanMember(bytes, skipJsonSpace(bytes, at + 1, end), end);
      if (at < 0) return false;
      at = skipJsonSpace(bytes, at, end);
    } while (at < end && bytes[at] === COMMA);
    if (at >= end || bytes[at] !== CLOSE_BRACE || skipJsonSpace(bytes, at + 1, end) !== end) return false;
    return this.keyStart >= 0 && this.valueStart >= 0;
  }

  /** Returns where the member ends, or a negative number. */
  #scanMember(bytes: Bytes, start: number, end: number): number {
    const scanner = this.#scanner;
    let name = "key";
    let nameEnd = start + KEY.length;
    if (isAt(bytes, start, end, VALUE)) {
      name = "value";
      nameEnd = start + VALUE.length;
    } else if (!isAt(bytes, start, end, KEY)) {
      nameEnd = start < end && bytes[start] === QUOTE ? scanner.string(bytes, start, end) : -1;
      if (nameEnd < 0) return -1;
      name = JSON.parse(bytes.utf8Slice(start, nameEnd)) as string;
    }
    const colon = skipJsonSpace(bytes, nameEnd, end);
    if (colon >= end || bytes[colon] !== COLON) return -1;
    const valueStart = skipJsonSpace(bytes, colon + 1, end);
    const isString = valueStart < end && bytes[valueStart] === QUOTE;
    const valueEnd = isString
      ? scanner.string(bytes, valueStart, end)
      : scanner.value(bytes, valueStart, end);
    return valueEnd >= 0 && this.#takeMember(name, valueStart, valueEnd, isString) ? valueEnd : -1;
  }

  /** The member's value was scanned last. False for one that a record does not have. */
  #takeMember(name: string, start: number, end: number, isString: boolean): boolean {
    const scanner = this.#scanner;
    if (name === "key" || name === "keyBase64") {
      this.keyStart = isString ? start + 1 : -1;
      this.keyEnd = end - 1;
      this.#isKeyEscaped = scanner.isEscaped;
      this.#isKeyPacked = name === "keyBase64";
      return true;
    }
    if (name === "value" || name === "valueBase64") {
      this.type = isString ? RECORD_STRING : RECORD_JSON;
      this.valueStart = isString ? start + 1 : start;
      this.valueEnd = isString ? end - 1 : end;
      this.#isValueEscaped = isString && scanner.isEscaped;
      this.#isValuePacked = name === "valueBase64";
      this.#isValueCompact = isString || scanner.isCompact;
      this.#hasUniqueNames = isString || scanner.hasUniqueNames;
      return true;
    }
    const text = this.value.latin1Slice(start, end);
    if (name === "type") {
      this.#type = TYPES.get(text);
      return this.#type !== undefined;
    }
    if (name === "after") this.#after = momentIn(text) ?? -1;
    else if (name === "expiresAtMs") this.expiresAtMs = momentIn(text) ?? -1;
    return this.#after >= 0 && this.expiresAtMs >= 0 && isRecordField(name);
  }

  /** Turns the parts of a good line into what is stored. */
  #finishJson(): "record" | "bad" {
    const badItems = this.#takeItems();
    if (badItems !== undefined) {
      this.#refuse(1, badItems);
      return this.#notePart();
    }
    const problem = this.#unpack() ?? this.#applyType();
    if (problem !== undefined) return this.#refuse(1, problem);
    if (this.#isKeyEscaped) {
      const key = unescaped(this.key, this.keyStart, this.keyEnd);
      if (key === undefined) return this.#refuse(1, "the key holds half of a surrogate pair");
      this.key = key;
      this.keyStart = 0;
      this.keyEnd = key.length;
    }
    if (this.#isValueEscaped) {
      const value = unescaped(this.value, this.valueStart, this.valueEnd);
      if (value === undefined) return this.#refuse(1, "the value holds half of a surrogate pair");
      this.value = value;
      this.valueStart = 0;
      this.valueEnd = value.length;
    } else if (!this.#hasUniqueNames) {
      this.value = uniqueNames(this.value, this.valueStart, this.valueEnd);
      this.valueStart = 0;
      this.valueEnd = this.value.length;
    } else if (!this.#isValueCompact) {
      const compact = allocUnsafeBytes(this.valueEnd - this.valueStart);
      this.valueEnd = compactJson(this.value, this.valueStart, this.valueEnd, compact, 0);
      this.valueStart = 0;
      this.value = compact;
    }
    return this.#checkKey();
  }

  /** Of a collection. Returns what is wrong, if anything. */
  #takeItems(): string | undefined {
    const type = this.#type;
    if (type === undefined || !isCollection(type)) {
      return this.#after > 0 ? '"after" is for hashes, lists and sets' : undefined;
    }
    // A text is no collection, but what is wrong says that of its JSON.
    const quoteBytes = this.type === RECORD_JSON ? 0 : 1;
    const json = { bytes: this.value, start: this.valueStart - quoteBytes, end: this.valueEnd + quoteBytes };
    try {
      this.value = itemsFromJson(type, json, this.#isValuePacked);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      return this.#after > 0 ? badPartReason(error.message) : error.message;
    }
    this.type = RECORD_STRING;
    this.valueStart = 0;
    this.valueEnd = this.value.length;
    this.collection = { type, after: this.#after };
    this.#type = undefined;
    this.#isValuePacked = false;
    this.#isValueEscaped = false;
    this.#isValueCompact = true;
    this.#hasUniqueNames = true;
    return undefined;
  }

  /** Returns what is wrong, if anything. */
  #unpack(): string | undefined {
    if (this.#isKeyPacked) {
      const key = unpackBase64(this.key, this.keyStart, this.keyEnd);
      if (key === undefined) return '"keyBase64" is not base64';
      this.key = key;
      this.keyStart = 0;
      this.keyEnd = key.length;
      this.#isKeyEscaped = false;
    }
    if (this.#isValuePacked) {
      if (this.type === RECORD_JSON) return '"valueBase64" is no string';
      const value = unpackBase64(this.value, this.valueStart, this.valueEnd);
      if (value === undefined) return '"valueBase64" is not base64';
      this.value = value;
      this.valueStart = 0;
      this.valueEnd = value.length;
      this.#isValueEscaped = false;
    }
    return undefined;
  }

  /** A text may be a document too. Returns what is wrong, if anything. */
  #applyType(): string | undefined {
    if (this.#type === undefined) return undefined;
    const isDocument = this.#type === "json";
    if (isDocument && this.#isValuePacked) return '"valueBase64" holds bytes, and "type" says json';
    if (!isDocument && this.type === RECORD_JSON) return '"type" says string, and the value is none';
    if (!isDocument || this.type === RECORD_JSON) return undefined;
    this.type = RECORD_JSON;
    this.valueStart -= 1;
    this.valueEnd += 1;
    this.#isValueEscaped = false;
    return undefined;
  }

  /** Says why a line is no record. */
  #explain(line: Line): "bad" {
    const { bytes, start, end } = line;
    const own = bytes.subarray(start, end);
    if (!isUtf8(own)) return this.#refuse(firstInvalidColumn(own), "not UTF-8");
    const text = textOf(line);
    let parsed: unknown;
    try {
      parsed = JSON.parse(text);
    } catch {
      const column = bytes.utf8Slice(start, jsonErrorAt(this.#scanner, bytes, start, end)).length + 1;
      return this.#refuse(column, column > text.length ? "the JSON ends too early" : "not JSON from here on");
    }
    if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
      return this.#refuse(1, 'expected {"key":…,"value":…}');
    }
    return this.#explainObject(parsed as Readonly<Record<string, unknown>>);
  }

  #explainObject(fields: Readonly<Record<string, unknown>>): "bad" {
    const { key = fields["keyBase64"], value = fields["valueBase64"], expiresAtMs } = fields;
    if (typeof key !== "string") return this.#refuse(1, 'no "key" that is a string');
    if (value === undefined) return this.#refuse(1, 'no "value"');
    for (const name in fields) {
      if (!isRecordField(name)) return this.#refuse(1, `unknown field ${JSON.stringify(name)}`);
    }
    if (expiresAtMs !== undefined && momentIn(JSON.stringify(expiresAtMs)) === undefined) {
      return this.#refuse(1, '"expiresAtMs" is no moment: whole milliseconds since 1970');
    }
    if (fields["after"] !== undefined && momentIn(JSON.stringify(fields["after"])) === undefined) {
      return this.#refuse(1, '"after" is no number of items');
    }
    if (fields["type"] !== undefined && !TYPES.has(JSON.stringify(fields["type"]))) {
      return this.#refuse(1, `"type" is none of ${[...TYPES.keys()].join(", ")}`);
    }
    // The one thing that `JSON.parse` takes and we do not.
    return this.#refuse(1, `nested more than ${JSON_DEPTH_MAX} deep`);
  }
}

function isAt(bytes: Bytes, start: number, end: number, word: Bytes): boolean {
  if (end - start < word.length) return false;
  for (let i = 0; i < word.length; i += 1) if (bytes[start + i] !== word[i]) return false;
  return true;
}

/** The UTF-8 of a string with escapes, without its quotes; undefined for one that has none. */
function unescaped(bytes: Bytes, start: number, end: number): Bytes | undefined {
  const text = JSON.parse(bytes.utf8Slice(start - 1, end + 1)) as string;
  return /\p{Surrogate}/u.test(text) ? undefined : utf8ToBytes(text);
}

/** The first U+FFFD that decoding puts in is the first byte that is no UTF-8, unless one was there before. */
function firstInvalidColumn(bytes: Bytes): number {
  const text = bytes.utf8Slice();
  let column = 0;
  let offset = 0;
  for (const character of text) {
    const encoded = utf8ToBytes(character);
    if (!bytes.subarray(offset, offset + encoded.length).equals(encoded)) return column + 1;
    offset += encoded.length;
    column += character.length;
  }
  return column + 1;
}
