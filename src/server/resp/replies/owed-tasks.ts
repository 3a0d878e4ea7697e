/**
 * What a connection still owes when it is gone, as a `PUBLISH` behind writes that are under way. These take effect all the
 * same, so it leaves in its turn, when they are answered: else a cache would never hear that a key has changed.
 */
import { InTurn } from "./in-turn.js";
import type { PendingReply } from "./pending-reply.js";

export class OwedTasks {
  /** The tasks, and the commands before them that have no answer yet; the next one last. */
  readonly #steps: (InTurn | PendingReply)[] = [];

  /** Takes the commands apart: the node may refer to one for long, and is not to keep the replies held behind it. */
  constructor(head: PendingReply | undefined) {
    for (let pending = head; pending !== undefined; ) {
      const { next, task } = pending;
      if (task?.owed !== undefined) this.#steps.push(task);
      else if (task === undefined && pending.isWaiting) this.#steps.push(pending);
      pending.next = undefined;
      pending.task = undefined;
      pending = next;
    }
    this.#steps.length = this.#steps.findLastIndex((step) => step instanceof InTurn) + 1;
    this.#steps.reverse();
  }

  /** The task of a command that is answered only now. It comes last when no other task stood behind that command. */
  addBehind(pending: PendingReply, task: InTurn): void {
    this.#steps.splice(Math.max(0, this.#steps.indexOf(pending)), 0, task);
  }

  /** Does those whose turn has come. To be called with each answer. */
  advance(): void {
    for (let step = this.#steps.at(-1); step !== undefined; step = this.#steps.at(-1)) {
      if (!(step instanceof InTurn)) {
        if (step.isWaiting) return;
        this.#steps.pop();
      } else if (step.takeTurn()) {
        this.#steps.pop();
        step.owed?.();
      } else {
        step.whenReady(() => this.advance());
        return;
      }
    }
  }
}
