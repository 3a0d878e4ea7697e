/**
 * The SHA-1 ring that places replicas: every node stands at many points of a circle (its virtual nodes), every
 * partition at one, and a partition's replicas are the first distinct nodes clockwise of it. A node that joins or
 * leaves takes or gives only what lies next to its points: about 1/N of all replicas.
 *
 * Points alone leave the fullest of ten nodes with 1.2 to 1.6 times the mean, since there are few partitions. So
 * a node that has its fill (1.15 times the mean) is passed over. Measured with 128 virtual nodes, 3 replicas, 64
 * and 256 partitions: at most 1.20 times the mean on any of 4 to 20 nodes, for 1.0 to 1.2 times the moves of an
 * ideal placement when one joins.
 *
 * That leaves the emptiest with next to nothing. So a node with less than 0.7 times the mean then takes from fuller ones,
 * the partitions that it is nearest to first.
 *
 * A partition may count for several. The heaviest are placed first, and the others go to the nodes that have room left.
 *
 * Nodes in one zone may fail together, so that a partition's replicas are spread over the zones first: a small zone
 * then holds more than the mean.
 *
 * Sources: Karger et al., "Consistent Hashing and Random Trees" (1997); DeCandia et al., "Dynamo" (2007), §4.2;
 * Mirrokni, Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads" (2018).
 */
import { assert } from "../core/assert.js";
import { utf8ToBytes } from "../core/bytes.js";
import type { KeyspaceId, NodeId } from "../core/ids.js";
import { sha1 } from "../core/sha1.js";

const VIRTUAL_NODES = 128;

/** How much more than the mean a node may hold. */
const LOAD_FACTOR = 1.15;
/** And how much of it is to be held at least. */
const LEAST_FACTOR = 0.7;
/** Bits of the digest that count: what a number holds exactly, and then some to spare. */
const TOKEN_BYTES = 6;

export interface PlacementOptions {
  /** In any order, each once: the result does not depend on it. */
  readonly nodes: readonly NodeId[];
  readonly partitions: number;
  /** Wanted for each partition; fewer when there are fewer nodes. */
  readonly replicas: number;
  /** So that the partitions of different keyspaces do not gather on the same nodes. */
  readonly salt: KeyspaceId;
  /** By partition, for how many it counts; left out for one. */
  readonly weights?: Readonly<Record<number, number>> | undefined;
  readonly virtualNodes?: number;
  /** As release 0.1.0 places them: no node is filled up. */
  readonly hasNoLeast?: boolean;
  /** Of nodes that may fail together; one that is left out is in a zone of its own. */
  readonly zones?: ReadonlyMap<NodeId, string>;
}

interface Point {
  readonly token: number;
  readonly node: NodeId;
}

/** The nodes of each partition, as a rule the nearest first. The same on every machine, whatever was placed before. */
export function placeReplicas(options: PlacementOptions): NodeId[][] {
  return new Ring(options).place(options);
}

/** For the partitions of several keyspaces. */
export class Ring {
  readonly #nodes: readonly NodeId[];
  readonly #points: readonly Point[];
  readonly #zoneOf: (node: NodeId) => string;

  constructor({ nodes, virtualNodes, zones }: Pick<PlacementOptions, "nodes" | "virtualNodes" | "zones">) {
    this.#nodes = nodes;
    this.#points = makeRing(nodes, virtualNodes ?? VIRTUAL_NODES);
    const zoneOf = new Map(nodes.map((node) => [node, zones?.get(node) ?? `node ${node}`]));
    this.#zoneOf = (node) => zoneOf.get(node)!;
  }

