/** Connections that pipeline commands over all partitions of the contested keyspace, whatever operators do to it. */
import type { KeyspaceId } from "../../../src/core/ids.js";
import type { Keyspace } from "../../../src/node/cluster/map/cluster-map.js";
import { type Answer, newContext } from "../../cluster/client.js";
import type { SimNode } from "../../cluster/cluster.js";
import type { SimLoad } from "../workload.js";
import { contestedIn, generationOf, isNodesMistake, isQuiet, MARKS, RESTORED_MARK } from "./contested.js";

const CONNECTIONS_A_NODE = 2;
const PIPELINES_A_CONNECTION = 8;
const PAUSE_MS_MAX = 30;
/** Of the connections to a quiet generation. */
const WRITING_SHARE = 0.03;

const READ_MARKS = ["MGET", ...MARKS];
const COUNT = ["INCR", "count"];
const LOOKS = [READ_MARKS, READ_MARKS, ["DBSIZE"], ["KEYS", "*"], ["SCAN", "0"], ["EXISTS", ...MARKS]];

type Send = (words: readonly string[]) => Promise<Answer>;

export class Tenants {
  readonly #load: SimLoad;
  /** By generation, the highest count that anybody was told. */
  readonly #counts = new Map<KeyspaceId, number>();

  constructor(load: SimLoad) {
    this.#load = load;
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
    const writes = !isQuiet(keyspace) || world.random.chance(WRITING_SHARE);
    const commands = writes ? [...LOOKS, mark, mark, COUNT, COUNT] : LOOKS;
    for (let i = 0; i < PIPELINES_A_CONNECTION && sim.node === node && !this.#load.isOver(); i += 1) {
      const pipeline = Array.from({ length: 1 + world.random.below(3) }, () => world.random.pick(commands));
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
      const [first] = answer as readonly unknown[];
      const isOwn = first === null || first === `${generation}` || first === RESTORED_MARK;
      expect(isOwn && answer.every((mark) => mark === first), text);
    }
  }

  #pause(): Promise<void> {
    const { world } = this.#load.cluster;
    return new Promise((resolve) => world.schedule(1 + world.random.below(PAUSE_MS_MAX), resolve));
  }
}
