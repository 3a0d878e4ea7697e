/** A client that waits has each of its keys read at times. Of a thousand, some are asked for in each turn of the event loop. */
import type { Clock } from "../../ports/clock.js";

const READS_A_TURN = 128;

export class PacedReads {
  readonly #clock: Pick<Clock, "after">;
  readonly #isWanted: () => boolean;
  readonly #later: (() => void)[] = [];
  #added = 0;

  /** For the reads of one turn. Those that are left when they are not wanted any more are dropped. */
  constructor(clock: Pick<Clock, "after">, isWanted: () => boolean) {
    this.#clock = clock;
    this.#isWanted = isWanted;
  }

  add(submit: () => void): void {
    this.#added += 1;
    if (this.#added <= READS_A_TURN) submit();
    else if (this.#later.push(submit) === 1) this.#goOnSoon();
  }

  #goOnSoon(): void {
    this.#clock.after(0, () => {
      for (const submit of this.#later.splice(0, READS_A_TURN)) {
        if (!this.#isWanted()) return;
        submit();
      }
      if (this.#later.length > 0) this.#goOnSoon();
    });
  }
}
