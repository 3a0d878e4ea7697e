/** A simulated cluster whose nodes ship: clients of two of them count on the same keys, and the third is the receiver. */
import assert from "node:assert/strict";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { type RedisConnection, RedisConnections } from "../../../../../sim/library/redis-connection.js";
import type { Bytes } from "../../../../../src/core/bytes.js";
import type { NodeId } from "../../../../../src/core/ids.js";
import { listOf } from "../../../../../src/core/lists.js";
import { decodeFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { decodeShipmentFrame, type ShipmentFrame } from "../../../../../src/node/requests/shipping/frames.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

export const [A, B, C] = keysApart(3, 3);
/** Of a command, so that the connection does not give up before the node. */
export const PATIENCE_MS = 60_000;

const COUNT = ["EVAL", "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])", "2", A, B];
const CLIENTS_A_NODE = 3;

/** Names the keys that the crowd counts on, so that it is shipped as theirs are. */
export const beside = (script: string, ...args: string[]): string[] => ["EVAL", script, "2", A, B, ...args];

export function shipmentIn(frame: Bytes): ShipmentFrame | undefined {
  const decoded = decodeFrame(frame);
  return decoded.type === "shipment" ? decodeShipmentFrame(decoded.body) : undefined;
}

export class Crowd {
  readonly cluster: SimCluster;
  readonly receiver: SimNode;
  readonly senders: readonly SimNode[];
  /** What the clients were told. */
  readonly counts: unknown[] = [];
  /** That were sent so far. */
  readonly frames: (ShipmentFrame & { readonly from: NodeId })[] = [];
  readonly #connections: RedisConnections;
  #isOver = false;
  #clients = 0;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.receiver = cluster.nodeNamed(cluster.nodes[0].node?.status().partitions[0].leader ?? assert.fail());
    this.senders = cluster.nodes.filter((sim) => sim !== this.receiver);
    this.#connections = new RedisConnections(cluster);
    this.#connections.heal();
    cluster.world.network.observers.push((from, bytes) => {
      const frame = shipmentIn(bytes);
      if (frame !== undefined) this.frames.push({ ...frame, from });
    });
  }

  connect(sim = this.senders[0]): RedisConnection {
    return this.#connections.open(sim);
  }

  /** On that connection, or on a new one to a sender. */
  async send(words: readonly string[], connection = this.connect()): Promise<unknown> {
    return await outcomeOf(this.cluster, `${words[0]} is answered`, connection.send(words, PATIENCE_MS));
  }

  /** Whether a shipment has had that text among its arguments. */
  hasShipped(text: string): boolean {
    return this.frames.some((frame) => frame.type === "request" && frame.args.key(1).includes(text));
  }

  async start(): Promise<void> {
    this.#isOver = false;
    for (const sim of this.senders) listOf(CLIENTS_A_NODE, () => void this.#count(this.connect(sim)));
    await pass(this.cluster, 1_000);
  }

  async #count(connection: RedisConnection): Promise<void> {
    this.#clients += 1;
    while (!this.#isOver && !connection.isClosed) this.counts.push(await connection.send(COUNT, PATIENCE_MS));
    this.#clients -= 1;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await until(this.cluster, "all clients are answered", () => this.#clients === 0);
  }

  /** Stops. No script has failed, and each has counted once. */
  async expectExactCounts(): Promise<void> {
    await this.stop();
    const { length } = this.counts;
    const sorted = this.counts.toSorted((a, b) => Number(a) - Number(b));
    assert.deepEqual(
      sorted,
      listOf(length, (i) => i + 1),
    );
    assert.deepEqual(await ask(this.cluster, this.senders[0], ["MGET", A, B]), [`${length}`, `${length}`]);
  }
}

/** Not started. */
export async function newCrowd(options: Partial<SimClusterOptions> = {}): Promise<Crowd> {
  await loadLua();
  const cluster = await startedCluster({ distanceMs: 2, ...options });
  await pass(cluster, 3_000);
  return new Crowd(cluster);
}

export async function shippingCrowd(options: Partial<SimClusterOptions> = {}): Promise<Crowd> {
  const crowd = await newCrowd(options);
  await crowd.start();
  for (const { id } of crowd.senders)
    assert(
      crowd.frames.some(({ from }) => from === id),
      `${id} ships`,
    );
  return crowd;
}
