/** An operator who changes the pace of moves and splits while they are under way. */
import assert from "node:assert/strict";
import { MinikeyError } from "../../src/core/errors.js";
import { REBALANCE_PACES } from "../../src/node/protocol/database.js";
import type { SimLoad, SimWorkload } from "./workload.js";

const BETWEEN_MS_MAX = 1_000;
const AGREED_LIMIT_MS = 10_000;

export class Paces implements SimWorkload {
  readonly name = "paces";
  readonly property = "all nodes come to go by the same pace";
  /** Refusals are expected where no majority can be reached. */
  readonly #unexpected: unknown[] = [];

  start(load: SimLoad): void {
    const { world, nodes } = load.cluster;
    world.schedule(world.random.below(BETWEEN_MS_MAX), () => {
      if (load.isOver()) return;
      const { node, process } = world.random.pick(nodes);
      const pace = world.random.pick(REBALANCE_PACES);
      process?.deliver(() => {
        node?.members.setRebalancePace(pace).catch((error: unknown) => {
          if (!(error instanceof MinikeyError)) this.#unexpected.push(error);
        });
      });
      this.start(load);
    });
  }

  async check({ cluster }: SimLoad): Promise<void> {
    assert.deepEqual(this.#unexpected, []);
    const paces = () => new Set(cluster.nodes.flatMap(({ node }) => node?.members.rebalancePace ?? []));
    assert(await cluster.world.run(AGREED_LIMIT_MS, () => paces().size === 1), "nodes go by different paces");
  }
}
