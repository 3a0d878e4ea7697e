/** What was taken for clients that have gone meanwhile goes back to where it was, however long that takes. */
import type { Reply } from "../../commands/reply.js";
import { makeArgs } from "../../commands/types.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Database, RequestContext } from "../../node/protocol/database.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";

const RETRY_MS = 100;
/** A partition without a majority for so long may be lost. */
const GIVE_UP_MS = 300_000;

export interface PutBackHost {
  readonly database: Pick<Database, "submit">;
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly logger: Pick<Logger, "error">;
}

export class PutBack {
  readonly #host: PutBackHost;
  #pending = 0;

  constructor(host: PutBackHost) {
    this.#host = host;
  }

  /** Not back yet: a node that stops waits for them. */
  get pending(): number {
    return this.#pending;
  }

  /** `from`: of the client that has gone. */
  add(from: RequestContext, words: readonly (string | Bytes)[]): void {
    const { keyspace, number } = from;
    const levels = { readLevel: "default", writeLevel: "default" } as const;
    const context: RequestContext = { keyspace, number, ...levels, isPuttingBack: true };
    const untilMs = this.#host.clock.monotonicMs() + GIVE_UP_MS;
    this.#pending += 1;
    this.#try(context, words, untilMs);
  }

  #try(context: RequestContext, words: readonly (string | Bytes)[], untilMs: number): void {
    const { database, clock, logger } = this.#host;
    const onReply = (reply: Reply): void => {
      const isError = reply instanceof MinikeyError;
      const mayRetry = isError && reply.retryable && reply.outcome === "not-applied";
      if (mayRetry && reply.code !== "STOPPING" && clock.monotonicMs() < untilMs) {
        clock.after(RETRY_MS, () => this.#try(context, words, untilMs));
        return;
      }
      this.#pending -= 1;
      if (!isError) return;
      logger.error("what was taken for a client that had gone may be lost: it could not be put back", {
        key: words[1].toString(),
        error: reply.message,
      });
    };
    // Only the real reply says whether to try again.
    database.submit(makeArgs(words), context, { onReply, onOverdue: () => undefined });
  }
}
