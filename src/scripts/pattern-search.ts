/**
 * Goes the way that Lua goes when it looks for a pattern (Lua 5.1 Reference Manual, §5.4.1), and counts its steps.
 * What is wrong with a pattern ends the search: Lua will say what it is.
 */
import type { Bytes } from "../core/bytes.js";

const NO_MATCH = -1;
/** Of a capture, in place of its end. */
const OPEN = -1;
const ESCAPE = "%";

const CLASSES: Readonly<Record<string, string>> = {
  a: "A-Za-z",
  c: "\\x00-\\x1f\\x7f",
  d: "0-9",
  l: "a-z",
  p: "!-/:-@\\[-`{-~",
  s: "\\t-\\r ",
  u: "A-Z",
  w: "A-Za-z0-9",
  x: "0-9A-Fa-f",
  z: "\\x00",
};
const IN_CLASS = new Map(Object.entries(CLASSES).map(([name, ranges]) => [name, new RegExp(`[${ranges}]`)]));

/** Whether `%name` stands for the character. */
function isOfClass(char: string, name: string): boolean {
  const isOpposite = name >= "A" && name <= "Z";
  const isIn = IN_CLASS.get(isOpposite ? name.toLowerCase() : name)?.test(char);
  return isIn === undefined ? char === name : isIn !== isOpposite;
}

export class Malformed extends Error {}

/** What stands for one character. */
interface Item {
  readonly start: number;
  readonly end: number;
  /** By the character's code, once it has been asked for. */
  readonly known: (boolean | undefined)[];
}

/** The pattern has a character a byte. */
export class PatternSearch {
  readonly #text: Bytes;
  readonly #pattern: string;
  readonly #onSteps: (count: number) => void;
  readonly #items: (Item | undefined)[] = [];
  #captures: { readonly start: number; end: number }[] = [];

  /** `onSteps` ends the search by throwing. */
  constructor(text: Bytes, pattern: string, onSteps: (count: number) => void) {
    this.#text = text;
    this.#pattern = pattern;
    this.#onSteps = onSteps;
  }

  /** Where the match ends that begins at `start`; undefined when none does. Throws `Malformed`. */
  endOfMatch(start: number): number | undefined {
    if (this.#captures.length > 0) this.#captures = [];
    const end = this.#match(start, 0);
    return end === NO_MATCH ? undefined : end;
  }

  /** Of the text from `at` on, with the pattern from `place` on. */
  #match(at: number, place: number): number {
    const pattern = this.#pattern;
    while (at !== NO_MATCH && place < pattern.length) {
      this.#onSteps(1);
      const char = pattern[place];
      if (char === "(" || char === ")") return this.#capture(at, place);
      if (char === "$" && place === pattern.length - 1) return at === this.#text.length ? at : NO_MATCH;
      const special = char === ESCAPE ? this.#special(at, place + 1) : undefined;
      if (special !== undefined) {
        [at, place] = special;
        continue;
      }
      const item = this.#itemAt(place);
      if ("*+-?".includes(pattern[item.end] ?? " ")) return this.#repeat(at, item);
      at = this.#fits(at, item) ? at + 1 : NO_MATCH;
      place = item.end;
    }
    return at;
  }

  #repeat(at: number, item: Item): number {
    const how = this.#pattern[item.end];
    const rest = item.end + 1;
    if (how === "-") {
      for (let from = at; ; from += 1) {
        const end = this.#match(from, rest);
        if (end !== NO_MATCH || !this.#fits(from, item)) return end;
      }
    }
    let from = at;
    while ((how !== "?" || from === at) && this.#fits(from, item)) from += 1;
    for (const least = how === "+" ? at + 1 : at; from >= least; from -= 1) {
      const end = this.#match(from, rest);
      if (end !== NO_MATCH) return end;
    }
    return NO_MATCH;
  }

  #capture(at: number, place: number): number {
    const captures = this.#captures;
    if (this.#pattern[place] === "(") {
      captures.push({ start: at, end: OPEN });
      const end = this.#match(at, place + 1);
      if (end === NO_MATCH) captures.pop();
      return end;
    }
    const open = captures.findLast(({ end }) => end === OPEN);
    if (open === undefined) throw new Malformed();
    // `()` captures a position, which no text is equal to.
    open.end = this.#pattern[place - 1] === "(" && open.start === at ? Number.POSITIVE_INFINITY : at;
    const end = this.#match(at, place + 1);
    if (end === NO_MATCH) open.end = OPEN;
    return end;
  }

