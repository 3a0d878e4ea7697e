/** Keys that lie in different partitions, however many of these a life has. */
import { SLOT_COUNT, slotOfKey } from "../../src/sharding/slots.js";

/** Of as many partitions as lives have, the first and the last are no smaller. */
const END_SLOTS = 1_024;

/** The first two lie at the two ends of the slots: in one partition only where there is no other. */
export function spreadKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => {
    const isAtItsEnd = (slot: number) => (i === 0 ? slot < END_SLOTS : slot >= SLOT_COUNT - END_SLOTS);
    let key = `${prefix}${i}`;
    for (let n = 0; i < 2 && !isAtItsEnd(slotOfKey(key)); n += 1) key = `${prefix}${i}.${n}`;
    return key;
  });
}
