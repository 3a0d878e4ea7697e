/**
 * The cluster as clients of Redis Cluster are to see it: masters with their slots, and their replicas.
 *
 * Any node here takes any command and answers for all keys, so every division of the slots is right. By default every
 * node that is there is the master of the slots that it is to lead (`leaders`): commands go straight to their leader, and
 * clients that turn only to other masters when one is gone find them. Such clients add up `DBSIZE`, `KEYS` and `SCAN`
 * over all masters. For who needs that, one node is the master of all slots and the others are its replicas (`one`).
 * docs/adr/0016-masters-for-cluster-clients.md says why both cannot be had.
 */
import { utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { KeyspaceId, NodeId } from "../../core/ids.js";
import { sha1 } from "../../core/sha1.js";
import type { ClusterStatus, Database, MemberInfo } from "../../node/protocol/database.js";
import { presentId } from "../public-keyspaces.js";
import { ALL_SLOTS, type SlotRange, slotsByMaster, staying } from "./slot-masters.js";

/** A master and what copies it. */
export interface Shard {
  readonly master: MemberInfo;
  readonly slots: readonly SlotRange[];
  /** Those that are heard and can be reached by clients. */
  readonly replicas: readonly MemberInfo[];
  /** The others: gone, or so new that nobody knows their address. */
  readonly absent: readonly MemberInfo[];
}

export interface Topology {
  /** That of the node that is asked first. */
  readonly shards: readonly [Shard, ...Shard[]];
  /** False for a node that is cut off from most others, where clients are to go elsewhere. */
  readonly isServing: boolean;
}

export interface TopologySource {
  readonly database: Pick<Database, "status">;
  readonly clusterMasters: "one" | "leaders";
}

/** `reachedAt` is where the client that asks has found this node: told while the cluster knows no address of it. */
export function topologyOf(source: TopologySource, keyspace: KeyspaceId, reachedAt: string): Topology {
  const status = source.database.status();
  const { members, keyspaces } = status;
  const known = members.find((member) => member.self);
  if (known === undefined)
    throw new MinikeyError("NOT_READY", "this node is not a member of its cluster yet");
  const self = { ...known, respAddress: known.respAddress || reachedAt };
  const others = members.filter((member) => !member.self);
  const heard = 1 + others.filter((member) => member.state === "active").length;
  const isEventual = keyspaces.find(({ id }) => id === keyspace)?.consistency === "eventual";
  const isServing = isEventual || heard * 2 > members.length;
  const all = members.map((member) => (member.self ? self : member));
  if (source.clusterMasters === "one") return { isServing, shards: [oneShard(all, self, isServing)] };
  const id = presentId(status, keyspace);
  const partitions = status.partitions.filter((partition) => partition.keyspace === id);
  const present = new Set(all.filter(isPresent).map((member) => member.id));
  const slots = isServing ? slotsByMaster(all, partitions, present) : undefined;
  const alone = (master: MemberInfo): Shard => ({
    master,
    slots: slots?.get(master.id) ?? [],
    replicas: [],
    absent: [],
  });
  return { isServing, shards: [alone(self), ...others.map(alone)] };
}

/** Its master is the first member that is there, so that all nodes name the same. */
function oneShard(members: readonly MemberInfo[], self: MemberInfo, isServing: boolean): Shard {
  const master = isServing ? staying(members.filter(isPresent))[0] : self;
  const others = members.filter((member) => member !== master);
  return {
    master,
    slots: isServing ? [ALL_SLOTS] : [],
    replicas: others.filter(isPresent),
    absent: others.filter((member) => !isPresent(member)),
  };
}

/** The other nodes that are there: they copy what this one leads. */
export const presentPeers = ({ members }: ClusterStatus): MemberInfo[] =>
  members.filter((member) => !member.self && isPresent(member));

function isPresent({ self, state, respAddress }: MemberInfo): boolean {
  return self || (state === "active" && respAddress !== "");
}

/** 40 hexadecimal digits, as Redis names nodes: always the same for the same name. */
export function clusterNodeId(node: NodeId): string {
  return Array.from(sha1(utf8ToBytes(node)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
