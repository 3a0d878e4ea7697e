/**
 * A leader whose replica has a backlog says so to the nodes without one, which cannot see it: their requests to the partition then
 * run out of time as slowly as those of the others (request-clock.ts).
 */
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Transport } from "../../ports/transport.js";
import { encodeBusyFrame } from "../protocol/peer-frames.js";
import type { GroupReplica } from "../replication/group-replica.js";
import { BUSY_NOTES, type LogVersions } from "../replication/log-versions.js";

export interface BusyNotesHost {
  readonly transport: Pick<Transport, "send">;
  readonly versions: Pick<LogVersions, "isAware">;
  map(): { readonly members: readonly { readonly id: NodeId }[] };
  replicas(): Iterable<Pick<GroupReplica, "id" | "isLeader" | "hasBacklog">>;
  holdersOf(group: GroupId): readonly NodeId[];
}

/** Several times in the half second for which a note counts. */
export function sendBusyNotes(host: BusyNotesHost): void {
  for (const { id: group, isLeader, hasBacklog } of host.replicas()) {
    if (!isLeader || !hasBacklog) continue;
    const holders = host.holdersOf(group);
    for (const { id } of host.map().members) {
      if (!holders.includes(id) && host.versions.isAware(id, BUSY_NOTES))
        host.transport.send(id, encodeBusyFrame(group));
    }
  }
}
