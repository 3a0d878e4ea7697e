/**
 * What a command does when all that came before it on its connection are answered: its earlier writes have taken effect then.
 * Later ones go on meanwhile, unlike behind a command that takes time.
 */
import type { Reply } from "../../../commands/reply.js";

/** Whether others are to go first. Then `goOn` is called later. */
type MustWait = (goOn: () => void) => boolean;

export class InTurn {
  /** Undefined: there is no reply. */
  readonly run: () => Reply | undefined;
  /** What of it is done in its turn also when the connection is gone by then. */
  readonly owed: (() => void) | undefined;
  #isReady: boolean;
  #onReady: (() => void) | undefined;
  readonly #mustWait: MustWait | undefined;

  /** `ready`: what it waits for beside its turn; never rejects. */
  constructor(run: () => Reply | undefined, ready?: Promise<void>, owed?: () => void, mustWait?: MustWait) {
    this.run = run;
    this.owed = owed;
    this.#mustWait = mustWait;
    this.#isReady = ready === undefined;
    ready?.then(this.#begin, this.#begin);
  }

  readonly #begin = (): void => {
    this.#isReady = true;
    this.#onReady?.();
  };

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

  /** Its turn has come: whether it may run now. */
  takeTurn(): boolean {
    this.#isReady &&= this.#mustWait?.(this.#begin) !== true;
    return this.#isReady;
  }

  /** `run` is called when it has waited, and `takeTurn` is to be asked again. */
  whenReady(run: () => void): void {
    this.#onReady = run;
  }
}
