/**
 * The end of a node that its cluster no longer has. Its peers may still carry out what it has passed on, and answer no more.
 * So it takes no further commands, and ends only when those under way are answered, with `TIMEOUT` if need be. A client whose
 * connection just broke would send them again to another node, as ioredis does, and they would be carried out twice.
 */
import { MinikeyError } from "../core/errors.js";
import { within } from "../core/within.js";
import type { Clock } from "../ports/clock.js";

/** A request's time, and then some for its client to read the answer. */
const LAST_ANSWERS_MS = 5_000;

interface Listener {
  /** Takes no more connections and commands, answers those taken, and closes. */
  stop(): Promise<void>;
}

export class LastAnswers {
  readonly #clock: Pick<Clock, "after">;
  readonly #onFatal: (error: unknown) => void;
  readonly #listeners: Listener[] = [];
  #isStarted = false;
  #stopped: Promise<unknown> | undefined;

  constructor(clock: Pick<Clock, "after">, onFatal: (error: unknown) => void) {
    this.#clock = clock;
    this.#onFatal = onFatal;
  }

  /** Returns the listener's `stop`, which may be called beside this one's. */
  watch(listener: Listener): () => Promise<void> {
    let stopped: Promise<void> | undefined;
    const stop = () => (stopped ??= listener.stop());
    this.#listeners.push({ stop });
    return stop;
  }

  /** Until now nothing was passed on, and a node that is refused ends at once: before it changes its directory. */
  onStarted(): void {
    this.#isStarted = true;
  }

  /** The node has read of its removal. */
  readonly onRemoval = (): void => {
    if (this.#isStarted) this.#stop().catch(this.#onFatal);
  };

  /** Any other failure ends the node at once: after that of a disk, nothing may be answered. */
  readonly onFatal = (failure: unknown): void => {
    const isOutside = failure instanceof MinikeyError && failure.code === "WRONG_CLUSTER";
    if (isOutside && this.#isStarted) this.#endAfterAnswers(failure).catch(this.#onFatal);
    else this.#onFatal(failure);
  };

  async #endAfterAnswers(error: unknown): Promise<void> {
    await this.#stop();
    this.#onFatal(error);
  }

  #stop(): Promise<unknown> {
    this.#stopped ??= within(
      this.#clock,
      LAST_ANSWERS_MS,
      Promise.allSettled(this.#listeners.map(async (listener) => await listener.stop())),
    );
    return this.#stopped;
  }
}
