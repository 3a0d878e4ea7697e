/**
 * Plans which partitions move next: from where the cluster map has them towards the places that the ring gives for the
 * members that take part. Pure.
 *
 * - A few at a time: so many that each node receives, and each leader sends, at once. What is under way is waited for,
 *   unless it cannot end since a node that was to receive it is gone, or is to be emptied itself; or unless it would end
 *   with an even number of votes, and further nodes can join in.
 * - No node is given a partition that its disk has no room for. A copy that is lacking goes to another one meanwhile.
 * - The ring gives the same places for the same members, so that a plan never goes back and forth.
 */
import { type GroupId, groupOf, type KeyspaceId, type NodeId, partitionId } from "../../../core/ids.js";
import { Ring } from "../../../sharding/ring.js";
import { type ClusterMap, type Keyspace, type Member, zonesOf } from "../map/cluster-map.js";
import { countedIn, holdersIn, withPlacement } from "../map/moved-partitions.js";
import type { MemberStates } from "../map/wanted-members.js";

/** What the planner needs to know beside the map. */
export interface PlannerView extends MemberStates {
  /** Whether partitions of the keyspace can change their nodes. */
  canMove(keyspace: Keyspace): boolean;
  leaderOf(group: GroupId): NodeId | undefined;
  /** The nodes that are to hold the group and do not count yet; undefined while nobody leads it. */
  comingTo(group: GroupId): readonly NodeId[] | undefined;
  /** For a replica of the group. */
  hasRoom(node: NodeId, group: GroupId): boolean;
  /** The node has the larger part of the group's data, by the sizes that are told. */
  hasMostOf(node: NodeId, group: GroupId): boolean;
}

/** A replica that a node is to get. */
export interface PlannedCopy {
  readonly keyspace: Keyspace;
  readonly partition: number;
  readonly to: NodeId;
}

/** Partitions that a node takes over at once. */
const RECEIVING_MAX = 1;
/** Partitions whose data a node sends to others at once. */
const SENDING_MAX = 1;

/** The same map when nothing is to be moved, or not yet. `places` spares work when it is the same each time. */
export function planMoves(map: ClusterMap, view: PlannerView, places = new Places()): ClusterMap {
  const changes = changesIn(map, view, places);
  if (changes.length === 0) return map;
  const traffic = new Traffic(map, view);
  let next = map;
  for (const wanted of changes) {
    const choices = [withStandIns(map, wanted, view), ...calledOff(map, wanted, view)];
    const change = choices.find((choice) => isDue(map, choice, view));
    if (change === undefined || !traffic.admit(change)) continue;
    next = withPlacement(next, change.keyspace.id, change.partition, change.nodes);
  }
  return next;
}

/** Those that have not begun. */
export function plannedCopies(map: ClusterMap, view: PlannerView, places: Places): PlannedCopy[] {
  return changesIn(map, view, places).flatMap((change) =>
    newNodesOf(change).map((to) => ({ keyspace: change.keyspace, partition: change.partition, to })),
  );
}

const changesIn = (map: ClusterMap, view: PlannerView, places: Places): Change[] =>
  map.keyspaces.flatMap((keyspace) => (view.canMove(keyspace) ? changesOf(map, keyspace, view, places) : []));

const newNodesOf = ({ keyspace, partition, nodes }: Change): NodeId[] =>
  nodes.filter((node) => !holdersIn(keyspace, partition).includes(node));

/** The partitions of a keyspace that are not on the nodes that are to hold them. */
function changesOf(map: ClusterMap, keyspace: Keyspace, view: PlannerView, places: Places): Change[] {
  const changes: Change[] = [];
  wantedPlacement(map, keyspace, view, places).forEach((nodes, partition) => {
    const before = keyspace.placement[partition];
    const isSame = before.length === nodes.length && before.every((node) => nodes.includes(node));
    if (!isSame) changes.push({ keyspace, partition, nodes });
  });
  return changes;
}

/** Where the ring has each keyspace, worked out once for the members that there are. */
export class Places {
  #ring: { readonly key: string; readonly ring: Ring } | undefined;
  readonly #known = new Map<KeyspaceId, { readonly key: string; readonly places: readonly NodeId[][] }>();

