/** Commands as JSON carries them: lists of words. A word is a text, a number, or `{"base64": …}` for other bytes. */
import { type Word } from "../../../commands/words.js";
import { MinikeyError } from "../../../core/errors.js";
import type { JsonObject } from "../bodies/json-body.js";

export type Words = readonly Word[];

/** Commands in one request. */
const COMMANDS_MAX = 1_000;

/** `command`, one, or `commands`, several. */
export function readCommands(body: JsonObject): {
  readonly isOne: boolean;
  readonly commands: readonly Words[];
} {
  const [one, several] = ["command", "commands"].map((name) =>
    body.kind(name) === undefined ? undefined : parseWords(body.json(name).utf8Slice()),
  );
  if ((one === undefined) === (several === undefined)) {
    throw wrong('expected "command", a list of words, or "commands", a list of such lists');
  }
  if (one !== undefined) return { isOne: true, commands: [wordsFrom(one)] };
  if (!Array.isArray(several)) throw wrong('"commands": expected a list of commands');
  if (several.length > COMMANDS_MAX) throw wrong(`"commands": at most ${COMMANDS_MAX} at a time`);
  return { isOne: false, commands: several.map(wordsFrom) };
}

const TOKENS = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** Numbers become texts as they are written: `JSON.parse` alone would round long ones. */
const parseWords = (text: string): unknown =>
  JSON.parse(text.replaceAll(TOKENS, (token) => (token.startsWith('"') ? token : `"${token}"`)));

function wordsFrom(value: unknown): Words {
  if (Array.isArray(value) && value.length > 0) return value.map(wordFrom);
  throw wrong('a command is a list of words, as ["SET", "key", "value"]');
}

function wordFrom(word: unknown): Word {
  if (typeof word === "string") {
    if (/\p{Surrogate}/u.test(word)) throw wrong("a word holds half of a surrogate pair, which UTF-8 cannot");
    return word;
  }
  const base64 = (word as { readonly base64?: unknown } | null)?.base64;
  if (typeof base64 === "string") {
    const bytes = Buffer.from(base64, "base64");
    if (bytes.toString("base64") === base64) return bytes;
  }
  throw wrong('a word is a text, a number, or {"base64": "…"} for other bytes');
}

const wrong = (text: string): MinikeyError => new MinikeyError("BAD_REQUEST", text);
