/**
 * Whether commands have little to do, where only the data tells: `ZRANGE k 0 9` is short on any set, `HGETALL` on some. They are
 * run on a view that is thrown away, and stopped once they have read too many pages. Work on a document has its own limit.
 *
 * Nothing of the replica changes. What they will find when they are carried out may differ, so this only steers.
 */
import { FIRST_NEW_PAGE } from "../../../collections/page-patch.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import { GivenUp, StagedView } from "../../../commands/transactions/staged-view.js";
import { baseToThrowAway } from "../../../commands/transactions/thrown-away.js";
import { runInTransaction } from "../../../commands/transactions/transact.js";
import { BATCH_WEIGHT_MAX, weightOn } from "../../../commands/weight.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import { BEYOND_LIMIT, ReadLimit } from "../../partition/read-limit.js";

/**
 * `sizeBytesMax`: of the pages that they read, and of what they write. Keys of other partitions count as absent, and expired
 * ones as present. A command that fails may have come to a limit, and is not short.
 */
export function isShortRun(
  { view: data, timeMs }: Pick<PartitionMachine, "view" | "timeMs">,
  commands: readonly BundledCommand[],
  sizeBytesMax: number,
): boolean {
  const limit = new ReadLimit(sizeBytesMax);
  let nextPage = FIRST_NEW_PAGE;
  const read = (page: number) => {
    const node = data.pages.glance(page);
    if (node === undefined) throw BEYOND_LIMIT;
    limit.onRead(node);
    return node;
  };
  const base = baseToThrowAway(
    (key: Key) => data.peek(key),
    () => ({ read, expect: limit.expect, newPage: () => nextPage++ }),
  );
  const view = new StagedView({ nowMs: timeMs, valueBytesMax: data.valueBytesMax }, base);
  try {
    for (const { spec, args } of commands) {
      if (weightOn(view, spec, args) > BATCH_WEIGHT_MAX) return false;
      if (runInTransaction(spec, view, args) instanceof MinikeyError) return false;
    }
  } catch (error) {
    if (error === BEYOND_LIMIT || error instanceof GivenUp) return false;
    throw error;
  }
  return view.writtenBytes <= sizeBytesMax;
}
