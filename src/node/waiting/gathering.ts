/** How long a new leader hears from the nodes who has been waiting, before it calls the first. */
import { inOneStep } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";
import type { Backlog } from "./backlog.js";

export const GATHERING_MS = 100;
/** So many in that time are part of a crowd, which takes longer to tell of. */
const CROWD = 128;
/** Nobody is served meanwhile, so it ends after so many times `GATHERING_MS` whatever comes. */
const ROUNDS_MAX = 30;

export class Gathering {
  readonly #clock: Pick<Clock, "after">;
  readonly #backlog: Pick<Backlog, "add">;
  /** Of all partitions: a node tells of one after the other. */
  #retold = 0;

  constructor(clock: Pick<Clock, "after">, backlog: Pick<Backlog, "add">) {
    this.#clock = clock;
    this.#backlog = backlog;
  }

  /** A node has told of a wait that had begun before. */
  noteRetold(): void {
    this.#retold += 1;
  }

  begin(onEnd: () => void, roundsLeft = ROUNDS_MAX): void {
    const before = this.#retold;
    const endRound = (): void => {
      if (this.#retold - before >= CROWD && roundsLeft > 1) this.begin(onEnd, roundsLeft - 1);
      else onEnd();
    };
    // Behind all that has arrived by then.
    this.#clock.after(GATHERING_MS, () => this.#backlog.add(inOneStep(endRound)));
  }
}
