/**
 * JSON Merge Patch (RFC 7396) on text: a patch's fields replace those of the same name, its nulls remove them, objects
 * are merged field by field, and any other patch takes the place of the value.
 *
 *     {"a":1,"b":{"c":2,"d":3}}  merged with  {"b":{"d":null,"e":4}}  is  {"a":1,"b":{"c":2,"e":4}}
 *
 * What the patch does not name stays byte for byte and in its place; new fields come last, in the patch's order.
 *
 * A patch is read once, for however many values. A merge takes one pass over the value and one over what it writes:
 * the nulls of the patch, which write nothing, are only looked up.
 */
import { nameOf } from "../codec/json-name.js";
import type { Bytes } from "../core/bytes.js";
import { CLOSE_BRACE, COMMA, kindAt, noDocument, OPEN_BRACE, skipString, skipValue } from "./json-bytes.js";
import type { JsonText } from "./json-edit.js";
import { TextWriter } from "./json-writer.js";

/** A value in the patch, `[start, end)`; a field begins with its name, at `memberStart`. */
interface Change {
  readonly memberStart: number;
  readonly start: number;
  readonly end: number;
  /** Undefined for what is no object. */
  readonly fields: readonly Change[] | undefined;
  /** The fields that are not null. */
  readonly additions: readonly Change[];
  /** The fields, from when the first is looked up. */
  byName: ReadonlyMap<string, Change> | undefined;
}

const NONE: readonly Change[] = [];

/** Its methods recurse as deep as the patch, which has a bound. */
export class MergePatch {
  readonly #bytes: Bytes;
  readonly #end: number;
  readonly #root: Change;
  readonly #writer = new TextWriter();

  constructor({ bytes, start, end }: JsonText) {
    this.#bytes = bytes;
    this.#end = end;
    this.#root = this.#read(start, start);
  }

  /** `target` (nothing when undefined) merged with the patch. */
  applyTo(target: JsonText | undefined): Bytes {
    if (target === undefined) this.#write(this.#root);
    else this.#merge(target, target.start, this.#root);
    return this.#writer.take();
  }

  #read(memberStart: number, start: number): Change {
    const bytes = this.#bytes;
    if (bytes[start] !== OPEN_BRACE) {
      const end = skipValue(bytes, start, this.#end);
      return { memberStart, start, end, fields: undefined, additions: NONE, byName: undefined };
    }
    const fields: Change[] = [];
    let at = start + 1;
    while (bytes[at] !== CLOSE_BRACE) {
      const field = this.#read(at, skipString(bytes, at, this.#end) + 1);
      fields.push(field);
      at = bytes[field.end] === COMMA ? field.end + 1 : field.end;
    }
    const hasNull = fields.some((field) => this.#isNull(field));
    const additions = hasNull ? fields.filter((field) => !this.#isNull(field)) : fields;
    return { memberStart, start, end: at + 1, fields, additions, byName: undefined };
  }

  /** Writes the value of `target` that begins at `start`, merged with `change`; returns where that value ends. */
  #merge(target: JsonText, start: number, change: Change): number {
    const { bytes, end } = target;
    if (change.fields === undefined || bytes[start] !== OPEN_BRACE || bytes[start + 1] === CLOSE_BRACE) {
      this.#write(change);
      return skipValue(bytes, start, end);
    }
    change.byName ??= this.#indexByName(change.fields);
    const merged = new Set<Change>();
    this.#writer.writeByte(OPEN_BRACE);
    let at = start + 1;
    while (bytes[at] !== CLOSE_BRACE) {
      const valueStart = skipString(bytes, at, end) + 1;
      const field = change.byName.get(storedName(bytes, at, valueStart - 1));
      let valueEnd: number;
      if (field === undefined || this.#isNull(field)) {
        valueEnd = skipValue(bytes, valueStart, end);
        if (field === undefined) this.#beginField(bytes, at, valueEnd);
      } else {
        merged.add(field);
        this.#beginField(bytes, at, valueStart);
        valueEnd = this.#merge(target, valueStart, field);
      }
      at = bytes[valueEnd] === COMMA ? valueEnd + 1 : valueEnd;
    }
    for (const field of change.additions) if (!merged.has(field)) this.#add(field);
    this.#writer.writeByte(CLOSE_BRACE);
    return at + 1;
  }

  /** Writes what `change` makes of nothing. */
  #write(change: Change): void {
    if (change.fields === undefined) {
      this.#writer.write(this.#bytes, change.start, change.end);
      return;
    }
    this.#writer.writeByte(OPEN_BRACE);
    for (const field of change.additions) this.#add(field);
    this.#writer.writeByte(CLOSE_BRACE);
  }

  #add(field: Change): void {
    this.#beginField(this.#bytes, field.memberStart, field.start);
    this.#write(field);
  }

  /** Writes `bytes[start, end)`, behind a comma unless it is the first in its object. */
  #beginField(bytes: Bytes, start: number, end: number): void {
    const writer = this.#writer;
    if (writer.bytes[writer.length - 1] !== OPEN_BRACE) writer.writeByte(COMMA);
    writer.write(bytes, start, end);
  }

  #indexByName(fields: readonly Change[]): Map<string, Change> {
    return new Map(
      fields.map((field) => [storedName(this.#bytes, field.memberStart, field.start - 1), field]),
    );
  }

  #isNull({ start }: Change): boolean {
    return kindAt(this.#bytes, start) === "null";
  }
}

function storedName(bytes: Bytes, start: number, end: number): string {
  try {
    return nameOf(bytes, start, end);
  } catch {
    throw noDocument();
  }
}
