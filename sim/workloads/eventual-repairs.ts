/**
 * A node without a replica reads a write that only one replica has, and its repair of one of the others is seconds late. No round
 * for dropping tombstones waits for that node. So a value arrives when its deletion is forgotten, or a deletion is here by a repair
 * while another replica lacks it. The observers of the replicas see what comes of it (`checks/eventual-safety.ts`).
 */
import assert from "node:assert/strict";
import { SimClient } from "../cluster/client.js";
import type { SimNode } from "../cluster/cluster.js";
import type { SimLoad, SimWorkload } from "./workload.js";

/** Long enough for a message and a write to a disk. */
const STEP_MS = 100;
/** Several rounds fit into it. */
const LATE_MS = 3_000;

export class EventualRepairs implements SimWorkload {
  readonly name = "eventual-repairs";
  readonly property = "no resurrection";
  #keys = 0;

  start(load: SimLoad): void {
    if (load.isOver()) return;
    this.#keys += 1;
    this.#repairLate(load, `repaired${this.#keys}`);
    load.world.schedule(6 * STEP_MS + LATE_MS, () => this.start(load));
  }

  #repairLate(load: SimLoad, key: string): void {
    const { cluster, eventual } = load;
    const { world } = cluster;
    const holders = eventual.placementOf(eventual.groupOf(key));
    const nodes = world.random.shuffled(cluster.nodes);
    const [writer, early, late] = nodes.filter(({ id }) => holders.includes(id));
    const reader = nodes.find(({ id }) => !holders.includes(id));
    assert(
      reader !== undefined && late !== undefined,
      "eventual-repairs needs three replicas, and a node without one",
    );

    const at = (step: number, run: () => void) =>
      world.schedule(step * STEP_MS, () => load.isOver() || run());
    const stall = (from: SimNode, to: SimNode, timeMs: number) =>
      world.schedule(timeMs, world.network.stall(from.id, to.id));
    const send = (node: SimNode, ...words: string[]) =>
      new SimClient(cluster, { keyspace: eventual.id, readLevel: "all" }, 0, node).send(
        words,
        () => undefined,
      );
    const isDeletion = world.random.chance(0.5);

    send(writer, "SET", key, "first");
    at(2, () => {
      stall(writer, early, 3 * STEP_MS + world.random.below(LATE_MS / 3));
      stall(writer, late, isDeletion ? LATE_MS : 3 * STEP_MS);
      stall(writer, reader, 3 * STEP_MS);
      if (isDeletion) send(writer, "DEL", key);
      else send(writer, "SET", key, "second");
    });
    at(3, () => send(reader, "GET", key));
    // All have been asked, and the writer's answer is still on its way.
    at(4, () => stall(reader, late, LATE_MS));
    if (!isDeletion) at(6, () => send(writer, "DEL", key));
  }

  check(): Promise<void> {
    return Promise.resolve();
  }
}
