/** The keys of one slot. No index has them: the slot's partition is scanned, a page at a time. */

import { cursorOffset } from "../../../commands/listing/scan-cursor.js";
import { type Reply, Slice } from "../../../commands/reply.js";
import { MinikeyError } from "../../../core/errors.js";
import type { RequestContext } from "../../../node/protocol/database.js";
import { partitionOfSlot } from "../../../sharding/partitions.js";
import { slotOfBytes } from "../../../sharding/slots.js";
import { ask } from "./ask.js";
import type { LocalServices } from "./services.js";

const PAGE_KEYS = "1000";

/** `countMax` of them at most. Rejects with the scan's error. */
export async function keysOfSlot(
  services: LocalServices,
  context: RequestContext,
  slot: number,
  countMax: number,
): Promise<Reply[]> {
  const { partitions = 1, formerIds = [] } = services.database.keyspaceById(context.keyspace) ?? {};
  const offset = cursorOffset(formerIds.length);
  const partition = partitionOfSlot(slot, partitions);
  // A scan may return a key twice.
  const found = new Map<string, Reply>();
  // The start of a partition has its number for a cursor (`scan-cursor.ts`), and each cursor names its partition.
  let cursor = offset + partition;
  do {
    const page = await ask(services, context, "SCAN", `${cursor}`, "COUNT", PAGE_KEYS);
    if (page instanceof MinikeyError) throw page;
    const [next, keys] = page as [string, Slice[]];
    for (const key of keys) {
      if (slotOfBytes(key.bytes, key.start, key.end) === slot)
        found.set(key.bytes.latin1Slice(key.start, key.end), key);
    }
    cursor = Number(next);
  } while (cursor !== 0 && (cursor - offset) % partitions === partition && found.size < countMax);
  return [...found.values()].slice(0, countMax);
}
