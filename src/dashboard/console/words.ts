/** A line as words, with the quotes of redis-cli: `SET "a b" 'it\'s'`. */
import type { Word } from "../parts/api.js";
import { encode, toWord } from "../parts/bytes.js";

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\u0007" };

/** Throws for a quote that is never closed, or that something follows without a space. */
export function wordsOf(line: string): readonly Word[] {
  const words: Word[] = [];
  let at = 0;
  while (at < line.length) {
    if (SPACE.test(line[at])) {
      at += 1;
      continue;
    }
    const quote = line[at];
    const isQuoted = quote === '"' || quote === "'";
    const token = (isQuoted ? (quote === '"' ? DOUBLE : SINGLE) : BARE).exec(line.slice(at))?.[0];
    if (token === undefined) throw new Error("A quote is not closed.");
    at += token.length;
    if (isQuoted && at < line.length && !SPACE.test(line[at]))
      throw new Error("After a closing quote comes a space.");
    if (!isQuoted) words.push(token);
    else
      words.push(
        quote === '"' ? doubleQuoted(token.slice(1, -1)) : token.slice(1, -1).replaceAll("\\'", "'"),
      );
  }
  return words;
}

/** Of ASCII only: a no-break space may be a part of a key. */
const SPACE = /[\t-\r ]/;
const BARE = /^[^\t-\r ]+/;
const DOUBLE = /^"(?:[^"\\]|\\.)*"/s;
/** A backslash escapes nothing but the quote. */
const SINGLE = /^'(?:[^'\\]|\\'|\\(?!'))*'/;

/** A byte, another escape, or plain text. One pass from the left, so that an escaped backslash begins no escape. */
const PIECES = /\\x([\da-fA-F]{2})|\\(.)|[^\\]+/gsu;

/** `\xff` stands for a byte, and what is then no text is sent as bytes. */
function doubleQuoted(text: string): Word {
  const bytes = [...text.matchAll(PIECES)].flatMap(([plain, hex, escaped]) => {
    if (hex !== undefined) return [Number.parseInt(hex, 16)];
    return Array.from(encode(escaped === undefined ? plain : (ESCAPES[escaped] ?? escaped)));
  });
  return toWord(Uint8Array.from(bytes));
}