  of(members: readonly Member[], { id, partitions, replicas, weights = {} }: Keyspace): readonly NodeId[][] {
    const names = members.map((member) => `${member.id} ${member.zone ?? ""}`).join("\n");
    const key = `${partitions} ${replicas} ${JSON.stringify(weights)}\n${names}`;
    const known = this.#known.get(id);
    if (known?.key === key) return known.places;
    if (this.#ring?.key !== names)
      this.#ring = {
        key: names,
        ring: new Ring({ nodes: members.map((member) => member.id), zones: zonesOf(members) }),
      };
    const places = this.#ring.ring.place({ partitions, replicas, weights, salt: id });
    this.#known.set(id, { key, places });
    return places;
  }
}

/** Whether all partitions are where they are to be, and nothing is left to delete. */
export function isPlacementSettled(map: ClusterMap): boolean {
  return map.keyspaces.every(({ moved = {} }) =>
    Object.values(moved).every(
      ({ coming = [], leaving, left }) => coming.length + leaving.length + left.length === 0,
    ),
  );
}

interface Change {
  readonly keyspace: Keyspace;
  readonly partition: number;
  readonly nodes: readonly NodeId[];
}

/** While copies are lacking, nodes without room are passed over: for one that has a copy, or one in a zone without. */
function withStandIns(map: ClusterMap, change: Change, view: PlannerView): Change {
  const { keyspace, partition, nodes } = change;
  const there = keyspace.placement[partition].filter((node) => !view.isGone(node));
  if (there.length >= nodes.length) return change;
  const group = groupOf(keyspace.id, partitionId(partition));
  const full = newNodesOf(change).filter((node) => !view.hasRoom(node, group));
  if (full.length === 0) return change;
  const chosen = nodes.filter((node) => !full.includes(node));
  const zones = new Set(chosen.map((node) => memberNamed(map, node)?.zone));
  const rankOf = ({ id, zone }: Member) => (there.includes(id) ? 0 : zones.has(zone) ? 2 : 1);
  const canTake = ({ id, isDraining }: Member) =>
    isDraining !== true && view.isActive(id) && view.hasRoom(id, group);
  const standIns = map.members
    .filter((member) => !nodes.includes(member.id) && (there.includes(member.id) || canTake(member)))
    .sort((a, b) => rankOf(a) - rankOf(b))
    .slice(0, full.length);
  const others = [...chosen, ...standIns.map(({ id }) => id)];
  return others.length > there.length ? { keyspace, partition, nodes: others } : change;
}

/** A move to a node that is down and is to be removed: the partition stays where it is, until it can go elsewhere. */
function calledOff(map: ClusterMap, { keyspace, partition }: Change, view: PlannerView): Change[] {
  const coming = view.comingTo(groupOf(keyspace.id, partitionId(partition))) ?? [];
  const isLost = (node: NodeId) => memberNamed(map, node)?.isDraining === true && !view.isActive(node);
  if (keyspace.consistency !== "strong" || !coming.some(isLost)) return [];
  const holders = [...keyspace.placement[partition], ...(keyspace.moved?.[partition]?.leaving ?? [])];
  const nodes = holders.filter((node) => !coming.includes(node));
  return nodes.length === 0 ? [] : [{ keyspace, partition, nodes }];
}

function isDue(map: ClusterMap, { keyspace, partition, nodes }: Change, view: PlannerView): boolean {
  const before = keyspace.placement[partition];
  const moved = keyspace.moved?.[partition];
  // What is deleted yet comes back under another id, later.
  if (nodes.some((node) => moved?.left.includes(node))) return false;
  // Whoever holds a replica that counts need not be there now.
  const isHeld = (node: NodeId) => before.includes(node) || moved?.leaving.includes(node) === true;
  const group = groupOf(keyspace.id, partitionId(partition));
  const canTake = (node: NodeId) => view.isActive(node) && view.hasRoom(node, group);
  if (!nodes.every((node) => isHeld(node) || canTake(node))) return false;
  const coming = view.comingTo(group);
  // Without a leader nothing would happen but that more nodes had to be heard.
  if (coming === undefined) return false;
  // Who was to hold it has been removed: those that leave have nobody to wait for.
  if (before.length === 0) return true;
  const leaving = moved?.leaving ?? [];
  const isStrong = keyspace.consistency === "strong";
  // An eventual replica leaves by itself, so not while its node is gone; and when all that are to stay have what it has.
  const isUnderWay = coming.length > 0 || leaving.some((node) => isStrong || !view.isGone(node));
  const awaited = isStrong || leaving.length === 0 ? coming : before;
  if (!isUnderWay || awaited.some((node) => !takesPart(memberNamed(map, node), view))) return true;
  return coming.length > 0 && isStrong && isJoinedBy(before, nodes);
}

/**
 * Whether more nodes are to hold a partition that would have an even number of votes. The loss of one of two stops it, as
 * it would with a single one, and so for longer than need be when the third copy began after the second.
 */
