/** Where a client waits for a key: in the partition that the key belongs to. */
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { slotOfKey } from "../../sharding/slots.js";
import { groupIn, type Router } from "../cluster/router.js";
import { COLLECTIONS, type LogVersions } from "../replication/log-versions.js";
import type { WaitContext } from "./waits.js";

/** As `WaitsHost.groupOf`. Nodes that know collections know of waiting clients, too. */
export function groupForWaiting(
  router: Pick<Router, "route" | "keyspaceByNumber">,
  versions: Pick<LogVersions, "mayClientsUse" | "olderThan">,
  { keyspace, unusedNumber }: WaitContext,
  key: Key,
): GroupId | "none" | "later" | undefined {
  const made = unusedNumber === undefined ? undefined : router.keyspaceByNumber(unusedNumber);
  const id = made?.id ?? keyspace;
  const route = router.route({ keyspace: id, readLevel: "default", writeLevel: "default" });
  if (route === undefined) return unusedNumber === undefined ? undefined : "none";
  if (route.eventual !== undefined) return undefined;
  if (!versions.mayClientsUse(COLLECTIONS)) {
    const older = versions.olderThan(COLLECTIONS) ?? [];
    return older.length === 0 ? "later" : undefined;
  }
  return groupIn(route.keyspace, route.partitionOf(slotOfKey(key)));
}
