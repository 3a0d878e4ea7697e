/**
 * Publications: a client writes data, in several partitions, and then marks that say which data is there, all without
 * waiting for an answer. Whoever has read a mark finds the data: an `MSET` comes after everything that its connection
 * has written before it, and before everything that it writes after it, for everyone.
 */
import assert from "node:assert/strict";
import { isKnown, isRefused, newContext, SimClient } from "../cluster/client.js";
import type { SimNode } from "../cluster/cluster.js";
import type { SimProcess } from "../world/world.js";
import { finalValue } from "./final-read.js";
import { spreadKeys } from "./spread-keys.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const DATA_KEYS = 3;
const MARKS = 2;
const READERS = 6;

/** What one connection has written: numbers that grow. */
interface Publisher {
  readonly name: string;
  readonly sim: SimNode;
  readonly process: SimProcess | undefined;
  readonly context: ReturnType<typeof newContext>;
  sent: number;
  open: number;
  /** By data key, the numbers that were written there for certain. */
  readonly written: ReadonlyMap<string, Set<number>>;
  /** Of transactions that nobody knows the end of: they may come to one at any time. */
  readonly uncertain: Set<number>;
}

/** Somebody has read that data up to `marked` is there, and then found `found`. */
interface Finding {
  readonly publisher: Publisher;
  readonly key: string;
  readonly marked: number;
  readonly found: number;
}

const numberIn = (answer: unknown): number => Number(answer ?? 0);

export class Publications implements SimWorkload {
  readonly name = "publications";
  readonly property = "order of a connection";
  #publishers = 0;
  #latest: Publisher | undefined;
  readonly #findings: Finding[] = [];

  start(load: SimLoad): void {
    repeat(load, (next) => this.#publish(load, next));
    for (let i = 0; i < READERS; i += 1) {
      const client = new SimClient(load.cluster, {}, 0.3);
      repeat(load, (next) => this.#read(load, client, next));
    }
  }

  #publish(load: SimLoad, next: () => void): void {
    const { world, nodes } = load.cluster;
    const isUsable =
      this.#latest?.process?.isAlive === true && this.#latest.sim.process === this.#latest.process;
    if (!isUsable || world.random.chance(0.05)) this.#latest = this.#connect(world.random.pick(nodes));
    const publisher = this.#latest;
    if (publisher?.sim.node !== undefined && publisher.open < 100) this.#sendBurst(load, publisher);
    next();
  }

  #connect(sim: SimNode): Publisher {
    this.#publishers += 1;
    const name = `u${this.#publishers}`;
    const written = new Map(spreadKeys(`${name}d`, DATA_KEYS).map((key) => [key, new Set<number>()]));
    const { process } = sim;
    return { name, sim, process, context: newContext(), sent: 0, open: 0, written, uncertain: new Set() };
  }

  #sendBurst(load: SimLoad, publisher: Publisher): void {
    const { random } = load.cluster.world;
    const data = [...publisher.written.keys()];
    for (let left = 1 + random.below(4); left > 0; left -= 1) {
      publisher.sent += 1;
      const number = publisher.sent;
      if (random.chance(0.3)) {
        this.#write(load, publisher, data, number);
        this.#send(
          load,
          publisher,
          ["SET", random.pick(spreadKeys(`${publisher.name}m`, MARKS)), `${number}`],
          () => undefined,
        );
        continue;
      }
      for (const key of data) if (random.chance(0.5)) this.#write(load, publisher, [key], number);
      if (random.chance(0.4)) this.#write(load, publisher, data.slice(random.below(2)), number);
      if (random.chance(0.3)) this.#send(load, publisher, ["GET", random.pick(data)], () => undefined);
      const marks = spreadKeys(`${publisher.name}m`, MARKS).flatMap((key) => [key, `${number}`]);
      this.#send(load, publisher, ["MSET", ...marks], () => undefined);
    }
  }

  #write(load: SimLoad, publisher: Publisher, keys: readonly string[], number: number): void {
    const words = keys.flatMap((key) => [key, `${number}`]);
    this.#send(load, publisher, [keys.length === 1 ? "SET" : "MSET", ...words], (answer) => {
      if (isKnown(answer)) for (const key of keys) publisher.written.get(key)?.add(number);
      else if (!isRefused(answer)) publisher.uncertain.add(number);
    });
  }

  #send(
    load: SimLoad,
    publisher: Publisher,
    words: readonly string[],
    onAnswer: (answer: unknown) => void,
  ): void {
    publisher.open += 1;
    load.cluster.submissions.submit(publisher.sim, words, publisher.context, (answer) => {
      publisher.open -= 1;
      onAnswer(answer);
    });
  }

  #read(load: SimLoad, client: SimClient, next: () => void): void {
    const publisher = this.#latest;
    if (publisher === undefined) {
      next();
      return;
    }
    const mark = load.cluster.world.random.pick(spreadKeys(`${publisher.name}m`, MARKS));
    client.send(["GET", mark], (marked) => {
      let open = publisher.written.size;
      for (const key of publisher.written.keys()) {
        client.send(["GET", key], (found) => {
          if (isKnown(marked) && isKnown(found))
            this.#findings.push({ publisher, key, marked: numberIn(marked), found: numberIn(found) });
          open -= 1;
          if (open === 0) next();
        });
      }
    });
  }

  async check(load: SimLoad): Promise<void> {
    const publisher = this.#latest;
    const client = new SimClient(load.cluster);
    for (const key of publisher?.written.keys() ?? []) {
      const marked = numberIn(await finalValue(load, client, spreadKeys(`${publisher?.name ?? ""}m`, 1)[0]));
      const found = numberIn(await finalValue(load, client, key));
      if (publisher !== undefined) this.#findings.push({ publisher, key, marked, found });
    }
    for (const { publisher, key, marked, found } of this.#findings) {
      if (publisher.uncertain.has(found)) continue;
      const missed = [...(publisher.written.get(key) ?? [])].find((n) => found < n && n <= marked);
      assert(
        missed === undefined,
        `${key} was ${found} after the mark ${marked}, and ${missed} was written before it`,
      );
    }
  }
}
