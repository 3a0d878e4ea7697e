/**
 * The cluster map: who belongs to the cluster, which keyspaces there are, and which nodes hold which partition.
 *
 * It is the state of the metadata group: one JSON document under the key `map`, changed by the commands
 * below and by map-editor.ts; each change raises the epoch. Every node keeps the map as of what it has applied.
 */
import { OK, type Reply } from "../../../commands/reply.js";
import type { Entry, KeyValueView } from "../../../commands/types.js";
import { utf8ToBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type KeyspaceId, keyspaceId, type NodeId, type ReplicaId, replicaOf } from "../../../core/ids.js";
import type { MemberKey } from "../../../ports/peer-trust.js";
import { placeReplicas } from "../../../sharding/ring.js";
import type { NodeCommandSpec } from "../../partition/node-commands.js";
import type { RebalancePace } from "../../protocol/database.js";

export interface Member {
  readonly id: NodeId;
  /** Counts up from 1 in the order in which members entered; never given twice. */
  readonly number: number;
  /** Counts the disks that the member has had: a lost one is not waited for. */
  readonly incarnation: number;
  /** Names the disk of this incarnation, so that asking twice for a new incarnation gives one. */
  readonly disk: string;
  /** Its disks before that one, the latest first: what is still asked for them comes too late. */
  readonly lostDisks?: readonly string[];
  /** By which its connections are recognised, the latest first; absent before it had a secret. */
  readonly keys?: readonly MemberKey[];
  readonly peerAddress: string;
  readonly respAddress: string;
  readonly httpAddress: string;
  /** Its replicas and leaders are moving to other nodes. */
  readonly isDraining?: true;
  /** Nodes that may fail together: a partition's replicas are spread over as many zones as there are. */
  readonly zone?: string;
}

/** Was a member, and is refused from now on, with the keys that it had. */
export type RemovedMember = Pick<Member, "id" | "number" | "incarnation" | "keys">;

/** A partition whose nodes have changed since its keyspace was made (docs/adr/0019). */
export interface MovedPartition {
  /** The nodes that it began with: its group's first voters. */
  readonly first: readonly NodeId[];
  /** How often a node was given the partition anew, after it had deleted its replica; absent for never. */
  readonly again: Readonly<Record<NodeId, number>>;
  /**
   * Nodes of an eventual partition's `placement` whose replicas are being filled, and do not count yet. A strong group
   * says that itself, by its learners.
   */
  readonly coming?: readonly NodeId[];
  /** Nodes that are to hold it no more, and still count. */
  readonly leaving: readonly NodeId[];
  /** Nodes that do not count any more, and have not said yet that they have deleted their replica. */
  readonly left: readonly NodeId[];
}

export interface Keyspace {
  /** Names its groups, in logs and on disks. */
  readonly id: KeyspaceId;
  /** What `SELECT` takes; {@link numberOf} tells it also where it is absent. */
  readonly number?: number;
  readonly name: string;
  readonly consistency: "strong" | "eventual";
  readonly storage: "disk" | "memory";
  readonly replicas: number;
  readonly partitions: number;
  /** For each partition the nodes that are to hold it. */
  readonly placement: readonly (readonly NodeId[])[];
  /** The members as of its making, with which its groups start. */
  readonly founders: Readonly<Record<NodeId, ReplicaId>>;
  /** By partition; those that never changed are left out. */
  readonly moved?: Readonly<Record<number, MovedPartition>>;
  /** By partition, for how many it counts on the ring (weights.ts); left out for one. */
  readonly weights?: Readonly<Record<number, number>>;
  /** What it was before it was split, the first first: its partitions begin with what they take over from the last. */
  readonly former?: readonly FormerPartitions[];
  /**
   * While it is split (split-map.ts): its next partitions, or its last. Or it is filled from a backup (restore-map.ts).
   * Clients do not see them.
   */
  readonly hidden?: "filling" | "replaced" | "restoring";
  /** Which restore fills it, what carries that out, and what it is to be called then. */
  readonly restoring?: {
    readonly restore: string;
    readonly node: NodeId;
    readonly name: string;
    readonly number: number;
  };
  /** Of an eventual one that is hidden: the nodes that have copied their replicas (eventual-splits.ts). */
  readonly copied?: readonly NodeId[];
}

