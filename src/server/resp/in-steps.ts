/** A local command that may have much to do. It goes on in later turns, and holds up the commands behind it; `EXEC` does it at once. */
import type { Reply } from "../../commands/reply.js";
import type { StepQueue } from "../../core/step-queue.js";
import type { Work } from "../../core/work.js";

export class InSteps {
  readonly work: Work<Reply>;

  constructor(work: Work<Reply>) {
    this.work = work;
  }

  /** Takes the first step now: most need no other. */
  begin(steps: StepQueue): Reply | Promise<Reply> {
    const first = this.work.next();
    return first.done === true ? first.value : steps.run(this.work);
  }
}
