/**
 * Where commands go: keyspaces by id, number and name, and their slots' partitions, as of the current map.
 */

import { type GroupId, groupOf, keyspaceOf, partitionId } from "../../core/ids.js";
import { partitionTable } from "../../sharding/partitions.js";
import type { BatchLevel } from "../partition/batch.js";
import type { RequestContext } from "../protocol/database.js";
import { type EventualLevels, eventualLevels, isStaleLevel, type ReadGuarantee } from "../protocol/levels.js";
import { type ClusterMap, type Keyspace, numberOf } from "./map/cluster-map.js";
import { isPublic, withoutOrphans } from "./map/split-map.js";

/** A command on its way: where, and with which guarantees. */
export interface Route {
  readonly keyspace: Keyspace;
  readonly guarantee: ReadGuarantee;
  readonly level: BatchLevel;
  readonly partitionOf: (slot: number) => number;
  /** How many replicas are asked in an eventual keyspace; undefined in a strong one. */
  readonly eventual: EventualLevels | undefined;
  /** False when its client reads no version in a reply. */
  readonly tellsVersions: boolean;
}

type PartitionOf = (slot: number) => number;

interface RoutedKeyspace {
  readonly keyspace: Keyspace;
  readonly partitionOf: PartitionOf;
  /** By read level, then write level; made once: a route is the same object for every command that needs it. */
  readonly routes: Map<RequestContext["readLevel"], Map<RequestContext["writeLevel"], Route>>;
  /** That of nearly all commands, without the two searches. */
  byDefault: Route | undefined;
  /** By the routes that tell versions, the same without. */
  readonly withoutVersions: Map<Route, Route>;
}

export function groupIn(keyspace: Keyspace, partition: number): GroupId {
  return groupOf(keyspace.id, partitionId(partition));
}

export class Router {
  /** All of the map. */
  #keyspaces: (Keyspace | undefined)[] = [];
  /** Without the hidden partitions of a keyspace that was dropped amid a split: they lead nowhere. */
  #byId: (RoutedKeyspace | undefined)[] = [];
  #byName = new Map<string, RoutedKeyspace>();
  #byNumber = new Map<number, RoutedKeyspace>();
  /** By the ids that they had before they were split: connections may still have these. */
  #byFormerId = new Map<number, RoutedKeyspace>();
  #onFollowed = (): void => {};
  /** By the number of partitions: most keyspaces have as many as the others, and there can be a thousand. */
  readonly #partitionOf = new Map<number, PartitionOf>();

  follow(map: ClusterMap): void {
    this.#keyspaces = [];
    for (const keyspace of map.keyspaces) this.#keyspaces[keyspace.id] = keyspace;
    this.#byId = [];
    this.#byName = new Map();
    this.#byNumber = new Map();
    this.#byFormerId = new Map();
    for (const keyspace of withoutOrphans(map).keyspaces) {
      const partitionOf = this.#partitionOf.get(keyspace.partitions) ?? makePartitionOf(keyspace.partitions);
      this.#partitionOf.set(keyspace.partitions, partitionOf);
      const routed: RoutedKeyspace = {
        keyspace,
        partitionOf,
        routes: new Map(),
        byDefault: undefined,
        withoutVersions: new Map(),
      };
      this.#byId[keyspace.id] = routed;
      if (!isPublic(keyspace)) continue;
      this.#byName.set(keyspace.name, routed);
      this.#byNumber.set(numberOf(keyspace), routed);
      for (const { id } of keyspace.former ?? []) this.#byFormerId.set(id, routed);
    }
    this.#onFollowed();
  }

  /** Has `listener` called with each new map, before any command can go by it. */
  onFollowed(listener: () => void): void {
    this.#onFollowed = listener;
  }

  keyspaceById(id: number): Keyspace | undefined {
    return this.#keyspaces[id];
  }

  /** Whether anything may be asked of its partitions. */
  isInUse(id: number): boolean {
    return this.#byId[id] !== undefined;
  }

  /** What clients know by that id, or knew. */
  publicKeyspace(id: number): Keyspace | undefined {
    return this.#routed(id)?.keyspace;
  }

  get publicKeyspaces(): Keyspace[] {
    return Array.from(this.#byName.values(), ({ keyspace }) => keyspace);
  }

  /** Other partitions have taken over from those of that keyspace. */
  isReplaced(id: number): boolean {
    return this.#byFormerId.has(id);
  }

  /** `number`: as `SELECT` takes it. */
  keyspaceByNumber(number: number): Keyspace | undefined {
    return this.#byNumber.get(number)?.keyspace;
  }

  keyspaceByName(name: string): Keyspace | undefined {
    return this.#byName.get(name)?.keyspace;
  }

  /** Undefined when there is no such keyspace. */
  route(context: RequestContext): Route | undefined {
    const routed = this.#routed(context.keyspace);
    if (routed === undefined) return undefined;
    const route = routeAtLevels(routed, context);
    return context.ignoresVersions === true ? routeWithoutVersions(routed, route) : route;
  }

  /** The same route in the keyspace's present partitions. */
  current(route: Route): Route {
    const replaced = this.#byFormerId.get(route.keyspace.id);
    if (replaced === undefined) return route;
    return { ...route, keyspace: replaced.keyspace, partitionOf: replaced.partitionOf };
  }

  /** For the own affairs of an eventual keyspace's partition: at the default levels. */
  eventualRouteOf(group: GroupId): Route | undefined {
    const route = this.route({ keyspace: keyspaceOf(group), readLevel: "default", writeLevel: "default" });
    return route?.eventual === undefined ? undefined : route;
  }

  #routed(id: number): RoutedKeyspace | undefined {
    return (this.#byFormerId.size === 0 ? undefined : this.#byFormerId.get(id)) ?? this.#byId[id];
  }
}

function makePartitionOf(partitions: number): PartitionOf {
  const table = partitionTable(partitions);
  return (slot) => table[slot];
}

function routeAtLevels(routed: RoutedKeyspace, context: RequestContext): Route {
  if (context.readLevel === "default" && context.writeLevel === "default") {
    return (routed.byDefault ??= makeRoute(routed, context));
  }
  return routed.routes.get(context.readLevel)?.get(context.writeLevel) ?? makeRoute(routed, context);
}

function routeWithoutVersions({ withoutVersions }: RoutedKeyspace, telling: Route): Route {
  let route = withoutVersions.get(telling);
  if (route === undefined) withoutVersions.set(telling, (route = { ...telling, tellsVersions: false }));
  return route;
}

function makeRoute(routed: RoutedKeyspace, { readLevel, writeLevel }: RequestContext): Route {
  const route: Route = {
    keyspace: routed.keyspace,
    guarantee: isStaleLevel(readLevel) ? "stale" : "linearizable",
    level: writeLevel === "all" ? "all" : "majority",
    partitionOf: routed.partitionOf,
    eventual: routed.keyspace.consistency === "eventual" ? eventualLevels(readLevel, writeLevel) : undefined,
    tellsVersions: true,
  };
  const byWriteLevel = routed.routes.get(readLevel) ?? new Map<RequestContext["writeLevel"], Route>();
  byWriteLevel.set(writeLevel, route);
  routed.routes.set(readLevel, byWriteLevel);
  return route;
}