const isJoinedBy = (before: readonly NodeId[], nodes: readonly NodeId[]): boolean =>
  before.length % 2 === 0 && nodes.length > before.length && before.every((node) => nodes.includes(node));

/**
 * A new eventual replica compares with most of the others (eventual/comparisons.ts). While too few are there, it gets what
 * these have, and then only waits.
 */
function isStalled(
  keyspace: Keyspace,
  partition: number,
  coming: readonly NodeId[],
  view: PlannerView,
): boolean {
  if (keyspace.consistency === "strong") return false;
  const counted = countedIn(keyspace, partition);
  const there = counted.filter((node) => view.isActive(node)).length;
  if (there * 2 > counted.length) return false;
  const group = groupOf(keyspace.id, partitionId(partition));
  return there === 0 || coming.every((node) => view.hasMostOf(node, group));
}

/** What nodes are sending and receiving at this moment, and what is added to it. */
class Traffic {
  readonly #view: PlannerView;
  readonly #receiving = new Map<NodeId, number>();
  readonly #sending = new Map<NodeId, number>();
  readonly #underWay = new Set<GroupId>();

  constructor(map: ClusterMap, view: PlannerView) {
    this.#view = view;
    for (const keyspace of map.keyspaces) {
      if (keyspace.consistency === "eventual" && keyspace.moved === undefined) continue;
      for (let partition = 0; partition < keyspace.partitions; partition += 1) {
        const group = groupOf(keyspace.id, partitionId(partition));
        const coming = (view.comingTo(group) ?? []).filter((node) => view.isActive(node));
        if (coming.length === 0 || isStalled(keyspace, partition, coming, view)) continue;
        this.#underWay.add(group);
        this.#add(view.leaderOf(group), coming);
      }
    }
  }

  /** Counts a change in, if the nodes that it concerns have room for it. */
  admit(change: Change): boolean {
    const coming = newNodesOf(change);
    const group = groupOf(change.keyspace.id, partitionId(change.partition));
    const leader = this.#view.leaderOf(group);
    const isFull = coming.some((node) => (this.#receiving.get(node) ?? 0) >= RECEIVING_MAX);
    // To more nodes a leader may send what it is sending.
    const isSending = leader !== undefined && (this.#sending.get(leader) ?? 0) >= SENDING_MAX;
    const isBusy = coming.length > 0 && isSending && !this.#underWay.has(group);
    if (isFull || isBusy) return false;
    if (coming.length > 0) this.#add(leader, coming);
    return true;
  }

  #add(leader: NodeId | undefined, coming: readonly NodeId[]): void {
    if (leader !== undefined) this.#sending.set(leader, (this.#sending.get(leader) ?? 0) + 1);
    for (const node of coming) this.#receiving.set(node, (this.#receiving.get(node) ?? 0) + 1);
  }
}

/** For each partition the nodes that are to hold it, for the members as they are now. */
function wantedPlacement(
  map: ClusterMap,
  keyspace: Keyspace,
  view: PlannerView,
  places: Places,
): readonly (readonly NodeId[])[] {
  const holds = (node: NodeId) => keyspace.placement.some((nodes) => nodes.includes(node));
  // One that was not heard for a moment keeps what it has, and gets nothing if it has nothing.
  const members = map.members.filter(
    (member) => takesPart(member, view) && (view.isActive(member.id) || holds(member.id)),
  );
  if (members.length === 0) return keyspace.placement;
  const wanted = places.of(members, keyspace);
  if (members.length >= keyspace.replicas) return wanted;
  // Nobody can take the place of members that are away: those that are drained wait for them, and they keep their own.
  const staying = map.members.filter(({ isDraining }) => isDraining !== true).map(({ id }) => id);
  return wanted.map((nodes, partition) => {
    const others = keyspace.placement[partition].filter((node) => !nodes.includes(node));
    const drained = others.filter((node) => !staying.includes(node) && !view.isGone(node));
    const gone = others.filter((node) => staying.includes(node) && view.isGone(node));
    return [...nodes, ...drained, ...gone].slice(0, Math.min(keyspace.replicas, staying.length));
  });
}

const memberNamed = (map: ClusterMap, node: NodeId): Member | undefined =>
  map.members.find(({ id }) => id === node);

/** Members that hold partitions: neither drained, nor gone for good as far as anybody can tell. */
function takesPart(member: Member | undefined, view: MemberStates): boolean {
  return member !== undefined && member.isDraining !== true && !view.isGone(member.id);
}
