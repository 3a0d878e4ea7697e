/**
 * Connections that pipeline reads and writes of their own keys to any node of an eventual keyspace, mostly at `one`. A read may be old,
 * as another replica may answer it. But it never shows a write that was sent after it, nor one that was refused.
 */
import assert from "node:assert/strict";
import { listOf } from "../../src/core/lists.js";
import { isRefused, newContext } from "../cluster/client.js";
import type { SimNode } from "../cluster/cluster.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const CONNECTIONS = 3;
const KEYS = 4;
const UNDER_WAY_MAX = 100;

interface Connection {
  readonly name: string;
  readonly sim: SimNode;
  readonly process: SimNode["process"];
  readonly context: ReturnType<typeof newContext>;
  open: number;
}

export class EventualPipelines implements SimWorkload {
  readonly name = "eventual-pipelines";
  readonly property = "order of a connection";
  /** Each write is of the next number. */
  #written = 0;
  #connections = 0;
  readonly #refused = new Set<number>();
  readonly #shown = new Set<number>();

  start(load: SimLoad): void {
    const { random } = load.cluster.world;
    for (let i = 0; i < CONNECTIONS; i += 1) {
      let connection = this.#connect(load);
      repeat(load, (next) => {
        if (connection.sim.process !== connection.process || random.chance(0.05))
          connection = this.#connect(load);
        if (connection.sim.node !== undefined && connection.open < UNDER_WAY_MAX)
          for (let left = 1 + random.below(8); left > 0; left -= 1) this.#send(load, connection);
        next();
      });
    }
  }

  #connect({ cluster, eventual }: SimLoad): Connection {
    const sim = cluster.world.random.pick(cluster.nodes);
    this.#connections += 1;
    const level = () => (cluster.world.random.chance(0.25) ? "quorum" : "one");
    const context = newContext({ keyspace: eventual.id, readLevel: level(), writeLevel: level() });
    return { name: `c${this.#connections}`, sim, process: sim.process, context, open: 0 };
  }

  #send(load: SimLoad, connection: Connection): void {
    const { world, submissions } = load.cluster;
    const count = world.random.chance(0.3) ? 2 : 1;
    const keys = listOf(count, () => `${connection.name}k${world.random.below(KEYS)}`);
    const isWrite = world.random.chance(0.4);
    if (isWrite) this.#written += 1;
    const last = this.#written;
    const [write, read] = count === 1 ? ["SET", "GET"] : ["MSET", "MGET"];
    const words = isWrite ? [write, ...keys.flatMap((key) => [key, `${last}`])] : [read, ...keys];
    connection.open += 1;
    submissions.submit(connection.sim, words, connection.context, (answer) => {
      connection.open -= 1;
      if (isWrite && isRefused(answer)) this.#refused.add(last);
      if (isWrite) return;
      for (const value of [answer].flat().filter((one) => typeof one === "string")) {
        this.#shown.add(Number(value));
        load.expect(Number(value) <= last, `${keys.join()}: ${value} was sent after the read that shows it`);
      }
    });
  }

  check(): Promise<void> {
    for (const number of this.#refused)
      assert(!this.#shown.has(number), `${number} was refused, and was read`);
    return Promise.resolve();
  }
}
