/** A write that its client has numbered (`ONCE`), so that it may be sent again: what a partition's sessions say of it. */
import type { Reply } from "../../commands/reply.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Sessions } from "./sessions.js";

export interface NumberedWrite {
  /** The one that it names. Its partition remembers the reply. */
  readonly key: Key;
  readonly session: string;
  readonly sequence: number;
  /** Its session has one write under way at a time, so that the replies to earlier ones can go. */
  readonly replacesEarlier?: boolean | undefined;
}

/**
 * The reply that it has had, or why it must not be carried out; undefined when it is new. `timeMs`: the partition's.
 *
 * A replica that lags may take a repeat for new. Nothing that it knows to be a repeat, or forgotten, becomes new again.
 */
export function earlierReply(
  sessions: Sessions,
  { session, sequence }: Omit<NumberedWrite, "key">,
  timeMs: number,
): Reply | undefined {
  const repeat = sessions.repeatOf(session, sequence);
  if (repeat === "forgotten") {
    return new MinikeyError(
      "SESSION_FORGOTTEN",
      `number ${sequence} of session ${session} is too old: its reply is forgotten, and it is not carried out again`,
    );
  }
  if (repeat !== undefined) return repeat.reply;
  const forgotten = sessions.forgottenWith(session);
  if (forgotten !== undefined) {
    return new MinikeyError(
      "SESSION_FORGOTTEN",
      `session ${session} is not known, and sessions opened up to second ${forgotten} were forgotten`,
    );
  }
  if (!sessions.isAhead(session, timeMs)) return undefined;
  return new MinikeyError(
    "BAD_REQUEST",
    `session ${session} says that it is opened in more than a year from now: its first part is a time in seconds`,
  );
}

/** Of such a refusal: the second that a new session must be later than; 0 when it names none. */
export const forgottenSecondIn = ({ message }: MinikeyError): number =>
  Number(/up to second ([0-9]+)/.exec(message)?.[1] ?? 0);

/** Its position among the numbered writes of a transaction's part, and the reply that it has had. */
type Repeat = readonly [position: number, reply: Reply];

/** Undefined when all are new. Else `CONFLICT` and the repeats: the coordinator's replica may not know them for long. */
export function voteOnRepeats(
  sessions: Sessions,
  writes: readonly NumberedWrite[],
  timeMs: number,
): Reply | undefined {
  const repeats: Repeat[] = [];
  for (const [position, write] of writes.entries()) {
    const reply = earlierReply(sessions, write, timeMs);
    if (reply !== undefined) repeats.push([position, reply]);
  }
  return repeats.length === 0 ? undefined : ["CONFLICT", ...repeats];
}

/** None in any other answer. */
export function repeatsInVote(answer: Reply): readonly Repeat[] {
  return Array.isArray(answer) && answer[0] === "CONFLICT" ? (answer.slice(1) as Repeat[]) : [];
}

/**
 * Of one that a transaction has carried out. Its session may have been forgotten since the vote, and then stays so: begun anew,
 * it would take all its earlier numbers for new. `reply`: with memory of its own.
 */
export function rememberCommitted(
  sessions: Sessions,
  { session, sequence, replacesEarlier }: Omit<NumberedWrite, "key">,
  reply: Reply,
): void {
  if ((sessions.repeatOf(session, sequence) ?? sessions.forgottenWith(session)) !== undefined) return;
  if (replacesEarlier === true) sessions.forgetRepliesBefore(session, sequence);
  sessions.remember(session, sequence, reply);
  sessions.boundLists(reply);
}
