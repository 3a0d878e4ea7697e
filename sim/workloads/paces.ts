/** An operator who changes the pace of moves and splits while they are under way. */
import assert from "node:assert/strict";
import { MinikeyError } from "../../src/core/errors.js";
import { REBALANCE_PACES, type RebalancePace } from "../../src/node/protocol/database.js";
import type { SimLoad, SimWorkload } from "./workload.js";

const BETWEEN_MS_MAX = 1_000;
const TRIES_MAX = 10;

export class Paces implements SimWorkload {
  readonly name = "paces";
  readonly property = "all nodes come to go by the pace that was set last";
  /** Refusals are expected where no majority can be reached. */
  readonly #unexpected: unknown[] = [];

  start(load: SimLoad): void {
    const { world } = load.cluster;
    world.schedule(world.random.below(BETWEEN_MS_MAX), () => {
      if (load.isOver()) return;
      this.#set(load.cluster, world.random.pick(REBALANCE_PACES));
      this.start(load);
    });
  }

  #set({ world, nodes }: SimLoad["cluster"], pace: RebalancePace): void {
    const { node, process } = world.random.pick(nodes);
    process?.deliver(() => {
      node?.members.setRebalancePace(pace).catch((error: unknown) => {
        if (!(error instanceof MinikeyError)) this.#unexpected.push(error);
      });
    });
  }

  async check({ cluster }: SimLoad): Promise<void> {
    const paces = () => cluster.nodes.flatMap(({ node }) => node?.members.rebalancePace ?? []);
    for (const pace of ["fast", "gentle", "fast"] as const) {
      const isEverywhere = () => paces().every((each) => each === pace);
      // Again and again, as an earlier change may still be on its way.
      for (let tries = 0; !isEverywhere(); tries += 1) {
        assert(tries < TRIES_MAX, `${pace} was set, and nodes go by ${paces().join(", ")}`);
        this.#set(cluster, pace);
        await cluster.world.run(BETWEEN_MS_MAX, isEverywhere);
      }
    }
    assert.deepEqual(this.#unexpected, []);
  }
}
