/** About how large the data of groups are, without a look at all of them: by their numbers, and a few entries of each. */
import type { GroupId } from "../core/ids.js";
import type { GroupStore, TableName } from "../ports/storage-engine.js";

/** Entries looked at in each table: that of the keys, and that with the pages of large collections. */
const SAMPLE = 8;
/** What an entry takes beside its key and value. */
const ENTRY_BYTES = 16;

export function sizeOfGroups(
  groups: ReadonlyMap<GroupId, Pick<GroupStore, "count" | "range">>,
  isMeant: (group: GroupId) => boolean,
): { readonly all: number; readonly meant: number } {
  let all = 0;
  let meant = 0;
  for (const [group, store] of groups) {
    const sizeBytes = sizeOf(store, "data") + sizeOf(store, "meta");
    all += sizeBytes;
    if (isMeant(group)) meant += sizeBytes;
  }
  return { all, meant };
}

function sizeOf(store: Pick<GroupStore, "count" | "range">, table: TableName): number {
  let seen = 0;
  let seenBytes = 0;
  for (const [key, { start, end }] of store.range(table)) {
    seen += 1;
    seenBytes += key.length + end - start + ENTRY_BYTES;
    if (seen === SAMPLE) break;
  }
  return seen === 0 ? 0 : (store.count(table) * seenBytes) / seen;
}
