/** One run of a transaction whose commands have more work, by their data, than one turn of the event loop may do (docs/adr/0041). */
import type { Reply } from "../../commands/reply.js";
import type { StagedView } from "../../commands/staged-view.js";
import type { Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";

export class HeavyRun {
  readonly view: StagedView;
  readonly #work: Work<Reply>;

  /** `steps`: on that view, and not begun. */
  constructor(view: StagedView, steps: Work<Reply>) {
    this.view = view;
    this.#work = view.running(steps);
  }

  /** Takes steps for so long at a time, one at least. Rejects with `NotAtHand`, and as `nextTurn` does. */
  async finish(
    clock: Pick<Clock, "monotonicMs">,
    turnMs: number,
    nextTurn: () => Promise<void>,
  ): Promise<Reply> {
    for (let endMs = clock.monotonicMs() + turnMs; ; ) {
      const step = this.#work.next();
      if (step.done === true) return step.value;
      if (clock.monotonicMs() < endMs) continue;
      await nextTurn();
      endMs = clock.monotonicMs() + turnMs;
    }
  }
}