  /** As `placeReplicas`. */
  place({
    partitions,
    replicas,
    salt,
    weights = {},
    hasNoLeast = false,
  }: Pick<PlacementOptions, "partitions" | "replicas" | "salt" | "weights" | "hasNoLeast">): NodeId[][] {
    const nodes = this.#nodes;
    const count = Math.min(replicas, nodes.length);
    const all = Array.from({ length: partitions }, (_, partition) => ({
      partition,
      weight: weights[partition] ?? 1,
    }));
    const allWeight = all.reduce((sum, { weight }) => sum + weight, 0);
    const fill = Math.ceil((LOAD_FACTOR * allWeight * count) / nodes.length);
    const loads = new Map(nodes.map((node) => [node, 0]));
    assert(loads.size === nodes.length, "a node is named twice");
    const placed: Placed[] = [];
    for (const { partition, weight } of all.sort((a, b) => b.weight - a.weight)) {
      const token = tokenOf(`partition ${salt}/${partition}`);
      const candidates = nodesClockwise(this.#points, token, nodes.length);
      const loadMax = fill - weight + 1;
      const chosen = chooseReplicas({ candidates, replicas: count, loads, loadMax, zoneOf: this.#zoneOf });
      for (const node of chosen) loads.set(node, loads.get(node)! + weight);
      placed[partition] = { weight, candidates, chosen };
    }
    const least = hasNoLeast ? 0 : Math.floor((LEAST_FACTOR * allWeight * count) / nodes.length);
    for (const node of nodes.toSorted())
      if (loads.get(node)! < least) this.#fillUp(node, least, placed, loads);
    return placed.map(({ chosen }) => chosen);
  }

  /** From nodes that keep at least as much, and never so that a zone has more of a partition than the one that gives it had. */
  #fillUp(node: NodeId, least: number, placed: readonly Placed[], loads: Map<NodeId, number>): void {
    const loadOf = (one: NodeId) => loads.get(one)!;
    const distanceOf = ({ candidates }: Placed) => candidates.indexOf(node);
    for (const { weight, chosen } of placed.toSorted((a, b) => distanceOf(a) - distanceOf(b))) {
      if (loadOf(node) >= least) return;
      if (chosen.includes(node)) continue;
      const near = (one: NodeId) =>
        chosen.filter((other) => this.#zoneOf(other) === this.#zoneOf(one)).length;
      const keepsZones = (one: NodeId) => this.#zoneOf(one) === this.#zoneOf(node) || near(node) < near(one);
      const keepsEnough = (one: NodeId) => loadOf(one) - weight >= Math.max(least, loadOf(node) + weight);
      const [giver] = chosen
        .filter((one) => keepsZones(one) && keepsEnough(one))
        .sort((a, b) => loadOf(b) - loadOf(a));
      if (giver === undefined) continue;
      chosen.splice(chosen.indexOf(giver), 1);
      chosen.push(node);
      loads.set(giver, loadOf(giver) - weight);
      loads.set(node, loadOf(node) + weight);
    }
  }
}

interface Placed {
  readonly weight: number;
  /** The nearest first. */
  readonly candidates: readonly NodeId[];
  readonly chosen: NodeId[];
}

interface Choice {
  /** The nearest first. */
  readonly candidates: readonly NodeId[];
  readonly replicas: number;
  readonly loads: ReadonlyMap<NodeId, number>;
  /** With that much a node has no room for this partition. */
  readonly loadMax: number;
  readonly zoneOf: (node: NodeId) => string;
}

/**
 * One after the other: from the zones that have fewest of them so far, the nearest candidate with room. When none has
 * room, the least loaded: any partition has its replicas, at the price of the bound.
 */
function chooseReplicas({ candidates, replicas, loads, loadMax, zoneOf }: Choice): NodeId[] {
  const chosen: NodeId[] = [];
  const chosenIn = new Map<string, number>();
  const countNear = (node: NodeId) => chosenIn.get(zoneOf(node)) ?? 0;
  while (chosen.length < replicas) {
    let best: NodeId | undefined;
    for (const node of candidates) {
      if (chosen.includes(node)) continue;
      if (best === undefined || isBetter(node, best)) best = node;
    }
    assert(best !== undefined, "there are fewer nodes than replicas");
    chosenIn.set(zoneOf(best), countNear(best) + 1);
    chosen.push(best);
  }
  return chosen;

  /** Than one that is nearer. */
  function isBetter(node: NodeId, nearer: NodeId): boolean {
    const zones = countNear(node) - countNear(nearer);
    if (zones !== 0) return zones < 0;
    return loads.get(nearer)! >= loadMax && loads.get(node)! < loads.get(nearer)!;
  }
}

function makeRing(nodes: readonly NodeId[], virtualNodes: number): Point[] {
  const ring: Point[] = [];
  for (const node of nodes) {
    for (let i = 0; i < virtualNodes; i += 1) ring.push({ token: tokenOf(`${node}#${i}`), node });
  }
  return ring.sort((a, b) => a.token - b.token || (a.node < b.node ? -1 : 1));
}

/** All nodes, in the order in which they are met from `token` on. */
function nodesClockwise(ring: readonly Point[], token: number, nodeCount: number): NodeId[] {
  const met = new Set<NodeId>();
  const start = firstAtOrAfter(ring, token);
  for (let i = 0; i < ring.length && met.size < nodeCount; i += 1) {
    met.add(ring[(start + i) % ring.length].node);
  }
  return [...met];
}

function firstAtOrAfter(ring: readonly Point[], token: number): number {
  let low = 0;
  let high = ring.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ring[middle].token < token) low = middle + 1;
    else high = middle;
  }
  return low;
}

const tokenOf = (name: string): number => sha1(utf8ToBytes(name)).readUIntBE(0, TOKEN_BYTES);
