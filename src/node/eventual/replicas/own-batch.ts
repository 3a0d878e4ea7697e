/** Commands that are answered once a batch of a replica's own writes is on disk. */
import type { Reply } from "../../../commands/reply.js";
import type { MinikeyError } from "../../../core/errors.js";
import { BatchReplies } from "../../partition/retain-reply.js";
import type { WriteDone } from "../parts.js";
import type { StagedBatch } from "./view.js";

export class OwnBatch {
  readonly dones: WriteDone[] = [];
  readonly replies: Reply[] = [];
  /** The write that covers the command; 0 when it wrote nothing. */
  readonly numbers: number[] = [];
  staged: StagedBatch | undefined;
  readonly #kept = new BatchReplies();

  /** The reply may lie in the engine's memory, which changes. */
  add(done: WriteDone, reply: Reply, number: number): void {
    this.dones.push(done);
    this.replies.push(this.#kept.retain(reply));
    this.numbers.push(number);
  }

  answer(): void {
    const { dones, replies, numbers } = this;
    for (let i = 0; i < dones.length; i += 1) dones[i](replies[i], numbers[i]);
  }

  refuse(error: MinikeyError): void {
    for (const done of this.dones) done(error, 0);
  }
}
