/**
 * Overlaps: connections pipeline `MGET`s and `GET`s of the same few keys, while others count these up from nothing, and delete them
 * at last. Taken in the order in which they were sent, the reads of a pipeline show each key's life forwards.
 */
import { listOf } from "../../src/core/lists.js";
import { type Answer, isKnown, newContext, SimClient } from "../cluster/client.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const KEYS = 5;
const READERS = 3;
const READS_MAX = 24;
/** A key is counted up to so much at most. */
const COUNT_MAX = 4;

export class Overlaps implements SimWorkload {
  readonly name = "overlaps";
  readonly property = "order of a connection";
  /** Those that are written now, and the next of each. */
  readonly #keys = listOf(KEYS, (i) => ({ now: `o${i}.0`, next: `o${i}.1` }));
  /** Whose `DEL` has been sent. */
  readonly #deleted = new Set<string>();
  #made = 1;

  start(load: SimLoad): void {
    for (let i = 0; i < KEYS; i += 1) this.#write(load, i);
    for (let i = 0; i < READERS; i += 1) repeat(load, (next) => this.#read(load, next));
  }

  /** No key is written again after a write whose outcome is unknown: that may yet come. */
  #write(load: SimLoad, i: number): void {
    const client = new SimClient(load.cluster);
    const onAnswer = (answer: Answer, isLast: boolean): void => {
      this.#made += 1;
      if (isLast || !isKnown(answer))
        this.#keys[i] = { now: this.#keys[i].next, next: `o${i}.${this.#made}` };
      if (!load.isOver())
        load.world.schedule(load.world.random.below(load.pauseMs), () => step(isLast ? 0 : answer));
    };
    const step = (count: Answer): void => {
      const key = this.#keys[i].now;
      const isLast = count === COUNT_MAX;
      if (isLast) this.#deleted.add(key);
      client.send([isLast ? "DEL" : "INCR", key], (answer) => onAnswer(answer, isLast));
    };
    step(0);
  }

  #read(load: SimLoad, next: () => void): void {
    const { world, nodes, submissions } = load.cluster;
    const { random } = world;
    const [sim, context] = [random.pick(nodes), newContext()];
    const pickKey = () => random.pick(this.#keys)[random.chance(0.8) ? "now" : "next"];
    const reads = listOf(2 + random.below(READS_MAX), () =>
      random.chance(0.3) ? ["GET", pickKey()] : ["MGET", ...listOf(1 + random.below(4), pickKey)],
    );
    const answers: Answer[] = [];
    let open = reads.length;
    if (sim.node !== undefined) {
      reads.forEach((words, i) => {
        submissions.submit(sim, words, context, (answer) => {
          answers[i] = answer;
          open -= 1;
          if (open === 0) this.#judge(load, reads, answers);
        });
      });
    }
    world.schedule(READS_MAX, next);
  }

  #judge(load: SimLoad, reads: readonly string[][], answers: readonly Answer[]): void {
    /** By key, what was shown of it: 0 for nothing. */
    const lives = new Map<string, number[]>();
    reads.forEach(([, ...keys], i) => {
      if (!isKnown(answers[i])) return;
      const values = [answers[i]].flat();
      keys.forEach((key, at) => lives.set(key, [...(lives.get(key) ?? []), Number(values[at])]));
    });
    for (const [key, life] of lives) {
      const end = this.#deleted.has(key) ? life.findLastIndex((count) => count > 0) + 1 : life.length;
      const isForwards = life.slice(1, end).every((count, i) => count >= life[i]);
      load.expect(isForwards, `reads of one connection show ${key} as ${life.join()}`);
    }
  }

  check(): Promise<void> {
    return Promise.resolve();
  }
}
