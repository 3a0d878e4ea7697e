/**
 * What a write makes of a key's record, on the replica that takes it. `write` is new: its stamp is later than all of
 * what is there (`latestStamp`), its number one more than that of the replica's write before.
 */
import { type Bytes, latin1ToBytes } from "../core/bytes.js";
import { laterStamp, NO_STAMP, type Stamp } from "../core/hybrid-clock.js";
import type { ReplicaId } from "../core/ids.js";
import {
  clearlyAfter,
  counts,
  endedBefore,
  isExpired,
  isSplit,
  isUnended,
  shown,
  writtenOver,
} from "./counter.js";
import { isCovered, latestStamp } from "./merge.js";
import { NO_BASE, NO_VALUE } from "./record.js";
import type { CounterSlot, EventualRecord, SeenSlot, Stamped } from "./types.js";
import type { VersionVector } from "./version-vector.js";

const NO_SLOTS: readonly CounterSlot[] = [];
const NOTHING_SEEN: readonly SeenSlot[] = [];

/** A value instead of all that is there. */
export function setTo(
  here: EventualRecord | undefined,
  write: Stamped,
  type: "string" | "json",
  expiresAtMs: number,
  bytes: Bytes,
  start: number,
  end: number,
): EventualRecord {
  const seen = here === undefined ? NOTHING_SEEN : writtenOver(here.slots, here.seen, write);
  return {
    type,
    base: write,
    expiresAtMs,
    expiry: undefined,
    slots: NO_SLOTS,
    seen,
    bytes,
    start,
    end,
  };
}

/** A deletion of all that is there. */
export function deleted(here: EventualRecord, write: Stamped): EventualRecord {
  return {
    type: "none",
    base: write,
    expiresAtMs: 0,
    expiry: undefined,
    slots: NO_SLOTS,
    seen: writtenOver(here.slots, here.seen, write),
    ...NO_VALUE,
  };
}

const ZERO = latin1ToBytes("0");

/**
 * Another expiry, 0 for none, of a record that `exists`, and the rest as it is. A counter without a value that could
 * expire gets one, beside which all that was added counts on: 0, and set as early as may be, so that what others set or
 * delete at the same time is later. `floor`: of all that the replica has dropped (`droppedUpTo`).
 */
export function expiringAt(
  here: EventualRecord,
  write: Stamped,
  expiresAtMs: number,
  nowMs: number,
  floor: Stamp,
): EventualRecord {
  if (here.type !== "none" && !isExpired(here, nowMs)) return { ...here, expiresAtMs, expiry: write };
  const base = { ...write, stamp: (laterStamp(here.base.stamp, floor) + 1) as Stamp };
  const counting = here.slots.filter((slot) => counts(slot, here, nowMs));
  const slots = counting.filter((slot) => !endedBefore(slot, base));
  // What was added to a value that expired since, and was deleted before: it would not count beside a later one.
  const taken = counting.filter((slot) => !slots.includes(slot));
  const value =
    taken.length === 0
      ? { bytes: ZERO, start: 0, end: ZERO.length }
      : shown({ ...here, slots: taken }, nowMs);
  const over = here.slots.filter((slot) => !slots.includes(slot));
  return {
    type: "string",
    base,
    expiresAtMs,
    expiry: undefined,
    slots,
    seen: writtenOver(over, here.seen, write),
    bytes: value.bytes,
    start: value.start,
    end: value.end,
  };
}

/**
 * The own slot of what has expired says so. What replicas have added that are gone for good, and cannot say it, is
 * written over. Undefined when there is nothing to be said.
 */
export function ended(
  here: EventualRecord,
  write: Stamped,
  isGone: (origin: ReplicaId) => boolean,
): EventualRecord | undefined {
  const unended = here.slots.filter((slot) => isUnended(slot, here));
  const own = unended.find(({ origin }) => origin === write.origin);
  const orphaned = unended.filter((slot) => slot !== own && isGone(slot.origin));
  if (own === undefined && orphaned.length === 0) return undefined;
  const { number, stamp } = write;
  const end = own && { ...own, number, stamp, endsAtMs: here.expiresAtMs };
  const left = here.slots.filter((slot) => !orphaned.includes(slot));
  const slots = end === undefined ? left : left.map((slot) => (slot === own ? end : slot));
  return { ...here, slots, seen: writtenOver(orphaned, here.seen, write) };
}

// What is no write: each replica does it by itself.

/** What is left of a record whose expiry has come, `DROPPED_AFTER_MS` after: all but the value. */
export function expired(here: EventualRecord): EventualRecord {
  return { ...here, type: "expired", ...NO_VALUE };
}

/**
 * What is left of a record once every replica has its deletion, or sees its value as expired: undefined for nothing. A
 * counter that was added to since loses the base, and all that was written over, unless that was the beginning of what
 * counts: then it stays as it is. So does what has expired with a slot that does not say so.
 */
export function withoutTombstone(here: EventualRecord): EventualRecord | undefined {
  if (here.type !== "expired" && (here.type !== "none" || here.base.stamp === NO_STAMP)) return here;
  const slots = here.slots.filter((slot) => counts(slot, here, 0));
  if (here.slots.some((slot) => isUnended(slot, here))) return here;
  if (slots.length === 0) return undefined;
  if (slots.some((slot) => isSplit(slot, here.seen))) return here;
  return {
    type: "none",
    base: NO_BASE,
    expiresAtMs: 0,
    expiry: undefined,
    slots,
    seen: NOTHING_SEEN,
    ...NO_VALUE,
  };
}

/**
 * What is stamped later than this is later than all that goes of such a record, wherever it still is, and than its expiry.
 * Additions that count stay: the floor of a replica that has dropped the rest before they were made is enough.
 */
export function droppedUpTo(here: EventualRecord): Stamp {
  const latest = latestStamp({ ...here, slots: here.slots.filter((slot) => !counts(slot, here, 0)) });
  return here.type === "expired" ? laterStamp(latest, clearlyAfter(here.expiresAtMs)) : latest;
}

/** Whether those that have what `vector` has know all that the record tells of: only then may it lose its base. */
export function isSettled(here: EventualRecord, vector: VersionVector): boolean {
  return isCovered(here, vector) && here.seen.every((each) => vector.has(each));
}
