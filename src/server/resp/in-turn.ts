/**
 * What a command does when all that came before it on its connection are answered: its earlier writes have taken effect then.
 * Later ones go on meanwhile, unlike behind a command that takes time.
 */
import type { Reply } from "../../commands/reply.js";

export class InTurn {
  /** Undefined: there is no reply. */
  readonly run: () => Reply | undefined;
  /** What of it is done in its turn also when the connection is gone by then. */
  readonly owed: (() => void) | undefined;
  #isReady: boolean;
  #onReady: (() => void) | undefined;

  /** `ready`: what it waits for beside its turn; never rejects. */
  constructor(run: () => Reply | undefined, ready?: Promise<void>, owed?: () => void) {
    this.run = run;
    this.owed = owed;
    this.#isReady = ready === undefined;
    const begin = (): void => {
      this.#isReady = true;
      this.#onReady?.();
    };
    ready?.then(begin, begin);
  }

  /** A task without a reply. */
  static silent(task: () => void, owed?: () => void): InTurn {
    const run = (): undefined => {
      task();
    };
    return new InTurn(run, undefined, owed);
  }

  /** The same, which is done also when the connection is gone by then. */
  static owed(task: () => void): InTurn {
    return InTurn.silent(task, task);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  whenReady(run: () => void): void {
    if (this.#isReady) run();
    else this.#onReady = run;
  }
}
