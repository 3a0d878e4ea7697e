/** Where a command of Redis names the expiry of its key, and how. The key is the word behind the command's name. */
import type { Bytes } from "../../core/bytes.js";

interface TimeKind {
  readonly unitMs: 1 | 1000;
  /** Since 1970, and not from now. */
  readonly isAbsolute: boolean;
}

export interface ExpiryWord extends TimeKind {
  /** Among the words, of which the name is 0. */
  readonly index: number;
  readonly time: number;
}

const EX: TimeKind = { unitMs: 1000, isAbsolute: false };
const PX: TimeKind = { unitMs: 1, isAbsolute: false };
const EXAT: TimeKind = { unitMs: 1000, isAbsolute: true };
const PXAT: TimeKind = { unitMs: 1, isAbsolute: true };

const OPTIONS: ReadonlyMap<string, TimeKind> = new Map(Object.entries({ EX, PX, EXAT, PXAT }));
/** They take any time; the others refuse one that is not positive, or take 0 for "never". */
const EXPIRE_COMMANDS: ReadonlyMap<string, TimeKind> = new Map(
  Object.entries({ EXPIRE: EX, PEXPIRE: PX, EXPIREAT: EXAT, PEXPIREAT: PXAT }),
);

const upperCaseOf = (word: Bytes): string => word.latin1Slice().toUpperCase();

/** Undefined for a command that sets no expiry, or whose time is none; `name` is in upper case. */
export function expiryWordOf(name: string, words: readonly Bytes[]): ExpiryWord | undefined {
  const place = placeOf(name, words);
  if (place === undefined) return undefined;
  const text = words[place.index]?.latin1Slice() ?? "";
  const time = Number(text);
  const isValid = /^-?\d+$/.test(text) && (time > 0 || EXPIRE_COMMANDS.has(name));
  return isValid ? { ...place, time } : undefined;
}

/** A copy of the words, without the GT or LT of EXPIRE and its kin. */
export function withoutComparison(name: string, words: readonly Bytes[]): Bytes[] {
  if (!EXPIRE_COMMANDS.has(name)) return [...words];
  return words.filter((word, i) => i < 3 || !["GT", "LT"].includes(upperCaseOf(word)));
}

function placeOf(name: string, words: readonly Bytes[]): Omit<ExpiryWord, "time"> | undefined {
  switch (name) {
    case "SET":
      return optionFrom(3, words);
    case "GETEX":
      return optionFrom(2, words);
    case "SETEX":
      return { index: 2, ...EX };
    case "PSETEX":
      return { index: 2, ...PX };
    case "RESTORE":
      return { index: 2, ...(words.slice(4).map(upperCaseOf).includes("ABSTTL") ? PXAT : PX) };
    default: {
      const kind = EXPIRE_COMMANDS.get(name);
      return kind === undefined ? undefined : { index: 2, ...kind };
    }
  }
}

function optionFrom(first: number, words: readonly Bytes[]): Omit<ExpiryWord, "time"> | undefined {
  for (let i = first; i < words.length; i += 1) {
    const kind = OPTIONS.get(upperCaseOf(words[i]));
    if (kind !== undefined) return { index: i + 1, ...kind };
  }
  return undefined;
}
