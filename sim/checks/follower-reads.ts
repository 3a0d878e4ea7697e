/** Notes when a node passes stale reads on to a replica that does not lead, or has just begun to: that one may lack any write. */
import { type GroupId, groupOf, type NodeId, partitionId } from "../../src/core/ids.js";
import { decodeFrame } from "../../src/node/protocol/peer-frames.js";
import type { SimCluster } from "../cluster/cluster.js";
import { isRaftFrame } from "../world/network.js";

export class FollowerReads {
  readonly #cluster: SimCluster;
  readonly #lastMs = new Map<NodeId, number>();
  /** By node and group. */
  readonly #lastAsked = new Map<string, { readonly node: NodeId; readonly atMs: number }>();

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.world.network.observers.push((from, bytes, to) => {
      const frame = isRaftFrame(bytes) ? undefined : decodeFrame(bytes);
      if (frame?.type !== "read" || frame.guarantee !== "stale") return;
      const leads = [from, to].every((node) => this.#leaderKnownTo(node, frame.group) === to);
      const isNew = this.#noteAsked(`${from} ${frame.group}`, to);
      if (!leads || isNew) this.#lastMs.set(from, cluster.world.nowMs);
    });
  }

  hasAskedSince(node: NodeId, sinceMs: number): boolean {
    return (this.#lastMs.get(node) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** True when another node was asked within a request's time. */
  #noteAsked(asker: string, node: NodeId): boolean {
    const { world, requestTimeoutMs } = this.#cluster;
    const last = this.#lastAsked.get(asker);
    this.#lastAsked.set(asker, { node, atMs: world.nowMs });
    return last !== undefined && last.node !== node && world.nowMs - last.atMs < requestTimeoutMs;
  }

  #leaderKnownTo(node: NodeId, group: GroupId): NodeId | undefined {
    const partitions = this.#cluster.nodeNamed(node).node?.status().partitions;
    return partitions?.find((it) => groupOf(it.keyspace, partitionId(it.partition)) === group)?.leader;
  }
}
