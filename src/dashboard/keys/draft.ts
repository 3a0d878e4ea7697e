/** A value that is being changed: where it began, and what it is by now. */
import type { Stored } from "./store.js";
import { kindOf, TEXT, type ValueKind } from "./value-kinds.js";

export interface Draft {
  /** What the change began with; undefined for a new key. */
  readonly stored: Stored | undefined;
  readonly kind: ValueKind;
  /** The stored value in the form of `kind`. */
  readonly before: string;
  readonly text: string;
  /** As typed; undefined while the key is to go when it was. */
  readonly ttl: string | undefined;
  readonly readMs: number;
}

/** The shortest that a key can live. */
const TTL_SECONDS_MIN = 0.001;

export function draftOf(stored: Stored | undefined): Draft {
  const kind = stored === undefined ? TEXT : kindOf(stored);
  const text = stored === undefined ? "" : kind.toText(stored.bytes);
  return { stored, kind, before: text, text, ttl: undefined, readMs: performance.now() };
}

/** The same value in another form; undefined where that would change it. */
export function showAs(draft: Draft, next: ValueKind): Draft | undefined {
  const { stored, kind, text } = draft;
  if (!kind.isWhole(text)) return undefined;
  const value = kind.toBytes(text);
  if (!next.fits({ type: next.storedAs, bytes: value })) return undefined;
  return { ...draft, kind: next, text: next.toText(value), before: beforeOf(stored, next) };
}

/** The whole value is replaced, in the same form where that can hold it. */
export function fromFile(draft: Draft, bytes: Stored["bytes"]): Draft {
  const { storedAs } = draft.kind;
  const kind = draft.kind.fits({ type: storedAs, bytes }) ? draft.kind : kindOf({ type: "string", bytes });
  return { ...draft, kind, text: kind.toText(bytes), before: beforeOf(draft.stored, kind) };
}

/** The draft goes on, from what somebody else has saved meanwhile. */
export const rebase = (draft: Draft, { stored, readMs }: Draft): Draft => ({
  ...draft,
  stored,
  readMs,
  before: beforeOf(stored, draft.kind),
});

const beforeOf = (stored: Stored | undefined, kind: ValueKind): string =>
  stored === undefined ? "" : kind.toText(stored.bytes);

export function isChanged({ stored, kind, before, text, ttl }: Draft): boolean {
  const isTtlChanged = ttl !== undefined && (ttl.trim() !== "" || stored?.ttlSeconds !== undefined);
  return text !== before || isTtlChanged || (stored !== undefined && kind.storedAs !== stored.type);
}

/** In seconds, when it is saved now. Throws for what is no time. */
export function ttlOf({ stored, ttl, readMs }: Draft): number | undefined {
  if (ttl === undefined) {
    const { ttlSeconds } = stored ?? {};
    if (ttlSeconds === undefined) return undefined;
    return Math.max(TTL_SECONDS_MIN, ttlSeconds - (performance.now() - readMs) / 1000);
  }
  if (ttl.trim() === "") return undefined;
  const seconds = Number(ttl);
  if (seconds > 0) return seconds;
  throw new Error("The time left is a number of seconds, or nothing for a key that stays.");
}
