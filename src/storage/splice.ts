/** `GroupStore.splice` for a value that cannot be changed where it lies: it is written anew. */
import { assert } from "../core/assert.js";
import { copyInto, type Key } from "../core/bytes.js";
import type { Splice, StoredValue } from "../ports/storage-engine.js";

/** The methods are those of `GroupStore`. */
export interface SplicedTable {
  get(key: Key): StoredValue | undefined;
  reserve(key: Key, sizeBytes: number): StoredValue;
  reserveBrief(key: Key, sizeBytes: number): StoredValue;
  delete(key: Key): void;
}

export function spliceByCopy(table: SplicedTable, key: Key, change: Splice): StoredValue {
  const { from, to, sizeBytes, newKey } = change;
  const old = table.get(key);
  assert(old !== undefined, "a value that is changed is there");
  const newBytes = old.end - old.start + sizeBytes - (to - from);
  if (newKey !== key) table.delete(key);
  const room = newKey === key ? table.reserve(key, newBytes) : table.reserveBrief(newKey, newBytes);
  copyInto(room.bytes, room.start, old.bytes, old.start, old.start + from);
  copyInto(room.bytes, room.start + from + sizeBytes, old.bytes, old.start + to, old.end);
  return room;
}
