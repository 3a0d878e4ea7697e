/** The `expiry` table has a line without a value for each key that expires: the due time, u64 big-endian, then the key. */
import type { Key } from "../../core/bytes.js";
import type { GroupStore } from "../../ports/storage-engine.js";

const DUE_BYTES = 8;

export function expiryKey(expiresAtMs: number, key: Key): Key {
  return dueTime(expiresAtMs) + key;
}

/** 0 stands for no line. Lines are brief: a session gets another with each request, and a lock is deleted before it is due. */
export function moveExpiry(
  store: Pick<GroupStore, "deleteExisting" | "reserveBrief">,
  key: Key,
  fromMs: number,
  toMs: number,
): void {
  if (fromMs === toMs) return;
  if (fromMs !== 0) store.deleteExisting("expiry", expiryKey(fromMs, key));
  if (toMs !== 0) store.reserveBrief("expiry", expiryKey(toMs, key), 0);
}

/** What every line is smaller than that is due before `nowMs`. */
export function dueTime(nowMs: number): Key {
  const high = Math.floor(nowMs / 2 ** 32);
  const low = nowMs >>> 0;
  return String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}

/** When the key of a line is due. */
export function dueTimeOf(line: Key): number {
  let dueMs = 0;
  for (let i = 0; i < DUE_BYTES; i += 1) dueMs = dueMs * 256 + line.charCodeAt(i);
  return dueMs;
}

/** The key that a line is about. */
export function keyOfExpiry(line: Key): Key {
  return line.slice(DUE_BYTES);
}

/** Up to `countMax` keys whose time has come by `timeMs`, the first due first. */
export function dueKeys(
  store: Pick<GroupStore, "isEmpty" | "range">,
  timeMs: number,
  countMax: number,
): Key[] {
  const due: Key[] = [];
  if (store.isEmpty("expiry")) return due;
  for (const [line] of store.range("expiry", { end: dueTime(timeMs + 1), keysOnly: true })) {
    if (due.length === countMax) break;
    due.push(keyOfExpiry(line));
  }
  return due;
}