export interface FormerPartitions {
  readonly id: KeyspaceId;
  readonly partitions: number;
}

export interface ClusterMap {
  readonly epoch: number;
  /**
   * The id that the next keyspace gets: none is given twice, since a node that was away may still hold data. It is above
   * every number, too: a keyspace that a node of release 0.1.0 makes has its id for a number.
   */
  readonly nextKeyspace: number;
  /** A rule that every replica must apply alike. */
  readonly valueBytesMax: number;
  readonly members: readonly Member[];
  readonly keyspaces: readonly Keyspace[];
  /** Names the secret that all members have proved: nobody is let in without. Absent before the first. */
  readonly secretId?: string;
  /** As `TrustedMembers` has it. */
  readonly nextSecret?: string;
  /** The number that the next member gets; while it is absent nobody has ever joined or been removed. */
  readonly nextMember?: number;
  readonly removed?: readonly RemovedMember[];
  /** Given up with a majority of something (lost-majority.ts): their partitions are being brought back. */
  readonly recovering?: readonly NodeId[];
  /** No formats above this log version are written (upgrade.ts); absent for no bound. */
  readonly formatsMax?: number;
  /** `gentle` until it is set. Earlier releases keep it and ignore it. */
  readonly rebalancePace?: RebalancePace;
  /** How many members the cluster began with; absent as long as the first keyspace tells. */
  readonly founders?: number;
}

/** Where the map is in the metadata group. */
export const MAP_KEY = "map";
const DEFAULT_KEYSPACE = "default";
/** Made by `create-keyspace` in a cluster's life. */
const KEYSPACES_MAX = 1024;
const LOST_DISKS_MAX = 8;
/** What a replica's id has room for. */
const INCARNATIONS_MAX = 65_535;
export const PARTITIONS_MAX = 4096;
/** As many as `--replicas` takes. */
const REPLICAS_MAX = 15;
const NAME_PATTERN = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/;

export interface Founding {
  readonly members: readonly { readonly id: NodeId; readonly peerAddress: string }[];
  readonly replicas: number;
  readonly partitions: number;
  readonly valueBytesMax: number;
}

/** A member on its first disk, as long as it has not said where clients reach it. */
export function newMember({
  disk = "",
  ...member
}: Pick<Member, "id" | "number" | "peerAddress"> & { readonly disk?: string }): Member {
  return { ...member, incarnation: 1, disk, respAddress: "", httpAddress: "" };
}

