/** Moves the leadership of groups: to even out the load, to where the clients are, and away from a node that stops. */

import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  type NodeId,
  partitionId,
  type ReplicaId,
} from "../../core/ids.js";
import { balanceLeaders, preferredLeaders } from "../../sharding/leaders.js";
import { CAUGHT_UP_ENTRIES } from "./configuration-changes.js";
import type { GroupReplica } from "./group-replica.js";
import { Groups } from "./groups.js";

/** What `balanceLeadership` needs to know. */
export interface LeaderBalancing {
  readonly self: NodeId;
  readonly groups: Groups;
  readonly keyspace: {
    readonly id: KeyspaceId;
    /** Of each partition, the nodes that hold it. */
    readonly placement: readonly (readonly NodeId[])[];
  };
  readonly available: ReadonlySet<NodeId>;
  /** As `Homes` has it. */
  readonly home: NodeId | undefined;
  /** Version 0.1.0 knows no preferred leaders: it would hand back what it is given. */
  readonly hasEarlierNodes: boolean;
  leaderOf(group: GroupId): NodeId | undefined;
  replicaOn(node: NodeId, group: GroupId): ReplicaId | undefined;
}

/** Handed over at once: a group that hands over takes no writes for a moment. */
const LEAVING_MAX = 4;

/** Hands over a few of this node's groups: those that another is to lead, or more than its share. */
export function balanceLeadership(balancing: LeaderBalancing): void {
  const { id: keyspaceId, placement } = balancing.keyspace;
  const groupIds = placement.map((_, i) => groupOf(keyspaceId, partitionId(i)));
  const moves = balanceLeaders({
    placement,
    current: groupIds.map((id) => balancing.leaderOf(id)),
    available: balancing.available,
    preferred: preferredOf(balancing),
  });
  let left = 0;
  for (const { partition, from, to } of moves) {
    const group = from === balancing.self ? balancing.groups.get(groupIds[partition]) : undefined;
    const replica = balancing.replicaOn(to, groupIds[partition]);
    if (group === undefined || replica === undefined || !mayTakeOver(group, replica)) continue;
    if (isSendingSnapshot(group)) continue;
    group.core.transferLeadership(replica);
    balancing.groups.wake(group);
    left += 1;
    if (left === LEAVING_MAX) return;
  }
}

/** What the home does not hold keeps its preferred leader: a node that cannot reach the home would hand it back there. */
function preferredOf({ keyspace, home, hasEarlierNodes }: LeaderBalancing): (NodeId | undefined)[] {
  const preferred = hasEarlierNodes ? [] : preferredLeaders(keyspace.placement);
  return keyspace.placement.map((nodes, i) => nodes.find((node) => node === home) ?? preferred.at(i));
}

/** The next leader would send it from its start. */
const isSendingSnapshot = ({ core }: GroupReplica): boolean =>
  core.status().progress.some(({ state, recentlyActive }) => state === "snapshot" && recentlyActive);

/** Not one that learns yet, and not a follower that is behind: it would have to be waited for. */
function mayTakeOver({ core, isLeader }: GroupReplica, replica: ReplicaId): boolean {
  if (!isLeader || !core.configuration.voters.includes(replica)) return false;
  return core.matchOf(replica) + CAUGHT_UP_ENTRIES >= core.lastIndex;
}

/** For a node that is slow: hands groups to voters that have caught up and can take them, a few at a time. */
export function leaveLeadership(groups: Groups, canLead: (replica: ReplicaId) => boolean): void {
  let left = 0;
  for (const group of groups.all()) {
    if (!group.isLeader || left === LEAVING_MAX) continue;
    const { core } = group;
    const candidates = core.configuration.voters.filter(
      (voter) => canLead(voter) && mayTakeOver(group, voter),
    );
    if (candidates.length === 0) continue;
    left += 1;
    core.transferLeadership(candidates.reduce((a, b) => (core.matchOf(b) > core.matchOf(a) ? b : a)));
    groups.wake(group);
  }
}

/** For a clean stop: hands every led group to a voter that has caught up. */
export function handOverLeadership(groups: Groups, isUp: (replica: ReplicaId) => boolean): number {
  let left = 0;
  for (const group of groups.all()) {
    if (!group.isLeader) continue;
    const { core } = group;
    const candidates = core.configuration.voters.filter((voter) => voter !== group.replica && isUp(voter));
    if (candidates.length === 0) continue;
    left += 1;
    const best = candidates.reduce((a, b) => (core.matchOf(b) > core.matchOf(a) ? b : a));
    core.transferLeadership(best);
    groups.wake(group);
  }
  return left;
}
