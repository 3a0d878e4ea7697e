/**
 * The replies to the numbered writes (`ONCE`) of one round. Each is committed with the writes of its key, and is remembered by
 * that key's partition as if the command had been carried out there (docs/adr/0057).
 *
 * A repeat is known by the replica on this node. Where that lags, the partition votes against the round, and says the reply.
 */
import type { Reply } from "../../../commands/reply.js";
import type { Key } from "../../../core/bytes.js";
import { earlierReply, type NumberedWrite, repeatsInVote } from "../../partition/numbered-write.js";
import type { PartWrite, StagedReply } from "../../partition/staged-writes.js";
import type { TransactionSource } from "./transaction-source.js";

/** As its transaction keeps it, from round to round. */
export interface AskedWrite extends NumberedWrite {
  /** That it has had before, as its partition has said. */
  firstReply?: Reply;
}

interface Staged extends StagedReply {
  readonly asked: AskedWrite;
}

const NONE: readonly StagedReply[] = [];

export class StagedReplies {
  readonly #source: TransactionSource;
  readonly #byKey = new Map<Key, Staged[]>();

  constructor(source: TransactionSource) {
    this.#source = source;
  }

  /** Undefined when the write is new, as far as is known here. */
  earlierReply(write: AskedWrite): Reply | undefined {
    const { key, session, sequence, firstReply } = write;
    if (firstReply !== undefined) return firstReply;
    // A client that has lost its connection sends it again, perhaps into the same round.
    const staged = this.of(key).find((one) => one.sequence === sequence && one.session === session);
    if (staged !== undefined) return staged.reply;
    const machine = this.#source.machineWith(key);
    return machine && earlierReply(machine.sessions, write, Math.max(machine.timeMs, this.#source.nowMs));
  }

  add(asked: AskedWrite, reply: Reply): void {
    const { key, session, sequence, replacesEarlier } = asked;
    const staged: Staged = { action: "remember", key, session, sequence, replacesEarlier, reply, asked };
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, [staged]);
    else ofKey.push(staged);
  }

  of(key: Key): readonly StagedReply[] {
    return this.#byKey.size === 0 ? NONE : (this.#byKey.get(key) ?? NONE);
  }
}

/** Of a partition's answer to these writes, when the round is not committed. All replies among them are of `StagedReplies`. */
export function noteRepeats(writes: readonly PartWrite[], answer: Reply): void {
  const repeats = repeatsInVote(answer);
  if (repeats.length === 0) return;
  const staged = writes.filter((write): write is Staged => write.action === "remember");
  for (const [position, reply] of repeats) staged[position].asked.firstReply = reply;
}
