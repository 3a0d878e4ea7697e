/**
 * The replies to the numbered writes (`ONCE`) of one round. Each is committed with the writes of its key, and is remembered by
 * that key's partition as if the command had been carried out there (docs/adr/0057).
 *
 * A repeat is known by the replica on this node. Where that lags, the partition votes against the round.
 */
import type { Reply } from "../../../commands/reply.js";
import type { Key } from "../../../core/bytes.js";
import { earlierReply, type NumberedWrite } from "../../partition/numbered-write.js";
import type { StagedReply } from "../../partition/staged-writes.js";
import type { TransactionSource } from "./transaction-source.js";

const NONE: readonly StagedReply[] = [];

export class StagedReplies {
  readonly #source: TransactionSource;
  readonly #byKey = new Map<Key, StagedReply[]>();

  constructor(source: TransactionSource) {
    this.#source = source;
  }

  /** Undefined when the write is new, as far as is known here. */
  earlierReply(write: NumberedWrite): Reply | undefined {
    const { key, session, sequence } = write;
    // A client that has lost its connection sends it again, perhaps into the same round.
    const staged = this.of(key).find((one) => one.sequence === sequence && one.session === session);
    if (staged !== undefined) return staged.reply;
    const machine = this.#source.machineWith(key);
    return machine && earlierReply(machine.sessions, write, Math.max(machine.timeMs, this.#source.nowMs));
  }

  add({ key, session, sequence }: NumberedWrite, reply: Reply): void {
    const staged: StagedReply = { action: "remember", key, session, sequence, reply };
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, [staged]);
    else ofKey.push(staged);
  }

  of(key: Key): readonly StagedReply[] {
    return this.#byKey.size === 0 ? NONE : (this.#byKey.get(key) ?? NONE);
  }
}
