/** Keyspaces that get more replicas or fewer, while everything else goes on: in the end each partition has just so many. */
import assert from "node:assert/strict";
import { isPublic } from "../../src/node/cluster/map/split-map.js";
import type { SimLoad, SimWorkload } from "./workload.js";

const REPLICAS_MAX = 5;
const BETWEEN_MS_MAX = 2_500;
const IN_PLACE_LIMIT_MS = 60_000;

export class ReplicaCounts implements SimWorkload {
  readonly name = "replica-counts";
  readonly property = "a keyspace has as many replicas as it is to have";
  /** With fewer, a lost disk may take data with it. */
  readonly #replicasMin: number;

  constructor(replicasMin: number) {
    this.#replicasMin = replicasMin;
  }

  start(load: SimLoad): void {
    const { world } = load.cluster;
    const again = () => world.schedule(world.random.below(BETWEEN_MS_MAX), alter);
    const alter = () => {
      if (load.isOver()) return;
      this.#alter(load);
      again();
    };
    again();
  }

  #alter({ cluster }: SimLoad): void {
    const { random } = cluster.world;
    const { node, process } = random.pick(cluster.nodes);
    // The one that most clients use.
    const keyspace = node?.clusterMap.keyspaces.find(isPublic);
    if (node === undefined || process === undefined || keyspace === undefined) return;
    const replicas = this.#replicasMin + random.below(REPLICAS_MAX + 1 - this.#replicasMin);
    process.deliver(() => {
      // It is refused where no majority can be reached.
      node.alterKeyspace(keyspace.name, { replicas }).catch(() => undefined);
    });
  }

  async check({ cluster }: SimLoad): Promise<void> {
    const wrong = () =>
      (cluster.newestMap?.keyspaces ?? []).flatMap(({ name, placement, replicas }) =>
        placement
          .filter((nodes) => nodes.length !== Math.min(replicas, cluster.nodes.length))
          .map((nodes) => `${name} is to have ${replicas}, and a partition is on ${nodes.join(", ")}`),
      );
    // The last change may have been made when the cluster was whole again.
    const isOver = await cluster.world.run(
      IN_PLACE_LIMIT_MS,
      () => cluster.isInPlace && wrong().length === 0,
    );
    assert(isOver, `not in place in time: ${wrong().join("; ")}`);
  }
}
