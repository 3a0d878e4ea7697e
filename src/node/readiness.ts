/**
 * Whether this node is one that clients should be sent to: what `/ready` says to a load balancer or to Kubernetes.
 *
 * At its start a node is not ready before all of its replicas have caught up, so that a rolling restart takes down the
 * next node only when this one counts again. From then on it is ready as long as it reaches the cluster's majority and
 * its replicas keep up. What concerns all nodes alike does not count, as clients would be sent away from each of them: a
 * partition that elects a leader or has lost its replicas, a keyspace that is being made.
 */
import {
  type GroupId,
  groupOf,
  META_GROUP,
  memberNumberOf,
  partitionId,
  type ReplicaId,
} from "../core/ids.js";
import { type Keyspace, type Member, memberReplica, partitionReplica } from "./cluster/map/cluster-map.js";
import { holdersIn } from "./cluster/map/moved-partitions.js";
import { isPublic } from "./cluster/map/split-map.js";
import type { StatusSource } from "./status.js";

export interface ReadinessSource extends StatusSource {
  /** No majority of the nodes can be reached, and that for longer than a fail-over takes. */
  readonly isCutOff: boolean;
}

/** Entries behind the leader at which a replica still counts as caught up. */
const CAUGHT_UP_ENTRIES = 10_000;

export class Readiness {
  /** Groups whose replica here has caught up since the node was started. */
  readonly #known = new Set<GroupId>();
  /** While it starts: what was committed in each when it was first seen close to its leader. */
  readonly #replayEnds = new Map<GroupId, number>();
  #hasStarted = false;

  /** To be asked often also when nobody wants to know: it remembers what it has seen. */
  isReady(source: ReadinessSource): boolean {
    let isFit = !source.isCutOff;
    const groups = groupsOf(source);
    for (const place of groups) {
      if (isCaughtUp(source, place) && !this.#isReplaying(source, place)) this.#known.add(place.group);
      else if (!this.#hasStarted || (this.#known.has(place.group) && !isInPlace(source, place)))
        isFit = false;
    }
    // Dropped keyspaces are forgotten.
    if (this.#known.size > groups.length) this.#keep(groups);
    if (groups.length > 0 && isFit) this.#hasStarted = true;
    return this.#hasStarted && isFit;
  }

  /** A few heavy entries can take seconds, here or yet to come. Not later ones: under load there are always some. */
  #isReplaying({ groups, view }: StatusSource, { group: id }: Place): boolean {
    const group = this.#hasStarted ? undefined : groups.get(id);
    if (group === undefined) return false;
    const { core, replica } = group;
    const led = view.led(id);
    // One that has no vote, or has lost it while it was away, may be sent nothing more.
    const isVoter = core.configuration.voters.includes(replica) && led?.voters.includes(replica) !== false;
    if (isVoter && !core.hasCommitOfTerm) return true;
    const commit = Math.max(core.commit, isVoter ? (led?.commit ?? 0) : 0);
    const end = Math.min(this.#replayEnds.get(id) ?? commit, commit);
    this.#replayEnds.set(id, end);
    return group.machine.appliedIndex < end;
  }

  #keep(groups: readonly Place[]): void {
    const kept = new Set(groups.map(({ group }) => group));
    for (const group of this.#known) if (!kept.has(group)) this.#known.delete(group);
  }
}

/** Every group of this node has a leader at this moment, votes, and is close to its leader. */
export function hasCaughtUp(source: StatusSource): boolean {
  const groups = groupsOf(source);
  return groups.length > 0 && groups.every((place) => isCaughtUp(source, place));
}

/** A group that this node has a replica of. */
interface Place {
  readonly group: GroupId;
  /** Undefined for the metadata group. */
  readonly keyspace: Keyspace | undefined;
  readonly partition: number;
}

/** Those whose replicas here count; none before it is a member. */
function groupsOf({ map, self }: StatusSource): Place[] {
  if (!map.members.some(({ id }) => id === self)) return [];
  const groups: Place[] = [{ group: META_GROUP, keyspace: undefined, partition: 0 }];
  for (const keyspace of map.keyspaces) {
    // Its replicas answer nobody: others fill them, or have taken over from them.
    if (keyspace.consistency === "eventual" && !isPublic(keyspace)) continue;
    for (let partition = 0; partition < keyspace.partitions; partition += 1) {
      if (!holdersIn(keyspace, partition).includes(self)) continue;
      groups.push({ group: groupOf(keyspace.id, partitionId(partition)), keyspace, partition });
    }
  }
  return groups;
}

function isCaughtUp(source: StatusSource, place: Place): boolean {
  if (!isInPlace(source, place)) return false;
  const { group: id } = place;
  const group = source.groups.get(id);
  // After a restart a replica does not know what it missed until a leader has said how far it is.
  const hasHeard = group?.isLeader === true || source.view.led(id) !== undefined;
  return group === undefined || (source.leaderOf(id) !== undefined && hasHeard);
}

/** The replica is complete, or counts as it is to and has about what its leader has, as far as is known. */
function isInPlace(source: StatusSource, place: Place): boolean {
  const { groups, view, eventual } = source;
  const id = place.group;
  const group = groups.get(id);
  if (group === undefined) {
    // One that is leaving lets go before the map does without it.
    const isLeaving = place.keyspace?.moved?.[place.partition]?.leaving.includes(source.self) === true;
    return isLeaving || eventual.replicas.get(id)?.isComplete === true;
  }
  if (group.isInstalling) return false;
  const { voters } = group.core.configuration;
  const member = source.map.members.find((candidate) => candidate.id === source.self);
  if (member === undefined) return false;
  if (!voters.includes(replicaIn(place, member))) {
    // On its way in or out: those that are leaving have the votes that the group needs.
    if (place.keyspace?.moved?.[place.partition]?.leaving.length) return true;
    // The metadata group has learners for good, and those that are drained, but none in the place of a disk that was lost.
    const isEnough =
      member.isDraining === true ? voters.length > 0 : voters.length >= 3 && voters.length % 2 === 1;
    const isExpected = voters.some((voter) => memberNumberOf(voter) === member.number);
    if (place.keyspace !== undefined || !isEnough || isExpected) return false;
  }
  const commit = Math.max(group.core.commit, view.led(id)?.commit ?? 0);
  return commit - group.machine.appliedIndex < CAUGHT_UP_ENTRIES;
}

function replicaIn({ keyspace, partition }: Place, member: Member): ReplicaId {
  return keyspace === undefined ? memberReplica(member) : partitionReplica(member, keyspace, partition);
}
