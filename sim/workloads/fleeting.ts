/**
 * Keys that are set once and live for a moment, read by connections that do not wait for answers. Such a read has its
 * place behind a write, and may find a key gone that is still stored. What was read as gone never comes back, whatever
 * becomes of the clocks.
 */
import assert from "node:assert/strict";
import { isKnown, newContext } from "../cluster/client.js";
import type { SimNode } from "../cluster/cluster.js";
import { askHealed } from "./final-read.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const LIFE_MS_MAX = 150;
/** Of a connection: its latest keys, which it reads behind each write. */
const WATCHED_MAX = 6;
const OPEN_MAX = 100;
const ASKED_AT_ONCE = 100;

interface Connection {
  readonly sim: SimNode;
  readonly context: ReturnType<typeof newContext>;
  /** Whose `SET` was answered. */
  readonly watched: string[];
  /** Commands under way. */
  open: number;
}

export class Fleeting implements SimWorkload {
  readonly name = "fleeting";
  readonly property = "what has expired stays gone";
  readonly #gone = new Set<string>();
  #keys = 0;

  start(load: SimLoad): void {
    for (const sim of load.cluster.nodes) {
      let connection: Connection | undefined;
      let { process } = sim;
      repeat(load, (next) => {
        if (sim.process !== process) [connection, process] = [undefined, sim.process];
        connection ??= { sim, context: newContext(), watched: [], open: 0 };
        if (sim.node !== undefined && connection.open < OPEN_MAX) this.#sendBurst(load, connection);
        next();
      });
    }
  }

  #sendBurst(load: SimLoad, connection: Connection): void {
    const { world, submissions } = load.cluster;
    const { sim, context, watched } = connection;
    const send = (words: readonly string[], onKnown: (answer: unknown) => void): void => {
      connection.open += 1;
      submissions.submit(sim, words, context, (answer) => {
        connection.open -= 1;
        if (isKnown(answer)) onKnown(answer);
      });
    };
    this.#keys += 1;
    // The tag keeps a connection's reads in the partition of its writes.
    const fresh = `{${sim.id}}f${this.#keys}`;
    send(["SET", fresh, "here", "PX", `${1 + world.random.below(LIFE_MS_MAX)}`], () => {
      if (watched.push(fresh) > WATCHED_MAX) watched.shift();
    });
    for (const key of [...watched]) {
      const wasGone = this.#gone.has(key);
      send(["GET", key], (answer) => {
        if (answer === null) this.#gone.add(key);
        else load.expect(!wasGone, `${key} was read as gone, and is back`);
      });
    }
  }

  async check(load: SimLoad): Promise<void> {
    const gone = [...this.#gone];
    for (let at = 0; at < gone.length; at += ASKED_AT_ONCE) {
      const keys = gone.slice(at, at + ASKED_AT_ONCE);
      const values = await askHealed(load, ["MGET", ...keys]);
      assert(Array.isArray(values), `MGET answers ${String(values)}`);
      const back = keys.filter((_, i) => values[i] !== null);
      assert(back.length === 0, `read as gone, and there at the end: ${back.join(" ")}`);
    }
  }
}
