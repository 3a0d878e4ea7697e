/**
 * Lets something wait until all requests before it are answered, while later ones go on. Requests are counted by stretches
 * between two that wait, so that each costs two additions.
 */
export interface Stretch {
  open: number;
  /** What waits for this stretch and those before it, and the stretch behind that. */
  run: (() => void) | undefined;
  next: Stretch | undefined;
}

const newStretch = (): Stretch => ({ open: 0, run: undefined, next: undefined });

export class EarlierRequests {
  #first = newStretch();
  #last = this.#first;

  /** None is under way. */
  get isEmpty(): boolean {
    return this.#first === this.#last && this.#first.open === 0;
  }

  /** A request is under way. `end` takes what is returned. */
  begin(): Stretch {
    this.#last.open += 1;
    return this.#last;
  }

  end(stretch: Stretch): void {
    stretch.open -= 1;
    this.#runReady();
  }

  /** Calls `run` when all that are under way have ended, at once when there are none. */
  whenEnded(run: () => void): void {
    const next = newStretch();
    this.#last.run = run;
    this.#last.next = next;
    this.#last = next;
    this.#runReady();
  }

  #runReady(): void {
    while (this.#first.open === 0 && this.#first.next !== undefined) {
      const { run, next } = this.#first;
      this.#first = next;
      run?.();
    }
  }
}
