/**
 * Silence that the host can explain: the member's node lives, and messages wait in a full connection (docs/adr/0051).
 *
 * - An excuse only puts off an election, or a leader's stepping down. It confirms no read and renews no lease.
 * - A follower that waits for its leader still votes for others: that leader may have stepped down.
 * - Excuses end some time after the member's last message: its node may live without it.
 */
import type { ReplicaId } from "../core/ids.js";
import type { Replica } from "./replica.js";

/** In election time-outs. */
const EXCUSED_TIMEOUTS_MAX = 20;

/** The member's time-out begins anew. */
export function excuse(replica: Replica, member: ReplicaId): void {
  const ticksMax = EXCUSED_TIMEOUTS_MAX * replica.options.electionTicks;
  if (replica.role === "leader") replica.members.get(member)?.excuse(replica.ticks, ticksMax);
  else if (member === replica.leader && replica.electionElapsed < ticksMax)
    replica.excusedTick = replica.ticks;
}