/** The map that every founder of a cluster starts with: the same for all, from what all were told. */
export function foundingMap(founding: Founding): ClusterMap {
  const sorted = [...founding.members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const members = sorted.map(({ id, peerAddress }, i) => newMember({ id, number: i + 1, peerAddress }));
  const { replicas, partitions, valueBytesMax } = founding;
  const base = { epoch: 1, nextKeyspace: 1, valueBytesMax, members, keyspaces: [] };
  return {
    ...base,
    keyspaces: [
      makeKeyspace(base, {
        id: keyspaceId(0),
        name: DEFAULT_KEYSPACE,
        consistency: "strong",
        storage: "disk",
        replicas,
        partitions,
      }),
    ],
  };
}

export interface Placing {
  /** Members that are not heard. */
  readonly away?: readonly NodeId[] | undefined;
  /** As `PlacementOptions` has it. */
  readonly hasNoLeast?: boolean;
}

/** The keyspace with its place on the members that there are: not on those that drain, nor, if others will do, that are away. */
export function makeKeyspace(
  map: Pick<ClusterMap, "members">,
  options: Omit<Keyspace, "placement" | "founders">,
  { away = [], hasNoLeast = false }: Placing = {},
): Keyspace {
  const staying = map.members.filter(({ isDraining }) => isDraining !== true);
  const candidates = staying.length === 0 ? map.members : staying;
  const there = candidates.filter(({ id }) => !away.includes(id));
  const others = candidates.filter(({ id }) => away.includes(id));
  const members = [...there, ...others].slice(0, Math.max(there.length, options.replicas));
  return {
    ...options,
    placement: placeReplicas({
      nodes: members.map((member) => member.id),
      zones: zonesOf(members),
      partitions: options.partitions,
      replicas: options.replicas,
      salt: options.id,
      hasNoLeast,
    }),
    founders: Object.fromEntries(
      map.members.map((member) => [member.id, replicaOf(member.number, member.incarnation)]),
    ),
  };
}

/** Of the members that have one. */
export function zonesOf(members: readonly Member[]): ReadonlyMap<NodeId, string> {
  const zones = new Map<NodeId, string>();
  for (const { id, zone } of members) if (zone !== undefined) zones.set(id, zone);
  return zones;
}

/** How many members the cluster began with: the first keyspace did, and stays until it is split. */
export const foundersIn = ({
  founders,
  keyspaces: [first],
}: Pick<ClusterMap, "founders" | "keyspaces">): number => founders ?? Object.keys(first.founders).length;

export const numberOf = ({ id, number }: Pick<Keyspace, "id" | "number">): number => number ?? id;

/** Who a member is in the metadata group, and in partitions that it was given once. */
export function memberReplica(member: Member): ReplicaId {
  return replicaOf(member.number, member.incarnation);
}

/** Who a member is in the group of a partition. Never twice the same after it has deleted its replica. */
export function partitionReplica(
  member: Member,
  { moved }: Pick<Keyspace, "moved">,
  partition: number,
): ReplicaId {
  return replicaOf(member.number, member.incarnation + (moved?.[partition]?.again[member.id] ?? 0));
}

/** What a node may ask of the map. */
export type MapChange =
  | { readonly do: "found"; readonly map: ClusterMap }
  | {
      readonly do: "announce";
      readonly id: NodeId;
      readonly incarnation: number;
      readonly peerAddress: string;
      readonly respAddress: string;
      readonly httpAddress: string;
    }
  /**
   * The member comes with another disk: it gets the incarnation after `incarnation`, unless it has another one
   * meanwhile. Replies `[number, incarnation]` when the disk is the member's now, else null. With `epoch` only while
   * the map is the one of that epoch: whoever asks has looked at what it says.
   */
  | {
      readonly do: "replace";
      readonly id: NodeId;
      readonly disk: string;
      readonly incarnation: number;
      readonly epoch?: number;
    }
  /** As nodes of release 0.1.0 make keyspaces. Later ones write the map with the new keyspace (new-keyspace.ts). */
  | {
      readonly do: "create-keyspace";
      readonly name: string;
      readonly consistency: "strong" | "eventual";
      readonly storage: "disk" | "memory";
      readonly replicas: number;
      readonly partitions: number;
    }
  | { readonly do: "drop-keyspace"; readonly name: string };

/** `MAP.CHANGE json`: replies with the new epoch; errors leave the map as it is. */
export const MAP_CHANGE: NodeCommandSpec = {
  name: "MAP.CHANGE",
  opcode: 210,
  arity: 2,
  keys: { first: 0, last: 0, step: 0 },
  ignoresLocks: true,
  apply(machine, args): Reply {
    const change = parseChange(args.text(1));
    if (change === undefined) return new MinikeyError("BAD_REQUEST", "no change of the cluster map");
    const current = readMap(machine.view);
    if (change.do === "found") {
      if (current === undefined) writeMap(machine.view, change.map);
      return OK;
    }
    if (current === undefined) return new MinikeyError("NOT_READY", "the cluster has no map yet");
    const changed = changeMap(current, change);
    if (changed instanceof MinikeyError) return changed;
    const next = changed === current ? current : { ...changed, epoch: current.epoch + 1 };
    if (next !== current) writeMap(machine.view, next);
    if (change.do !== "replace") return next.epoch;
    const member = next.members.find(({ id, disk }) => id === change.id && disk === change.disk);
    return member === undefined ? null : [member.number, member.incarnation];
  },
};

/** Undefined for anything that is no change: it comes out of the log, and must not end the replicas. */
function parseChange(text: string): MapChange | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null) return undefined;
  const change = parsed as Partial<Record<string, unknown>>;
  const shape = CHANGE_SHAPES.get(change["do"]);
  const isChange = shape?.every(([name, type]) => typeof change[name] === type) === true;
  return isChange && (change["do"] !== "found" || isMap(change["map"])) ? (parsed as MapChange) : undefined;
}

