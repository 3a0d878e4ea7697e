/** What becomes of a command that a node has answered with an error: its caller is told, or it is sent again in a moment. */
import { type ErrorCode, MinikeyError } from "../core/errors.js";
import { forgottenSecondIn } from "../node/partition/numbered-write.js";
import type { Outgoing } from "./outgoing.js";
import type { Sessions } from "./session.js";
import type { ClientWorld } from "./world.js";

const RETRY_AFTER_MS = 50;

/** A node may say so without a look at what a session has done before. */
const UNSEEN_REFUSALS: ReadonlySet<ErrorCode> = new Set([
  "NO_AUTH",
  "NO_PERMISSION",
  "KEYSPACE_NOT_FOUND",
  "VALUE_TOO_LARGE",
  "UNKNOWN_COMMAND",
  "UNSUPPORTED",
]);

export interface RetriesHost {
  readonly clock: ClientWorld["clock"];
  readonly sessions: Sessions;
  /** Also what a node has refused to read as it has too much to do. */
  readonly retriesOverloaded: boolean;
  sendAgain(commands: readonly Outgoing[]): void;
}

export class Retries {
  readonly #host: RetriesHost;
  /** They share one timer. */
  readonly #pausing: Outgoing[] = [];

  constructor(host: RetriesHost) {
    this.#host = host;
  }

  /** Some command is sent again in a moment. */
  get isAnyDue(): boolean {
    return this.#pausing.length > 0;
  }

  onError(outgoing: Outgoing, reply: MinikeyError): void {
    if (reply.code === "SESSION_FORGOTTEN" && outgoing.sequence !== 0) {
      this.#onForgotten(outgoing, reply);
      return;
    }
    outgoing.isUncertain ||= reply.outcome === "unknown";
    if (outgoing.mayRetry && this.#isUnsettled(outgoing, reply)) this.#sendLater(outgoing, reply);
    else outgoing.answer(outgoing.isUncertain ? afterLostAttempt(outgoing, reply) : reply);
  }

  /** Asking again may bring a better answer: what was refused now may have been carried out before. */
  #isUnsettled(outgoing: Outgoing, reply: MinikeyError): boolean {
    if (reply.code === "OVERLOADED" && this.#host.retriesOverloaded) return true;
    if (reply.code === "OUTCOME_UNKNOWN" || reply.code === "CONNECTION_LOST") return true;
    const isRefusedUnseen = reply.retryable || reply.code === "OUT_OF_MEMORY";
    return outgoing.sequence !== 0 && outgoing.isUncertain && isRefusedUnseen;
  }

  #sendLater(outgoing: Outgoing, reply: MinikeyError): void {
    outgoing.lastError = reply;
    const { clock } = this.#host;
    if (outgoing.deadlineMs <= clock.monotonicMs() + RETRY_AFTER_MS) {
      if (reply.outcome === "unknown" || !outgoing.isUncertain) outgoing.answer(reply);
      else outgoing.fail(reply.message);
      return;
    }
    if (this.#pausing.push(outgoing) > 1) return;
    clock.after(RETRY_AFTER_MS, () => this.#host.sendAgain(this.#pausing.splice(0)));
  }

  /** It goes on in a new session, unless an attempt in the old one may have been carried out. */
  #onForgotten(outgoing: Outgoing, reply: MinikeyError): void {
    this.#host.sessions.retire(outgoing.sessionId, forgottenSecondIn(reply));
    if (outgoing.isUncertain) {
      outgoing.fail(reply.message);
    } else {
      outgoing.forgetNumber();
      this.#sendLater(outgoing, reply);
    }
  }
}

/** A refusal of the repeat may say nothing of the attempt before it. */
function afterLostAttempt({ request }: Outgoing, reply: MinikeyError): MinikeyError {
  const isOfRepeatOnly = request.kind === "repeatable" || UNSEEN_REFUSALS.has(reply.code);
  if (request.kind === "read" || !isOfRepeatOnly) return reply;
  return new MinikeyError(reply.code, reply.message, { outcome: "unknown", cause: reply });
}
