/**
 * Handoffs: a client writes new keys with an `MSET` over partitions. As soon as that is answered, while its locks are still there,
 * another connection reads one of them between two writes to the same partition. It finds what was handed to it: nothing older, and
 * not what it writes next.
 */
import { isKnown, newContext, SimClient } from "../cluster/client.js";
import { spreadKeys } from "./spread-keys.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const UNDER_WAY_MAX = 4;

export class Handoffs implements SimWorkload {
  readonly name = "handoffs";
  readonly property = "order of a connection";
  #count = 0;

  start(load: SimLoad): void {
    if (load.cluster.partitionsNow === 1) return;
    for (let i = 0; i < UNDER_WAY_MAX; i += 1) {
      const giver = new SimClient(load.cluster);
      repeat(load, (next) => {
        this.#count += 1;
        const keys = spreadKeys(`h${this.#count}.`, 2);
        giver.send(["MSET", ...keys.flatMap((key) => [key, "given"])], (answer) => {
          if (isKnown(answer)) take(load, load.cluster.world.random.pick(keys));
          next();
        });
      });
    }
  }

  check(): Promise<void> {
    return Promise.resolve();
  }
}

function take(load: SimLoad, key: string): void {
  const { world, nodes, submissions } = load.cluster;
  const [sim, context] = [world.random.pick(nodes), newContext()];
  if (sim.node === undefined) return;
  submissions.submit(sim, ["SET", `{${key}}taker`, "1"], context, () => undefined);
  submissions.submit(sim, ["GET", key], context, (answer) => {
    load.expect(
      !isKnown(answer) || answer === "given",
      `GET ${key} shows ${String(answer)}, and not what was given`,
    );
  });
  submissions.submit(sim, ["SET", key, "taken"], context, () => undefined);
}
