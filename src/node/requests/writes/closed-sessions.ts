/**
 * A session whose batch was cut short has no next batch to say that its replies have arrived, and all replicas would keep them.
 * Where they may be large, an empty batch says it, once a leader can be reached. It is not sent again (docs/adr/0049).
 */
import type { GroupId } from "../../../core/ids.js";
import { budgetBatch, readBatchHeader } from "../../partition/batch.js";
import { type Batch, emptyBatch } from "./write-batch.js";
import type { WriterHost } from "./writer-host.js";

type Host = Pick<WriterHost<never>, "batchBudgetBytes" | "sendBatch">;

export class ClosedSessions {
  readonly #group: GroupId;
  readonly #host: Host;
  /** Of the sessions that are yet to be acknowledged. */
  readonly #lastSequences = new Map<number, number>();

  constructor(group: GroupId, host: Host) {
    this.#group = group;
    this.#host = host;
  }

  /** With the batch that was cut short. */
  add({ session, sequence, data }: Batch): void {
    const areBudgetsKnown = (this.#host.batchBudgetBytes ?? readBatchHeader(data).budgetBytes) !== undefined;
    if (areBudgetsKnown) this.#lastSequences.set(session, sequence);
  }

  /** All but those of which a batch is `unanswered`. */
  acknowledge(unanswered: readonly Batch[]): void {
    for (const [session, acked] of this.#lastSequences) {
      if (unanswered.some((batch) => batch.session === session)) continue;
      if (!this.#trySend(session, acked)) return;
      this.#lastSequences.delete(session);
    }
  }

  /** False when it is to be tried again. Replicas heed only a batch with a budget. */
  #trySend(session: number, acked: number): boolean {
    const { batchBudgetBytes } = this.#host;
    if (batchBudgetBytes === undefined) return false;
    const empty = emptyBatch({ level: "majority", session, sequence: acked + 1, acked });
    budgetBatch(empty, batchBudgetBytes);
    return this.#host.sendBatch(this.#group, empty) === "sent";
  }
}