type Shape = readonly (readonly [string, "string" | "number" | "object"])[];

const CHANGE_SHAPES: ReadonlyMap<unknown, Shape> = new Map<unknown, Shape>([
  ["found", [["map", "object"]]],
  [
    "announce",
    [
      ["id", "string"],
      ["incarnation", "number"],
      ["peerAddress", "string"],
      ["respAddress", "string"],
      ["httpAddress", "string"],
    ],
  ],
  [
    "replace",
    [
      ["id", "string"],
      ["disk", "string"],
      ["incarnation", "number"],
    ],
  ],
  [
    "create-keyspace",
    [
      ["name", "string"],
      ["consistency", "string"],
      ["storage", "string"],
      ["replicas", "number"],
      ["partitions", "number"],
    ],
  ],
  ["drop-keyspace", [["name", "string"]]],
]);

function isMap(value: unknown): boolean {
  const { epoch, members, keyspaces } = (value ?? {}) as Partial<ClusterMap>;
  return typeof epoch === "number" && Array.isArray(members) && Array.isArray(keyspaces);
}

export function readMap(view: KeyValueView): ClusterMap | undefined {
  const entry = view.get(MAP_KEY);
  return entry && parseMap(entry);
}

export function parseMap({ bytes, start, end }: Pick<Entry, "bytes" | "start" | "end">): ClusterMap {
  return JSON.parse(bytes.utf8Slice(start, end)) as ClusterMap;
}

function writeMap(view: KeyValueView, map: ClusterMap): void {
  const bytes = utf8ToBytes(JSON.stringify(map));
  view.set(MAP_KEY, "json", bytes, 0, bytes.length, 0);
}

/** The same map when the change says nothing new. */
function changeMap(map: ClusterMap, change: Exclude<MapChange, { do: "found" }>): ClusterMap | MinikeyError {
  switch (change.do) {
    case "announce": {
      const isNew = (member: Member) =>
        member.id === change.id &&
        member.incarnation === change.incarnation &&
        (member.peerAddress !== change.peerAddress ||
          member.respAddress !== change.respAddress ||
          member.httpAddress !== change.httpAddress);
      if (!map.members.some(isNew)) return map;
      const { peerAddress, respAddress, httpAddress } = change;
      return {
        ...map,
        members: map.members.map((member) =>
          isNew(member) ? { ...member, peerAddress, respAddress, httpAddress } : member,
        ),
      };
    }
    case "replace": {
      const isMeant = ({ id, disk, incarnation, lostDisks = [] }: Member) =>
        id === change.id &&
        incarnation === change.incarnation &&
        incarnation < INCARNATIONS_MAX &&
        disk !== change.disk &&
        !lostDisks.includes(change.disk);
      if (!map.members.some(isMeant)) return map;
      if (change.epoch !== undefined && change.epoch !== map.epoch) {
        return new MinikeyError("CONFLICT", `the cluster map is at ${map.epoch}, not at ${change.epoch}`);
      }
      return {
        ...map,
        members: map.members.map((member) => (isMeant(member) ? withDisk(member, change.disk) : member)),
      };
    }
    case "create-keyspace":
      return createKeyspace(map, change);
    case "drop-keyspace": {
      if (change.name === DEFAULT_KEYSPACE) {
        return new MinikeyError("UNSUPPORTED", "the keyspace 'default' cannot be dropped");
      }
      if (!map.keyspaces.some((keyspace) => keyspace.name === change.name)) {
        return new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${change.name}'`);
      }
      return { ...map, keyspaces: map.keyspaces.filter((keyspace) => keyspace.name !== change.name) };
    }
    default:
      return new MinikeyError("BAD_REQUEST", "unknown change of the cluster map");
  }
}

