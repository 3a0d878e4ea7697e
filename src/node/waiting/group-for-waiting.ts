/** Where a client waits for a key: in the partition that the key belongs to. */
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { slotOfKey } from "../../sharding/slots.js";
import { groupIn, type Router } from "../cluster/router.js";
import { type Selected, settleNumber } from "../protocol/select-number.js";
import { COLLECTIONS, type LogVersions } from "../replication/log-versions.js";

/** As `WaitsHost.groupOf`. Nodes that know collections know of waiting clients, too. */
export function groupForWaiting(
  router: Pick<Router, "route" | "keyspaceByNumber">,
  versions: Pick<LogVersions, "mayClientsUse" | "olderThan">,
  context: Selected,
  key: Key,
): GroupId | "none" | "later" | undefined {
  const { unusedNumber } = context;
  if (unusedNumber !== undefined) {
    const made = router.keyspaceByNumber(unusedNumber);
    if (made === undefined) return "none";
    settleNumber(context, unusedNumber, made);
  }
  const route = router.route({ keyspace: context.keyspace, readLevel: "default", writeLevel: "default" });
  if (route === undefined) return undefined;
  if (route.eventual !== undefined) return undefined;
  if (!versions.mayClientsUse(COLLECTIONS)) {
    const older = versions.olderThan(COLLECTIONS) ?? [];
    return older.length === 0 ? "later" : undefined;
  }
  return groupIn(route.keyspace, route.partitionOf(slotOfKey(key)));
}