  /** Of `%b`, `%f` and `%1`, whose letter is at `place`: where text and pattern go on. */
  #special(at: number, place: number): [at: number, place: number] | undefined {
    const name = this.#pattern[place];
    if (name === "b") return [this.#balanced(at, place + 1), place + 3];
    if (name >= "0" && name <= "9") return [this.#again(at, Number(name) - 1), place + 1];
    if (name !== "f") return undefined;
    if (this.#pattern[place + 1] !== "[") throw new Malformed();
    const set = this.#itemAt(place + 1);
    const [before, here] = [at - 1, at].map((i) => this.#has(set, this.#text[i] ?? 0));
    return [here && !before ? at : NO_MATCH, set.end];
  }

  #balanced(at: number, place: number): number {
    const text = this.#text;
    if (place + 1 >= this.#pattern.length) throw new Malformed();
    const [open, close] = [place, place + 1].map((i) => this.#pattern.charCodeAt(i));
    if (text[at] !== open) return NO_MATCH;
    for (let i = at + 1, depth = 1; i < text.length; i += 1) {
      this.#onSteps(1);
      if (text[i] === close) depth -= 1;
      else if (text[i] === open) depth += 1;
      if (depth === 0) return i + 1;
    }
    return NO_MATCH;
  }

  #again(at: number, number: number): number {
    const capture = number < 0 ? undefined : this.#captures.at(number);
    if (capture === undefined || capture.end === OPEN) throw new Malformed();
    const length = capture.end - capture.start;
    if (at + length > this.#text.length) return NO_MATCH;
    this.#onSteps(length);
    return this.#text.subarray(at, at + length).equals(this.#text.subarray(capture.start, capture.end))
      ? at + length
      : NO_MATCH;
  }

  #itemAt(start: number): Item {
    this.#items[start] ??= { start, end: this.#endOfItem(start), known: [] };
    return this.#items[start];
  }

  #endOfItem(start: number): number {
    const pattern = this.#pattern;
    const behind = (place: number): number => {
      const next = place + (pattern[place] === ESCAPE ? 2 : 1);
      if (next > pattern.length) throw new Malformed();
      return next;
    };
    if (pattern[start] !== "[") return behind(start);
    // A set is never empty: it may begin with `]`.
    let place = behind(start + (pattern[start + 1] === "^" ? 2 : 1));
    while (pattern[place] !== "]") place = behind(place);
    return place + 1;
  }

  #fits(at: number, item: Item): boolean {
    return at < this.#text.length && this.#has(item, this.#text[at]);
  }

  #has(item: Item, code: number): boolean {
    // Lua goes through a set each time.
    this.#onSteps(item.end - item.start);
    item.known[code] ??= this.#standsFor(item, String.fromCharCode(code));
    return item.known[code];
  }

  #standsFor({ start, end }: Item, char: string): boolean {
    const pattern = this.#pattern;
    if (pattern[start] === ESCAPE) return isOfClass(char, pattern[start + 1]);
    if (pattern[start] !== "[") return pattern[start] === "." || pattern[start] === char;
    const isOpposite = pattern[start + 1] === "^";
    for (let place = start + (isOpposite ? 2 : 1); place < end - 1; place += 1) {
      const first = pattern[place];
      const isRange = first !== ESCAPE && pattern[place + 1] === "-" && place + 3 < end;
      if (first === ESCAPE) place += 1;
      else if (isRange) place += 2;
      const isIn =
        first === ESCAPE ? isOfClass(char, pattern[place]) : first <= char && char <= pattern[place];
      if (isIn) return !isOpposite;
    }
    return isOpposite;
  }
}
