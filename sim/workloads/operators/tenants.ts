/** Connections that pipeline commands over all partitions of the contested keyspace, whatever operators do to it. */
import type { KeyspaceId } from "../../../src/core/ids.js";
import type { Keyspace } from "../../../src/node/cluster/map/cluster-map.js";
import { type Answer, newContext } from "../../cluster/client.js";
import type { SimNode } from "../../cluster/cluster.js";
import type { SimLoad } from "../workload.js";
import { COUNTER, contestedIn, generationOf, isNodesMistake, isQuiet, MARKS, RESTORED } from "./contested.js";

const CONNECTIONS_A_NODE = 2;
const PIPELINES_A_CONNECTION = 8;
const PAUSE_MS_MAX = 20;
/** Of the pipelines to a quiet generation that is being restored. */
const COUNTING_SHARE = 0.15;

const READ_MARKS = ["MGET", COUNTER, ...MARKS];
const COUNT = ["INCR", COUNTER];
const LOOKS = [READ_MARKS, READ_MARKS, ["DBSIZE"], ["KEYS", "*"], ["SCAN", "0"], ["EXISTS", ...MARKS]];

type Send = (words: readonly string[]) => Promise<Answer>;

export class Tenants {
  readonly #load: SimLoad;
  readonly #isCalm: boolean;
  /** By generation, the highest count that anybody was told. */
  readonly #counts = new Map<KeyspaceId, number>();

  constructor(load: SimLoad, isCalm: boolean) {
    this.#load = load;
    this.#isCalm = isCalm;
  }

  start(): void {
    for (const sim of this.#load.cluster.nodes) {
      for (let i = 0; i < CONNECTIONS_A_NODE; i += 1) {
        this.#stay(sim).catch((error: unknown) => this.#load.expect(false, String(error)));
      }
    }
  }

  async #stay(sim: SimNode): Promise<void> {
    while (!this.#load.isOver()) {
      const keyspace = contestedIn(sim.node?.clusterMap);
      await (keyspace === undefined ? this.#pause() : this.#connect(sim, keyspace));
    }
  }

  /** It keeps the id that it found at first, as a connection does after `SELECT`. */
  async #connect(sim: SimNode, keyspace: Keyspace): Promise<void> {
    const { submissions, world } = this.#load.cluster;
    const { node, process } = sim;
    const context = newContext({ keyspace: keyspace.id });
    const send: Send = (words) =>
      new Promise((resolve) => {
        const forget = process?.whenEnded(() => resolve(undefined));
        submissions.submit(sim, words, context, (answer) => {
          forget?.();
          resolve(answer);
        });
      });
    const generation = generationOf(keyspace);
    const mark = ["MSET", ...MARKS.flatMap((key) => [key, `${generation}`])];
    const commands = isQuiet(keyspace) ? LOOKS : [...LOOKS, mark, mark, COUNT, COUNT];
    for (let i = 0; i < PIPELINES_A_CONNECTION && sim.node === node && !this.#load.isOver(); i += 1) {
      const pipeline = Array.from({ length: 1 + world.random.below(3) }, () => world.random.pick(commands));
      const isRestored = node?.clusterMap.keyspaces.some(({ hidden }) => hidden === "restoring") === true;
      if (isRestored && world.random.chance(COUNTING_SHARE)) pipeline.unshift(COUNT);
      await Promise.all(pipeline.map((words) => this.#ask(send, words, generation)));
      await this.#pause();
    }
  }

  async #ask(send: Send, words: readonly string[], generation: KeyspaceId): Promise<void> {
    const { expect } = this.#load;
    const floor = this.#counts.get(generation) ?? 0;
    const answer = await send(words);
    const text = `${words[0]} in generation ${generation} was answered ${String(answer)}`;
    if (answer instanceof Error) expect(!isNodesMistake(answer), text);
    else if (words === COUNT && typeof answer === "number") {
      expect(answer > floor, `${text}, after ${floor}`);
      this.#counts.set(generation, Math.max(answer, this.#counts.get(generation) ?? 0));
    } else if (words === READ_MARKS && Array.isArray(answer)) {
      const [count, first, ...others] = answer as readonly unknown[];
      const isOwn = first === null || first === `${generation}` || first === RESTORED.mark;
      expect(isOwn && others.every((mark) => mark === first), text);
      // A restore whose node dies or stalls may lose a value to a write (docs/backup.md).
      if (first === RESTORED.mark && this.#isCalm) expect(Number(count) >= RESTORED.count, text);
    }
  }

  #pause(): Promise<void> {
    const { world } = this.#load.cluster;
    return new Promise((resolve) => world.schedule(1 + world.random.below(PAUSE_MS_MAX), resolve));
  }
}