function withDisk(member: Member, disk: string): Member {
  const lostDisks = [member.disk, ...(member.lostDisks ?? [])].slice(0, LOST_DISKS_MAX);
  return { ...member, incarnation: member.incarnation + 1, disk, lostDisks };
}

function createKeyspace(
  map: ClusterMap,
  change: Extract<MapChange, { do: "create-keyspace" }>,
): ClusterMap | MinikeyError {
  const { name, consistency, storage, replicas, partitions } = change;
  const problem = keyspaceProblem(map, change);
  if (problem !== undefined) return problem;
  if (map.nextKeyspace >= KEYSPACES_MAX) {
    return new MinikeyError("BAD_REQUEST", `a cluster makes at most ${KEYSPACES_MAX} keyspaces in its life`);
  }
  const id = keyspaceId(map.nextKeyspace);
  const keyspace = makeKeyspace(
    map,
    { id, name, consistency, storage, replicas, partitions },
    { hasNoLeast: true },
  );
  return { ...map, nextKeyspace: id + 1, keyspaces: [...map.keyspaces, keyspace] };
}

/** Why no keyspace can have so many replicas. */
export function replicasProblem(replicas: number): MinikeyError | undefined {
  if (Number.isInteger(replicas) && replicas >= 1 && replicas <= REPLICAS_MAX) return undefined;
  return new MinikeyError("BAD_REQUEST", `replicas must be 1 to ${REPLICAS_MAX}, got ${replicas}`);
}

/** Why there cannot be such a keyspace. Every replica of the map must say the same, also one of an earlier release. */
export function keyspaceProblem(
  map: ClusterMap,
  {
    name,
    consistency,
    storage,
    replicas,
    partitions,
  }: Omit<Keyspace, "id" | "number" | "placement" | "founders">,
): MinikeyError | undefined {
  if (!NAME_PATTERN.test(name)) {
    return new MinikeyError(
      "BAD_REQUEST",
      `'${name}' is no name for a keyspace: 1 to 64 letters, digits, '_', '-' or '.', a letter or digit first`,
    );
  }
  if (map.keyspaces.some((keyspace) => keyspace.name === name)) {
    return new MinikeyError("KEYSPACE_EXISTS", `the keyspace '${name}' exists already`);
  }
  if (consistency !== "strong" && consistency !== "eventual") {
    return new MinikeyError(
      "BAD_REQUEST",
      `consistency must be strong or eventual, got ${String(consistency)}`,
    );
  }
  if (storage !== "disk" && storage !== "memory") {
    return new MinikeyError("BAD_REQUEST", `storage must be disk or memory, got ${String(storage)}`);
  }
  const countProblem = replicasProblem(replicas);
  if (countProblem !== undefined) return countProblem;
  if (!Number.isInteger(partitions) || partitions < 1 || partitions > PARTITIONS_MAX) {
    return new MinikeyError("BAD_REQUEST", `partitions must be 1 to ${PARTITIONS_MAX}, got ${partitions}`);
  }
  return undefined;
}
