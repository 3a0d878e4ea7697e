/** What the clients of one work queue (queue-scripts.ts) know of it, and what must hold of its jobs. */
import assert from "node:assert/strict";
import { type Answer, isKnown } from "../../cluster/client.js";
import type { LoadWorld } from "../workload.js";
import { Journal } from "./journal.js";
import { DUMP, FILL, NOTHING } from "./queue-scripts.js";

/** One leaf; pages; three levels in every tree. */
const SIZES = [
  { padding: 0, waiting: 5, done: 1 },
  { padding: 20, waiting: 300, done: 100 },
  { padding: 20, waiting: 300, done: 100 },
  { padding: 220, waiting: 400, done: 60 },
] as const;

const PLACES = ["waiting", "active", "done"] as const;
/** What an action adds to how often its job is in each place. */
const MOVES: Readonly<Record<string, readonly number[] | undefined>> = {
  add: [1, 0, 0],
  take: [-1, 1, 0],
  retry: [1, -1, 0],
  finish: [0, -1, 1],
};

/** Jobs that were added, and that were finished. */
export type Counts = readonly [added: number, finished: number];

export class Queue {
  readonly prefix: string;
  readonly #size: (typeof SIZES)[number];
  readonly #journals: Journal[] = [];
  isFilled = false;
  /** Jobs that were taken, with their tokens: any connection may finish them. */
  readonly taken: (readonly [job: string, token: string])[] = [];
  /** What some client has been told: nobody who asks from now on sees less. */
  #seen: Counts = [0, 0];
  #acknowledged: Counts;

  constructor(prefix: string, { random }: LoadWorld) {
    this.prefix = prefix;
    this.#size = random.pick(SIZES);
    this.#acknowledged = [this.#size.waiting + this.#size.done, this.#size.done];
  }

  /** Of `EVAL` or `EVAL_RO`, behind its name. */
  argumentsOf(script: string, keys: readonly string[], own: readonly string[] = []): string[] {
    return [script, `${keys.length}`, ...keys, this.prefix, `${this.#size.padding}`, ...own];
  }

  get fill(): string[] {
    return ["EVAL", ...this.argumentsOf(FILL, [], [`${this.#size.waiting}`, `${this.#size.done}`])];
  }

  get dump(): string[] {
    const keys = this.#journals.map(({ key }) => key);
    return ["EVAL_RO", ...this.argumentsOf(DUMP, keys)];
  }

  newJournal(): Journal {
    const journal = new Journal(this.prefix, `c${this.#journals.length + 1}`);
    this.#journals.push(journal);
    return journal;
  }

  get countsMin(): Counts {
    const [added, finished] = this.#acknowledged;
    return [Math.max(added, this.#seen[0]), Math.max(finished, this.#seen[1])];
  }

  onCounted([added, finished]: Counts): void {
    this.#seen = [Math.max(added, this.#seen[0]), Math.max(finished, this.#seen[1])];
  }

  onWritten(action: string, token: string, result: Answer): void {
    if (!isKnown(result) || result === NOTHING) return;
    const [added, finished] = this.#acknowledged;
    this.#acknowledged = [added + Number(action === "add"), finished + Number(action === "finish")];
    if (action === "take") this.taken.push([String(result), token]);
  }

  /** Each job is where the scripts in the journals have put it. */
  check(dump: Answer): void {
    const [problems, places, events, lines] = dump as [string[], string[][], number, string[][]];
    assert(problems.length === 0, `${this.prefix} at the end: ${problems.join("; ")}`);
    const balances = new Map<string, readonly number[]>();
    const move = (job: string, by: readonly number[]) => {
      const before = balances.get(job) ?? [0, 0, 0];
      const after = before.map((count, place) => count + by[place]);
      balances.set(job, after);
    };
    for (let i = 1; i <= this.#size.waiting; i += 1) move(`w${i}`, [1, 0, 0]);
    for (let i = 1; i <= this.#size.done; i += 1) move(`d${i}`, [0, 0, 1]);
    for (const { action, result } of this.#journals.flatMap((journal, i) => journal.check(lines[i]))) {
      const by = MOVES[action];
      if (by !== undefined && result !== NOTHING) move(result, by);
    }
    for (const [place, jobs] of places.entries()) {
      const away = PLACES.map((_, i) => (i === place ? -1 : 0));
      for (const job of jobs) move(job, away);
    }
    for (const [job, balance] of balances) {
      const place = balance.findIndex((count) => count !== 0);
      const how = balance[place] > 0 ? "missing from" : "one too many among";
      assert(place === -1, `${this.prefix}: ${job} is ${how} the ${PLACES[place]} jobs`);
    }
    const finished = places[2].length - this.#size.done;
    assert(events === finished, `${this.prefix}: ${events} events for ${finished} finished jobs`);
  }
}
