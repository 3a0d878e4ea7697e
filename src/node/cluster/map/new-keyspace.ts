/**
 * The map with one more keyspace, as the node makes it that is asked for it.
 *
 * That node writes the whole map, if nobody else has changed it meanwhile. The map's own `create-keyspace` knows no
 * numbers, and cannot learn of them: a replica of the map on a node of release 0.1.0 would make another map of the same
 * entry of the log.
 */
import { MinikeyError } from "../../../core/errors.js";
import { keyspaceId, type NodeId } from "../../../core/ids.js";
import { shorten } from "../../../core/text.js";
import { upgradeFirst } from "../upgrade.js";
import {
  type ClusterMap,
  type Keyspace,
  keyspaceProblem,
  makeKeyspace,
  numberOf,
  type Placing,
  replicasProblem,
} from "./cluster-map.js";
import { checkRoom, KEYSPACES_MAX } from "./keyspace-room.js";
import { isPublic } from "./split-map.js";

export type NewKeyspace = Pick<Keyspace, "name" | "consistency" | "storage" | "replicas" | "partitions"> & {
  /** The lowest free one when absent. */
  readonly number?: number | undefined;
};

export interface MakingRules extends Pick<Placing, "away"> {
  /** Nodes of version 0.1.0. They go by the id alone: a keyspace must have the same number as id, while there are any. */
  readonly nodesWithout: readonly NodeId[];
}

const NUMBER_MAX = KEYSPACES_MAX - 1;
/** Of a name that an error repeats. */
const NAME_LENGTH_MAX = 64;

/** Throws `MinikeyError` when there cannot be such a keyspace. */
export function addKeyspace(map: ClusterMap, wanted: NewKeyspace, rules: MakingRules): ClusterMap {
  const problem = keyspaceProblem(map, wanted);
  if (problem !== undefined) throw problem;
  const isIdNumber = rules.nodesWithout.length > 0;
  const number = freeNumber(map, wanted.number ?? (isIdNumber ? map.nextKeyspace : undefined));
  const id = Math.max(map.nextKeyspace, number);
  checkRoom(map, id);
  if (isIdNumber && id !== number) throw numberNotKnown(number, upgradeFirst(map, rules.nodesWithout));
  const keyspace = makeKeyspace(map, { ...wanted, id: keyspaceId(id), number }, rules);
  return { ...map, nextKeyspace: id + 1, keyspaces: [...map.keyspaces, keyspace] };
}

/**
 * The map with another number of replicas for a keyspace, which are then made or deleted as partitions move. Where there are
 * fewer nodes, each has one, and so has each node that joins until there are enough. Throws `MinikeyError`.
 */
export function withReplicas(map: ClusterMap, name: string, replicas: number): ClusterMap {
  const keyspace = map.keyspaces.find((one) => one.name === name && isPublic(one));
  if (keyspace === undefined) {
    throw new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${shorten(name, NAME_LENGTH_MAX)}'`);
  }
  const problem = replicasProblem(replicas);
  if (problem !== undefined) throw problem;
  if (keyspace.replicas === replicas) return map;
  return {
    ...map,
    keyspaces: map.keyspaces.map((one) => (one === keyspace ? { ...keyspace, replicas } : one)),
  };
}

/** `wanted`, or the lowest that no keyspace has. */
function freeNumber(map: ClusterMap, wanted: number | undefined): number {
  const byNumber = new Map(
    map.keyspaces.filter(isPublic).map((keyspace) => [numberOf(keyspace), keyspace.name]),
  );
  if (wanted === undefined) {
    let number = 1;
    while (byNumber.has(number)) number += 1;
    return number;
  }
  if (!Number.isInteger(wanted) || wanted < 1 || wanted > NUMBER_MAX) {
    throw new MinikeyError("BAD_REQUEST", `a keyspace's number must be 1 to ${NUMBER_MAX}, got ${wanted}`);
  }
  const name = byNumber.get(wanted);
  if (name === undefined) return wanted;
  throw new MinikeyError(
    "KEYSPACE_EXISTS",
    `the keyspace '${name}' exists already, with the number ${wanted}`,
  );
}

/** The map with a keyspace of that number: a strong one like `default`, under a free name, unless there is one. */
export function addOnDemand(map: ClusterMap, number: number, rules: MakingRules): ClusterMap {
  if (map.keyspaces.some((keyspace) => isPublic(keyspace) && numberOf(keyspace) === number)) return map;
  const [{ replicas, partitions }] = map.keyspaces;
  const names = new Set(map.keyspaces.map(({ name }) => name));
  let name = `db${number}`;
  for (let i = 2; names.has(name); i += 1) name = `db${number}-${i}`;
  const wanted = { name, number, consistency: "strong", storage: "disk", replicas, partitions } as const;
  return addKeyspace(map, wanted, rules);
}

const numberNotKnown = (number: number, remedy: string): MinikeyError =>
  new MinikeyError(
    "UNSUPPORTED",
    `no keyspace can get the number ${number} while nodes run version 0.1.0: ${remedy}`,
  );
