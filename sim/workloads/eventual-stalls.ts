/**
 * A key is set at one node just after it was deleted at another, while the first one's disk stalls. Where its clock is behind,
 * the deletion wins; and all know of that long before the write is on the disk. The observers of the replicas see whether the
 * value comes back (`checks/eventual-safety.ts`).
 */
import { SimClient } from "../cluster/client.js";
import type { SimLoad, SimWorkload } from "./workload.js";

const KEY = "stalled";
/** Of each of the disk's operations, at most. */
const STALL_MS = 1_000;
/** Between the steps: long enough for a write to reach the others. */
const SPREAD_MS = 200;
/** For the deletion to be on its way to the stalled disk. */
const ARRIVAL_MS = 30;

export class EventualStalls implements SimWorkload {
  readonly name = "eventual-stalls";
  readonly property = "no resurrection";
  #written = 0;

  start(load: SimLoad): void {
    const { world, cluster, eventual } = load;
    if (load.isOver()) return;
    const nodes = cluster.world.random.shuffled(cluster.nodes);
    const [late, other] = nodes.map((node) => new SimClient(cluster, { keyspace: eventual.id }, 0, node));
    const after = (delayMs: number, run: () => void) => () => world.schedule(delayMs, run);
    const setLate = () =>
      late.send(
        this.#set(),
        after(SPREAD_MS, () => this.start(load)),
      );
    const stallAndDelete = (): void => {
      if (load.isOver()) return;
      const { durable } = nodes[0];
      durable.slowMs = STALL_MS;
      durable.slowUntilMs = world.nowMs + STALL_MS + SPREAD_MS;
      other.send(["DEL", KEY], after(ARRIVAL_MS, setLate));
    };
    other.send(this.#set(), after(SPREAD_MS, stallAndDelete));
  }

  #set(): readonly string[] {
    this.#written += 1;
    return ["SET", KEY, `s${this.#written}`];
  }

  async check(): Promise<void> {
    await Promise.resolve();
  }
}
