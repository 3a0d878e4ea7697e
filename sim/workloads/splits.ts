/** Keyspaces that get more partitions, while everything else goes on: who was promised that gets it. */
import assert from "node:assert/strict";
import { isPublic } from "../../src/node/cluster/map/split-map.js";
import type { MinikeyNode } from "../../src/node/node.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { SimLoad, SimWorkload } from "./workload.js";

/** Each split copies everything. */
const PARTITIONS_MAX = 12;
const SPLIT_LIMIT_MS = 60_000;

export class Splits implements SimWorkload {
  readonly name: "splits" | "eventual-splits";
  readonly property = "keyspaces are split";
  /** By keyspace, the most partitions that somebody was promised. */
  readonly #promised = new Map<string, number>();
  /** Those that have ended; what was asked for before may have been called off by them. */
  #cancels = 0;
  /** Those that may still come to pass, also when their node has died. */
  #openCancels = 0;
  /** Requests for a split that are not answered. */
  readonly #open = new Set<{ readonly node: MinikeyNode }>();
  readonly #consistency: "strong" | "eventual";

  constructor(consistency: "strong" | "eventual") {
    this.#consistency = consistency;
    this.name = consistency === "strong" ? "splits" : "eventual-splits";
  }

  start(load: SimLoad): void {
    const { world } = load.cluster;
    const again = () => world.schedule(world.random.below(3_000), split);
    const split = () => {
      if (load.isOver()) return;
      this.#split(load);
      again();
    };
    again();
  }

  #split({ cluster }: SimLoad): void {
    const { random } = cluster.world;
    const { node, process } = random.pick(cluster.nodes);
    const keyspaces = (node?.clusterMap.keyspaces ?? []).filter(
      (keyspace) => isPublic(keyspace) && keyspace.consistency === this.#consistency,
    );
    if (node === undefined || process === undefined || keyspaces.length === 0) return;
    // The first is the one that most clients use.
    const { name, partitions: now } = random.chance(0.7) ? keyspaces[0] : random.pick(keyspaces);
    const partitions =
      this.#consistency === "strong" ? now + 1 + random.below(now + 2) : now * (2 + random.below(2));
    if (partitions > PARTITIONS_MAX) {
      this.#openCancels += 1;
      process.deliver(() => this.#cancel(node, name));
      return;
    }
    const cancels = this.#cancels;
    const request = { node };
    this.#open.add(request);
    process.deliver(() => {
      // It is refused while the last one is under way, and where no majority can be reached.
      node.splitKeyspace(name, partitions).then(
        () => {
          this.#open.delete(request);
          if (this.#openCancels > 0 || this.#cancels !== cancels) return;
          this.#promised.set(name, Math.max(partitions, this.#promised.get(name) ?? 0));
        },
        () => this.#open.delete(request),
      );
    });
  }

  /** Once it is called off, or may have been, nothing is promised. */
  #cancel(node: Pick<MinikeyNode, "cancelSplit">, name: string): void {
    const onOver = () => {
      this.#promised.delete(name);
      this.#openCancels -= 1;
      this.#cancels += 1;
    };
    node.cancelSplit(name).then(onOver, onOver);
  }

  /** A node that has ended will not answer. */
  isChanging({ nodes }: SimCluster): boolean {
    return [...this.#open].some(({ node }) => nodes.some((sim) => sim.node === node));
  }

  async check({ cluster }: SimLoad): Promise<void> {
    const missing = () =>
      (cluster.newestMap?.keyspaces ?? []).filter(
        ({ name, partitions }) => partitions < (this.#promised.get(name) ?? 0),
      );
    const isOver = await cluster.world.run(SPLIT_LIMIT_MS, () => missing().length === 0 && cluster.isInPlace);
    const texts = missing().map((one) => `${one.name}: ${one.partitions} of ${this.#promised.get(one.name)}`);
    assert(isOver, `not split in time: ${texts.join(", ")}`);
  }
}
