/**
 * How a client leaves a node that is about to stop (docs/adr/0027). It goes on until nothing of it is under way: then either it
 * leaves, having been told, or the connection ends with its last answer. So no command is carried out whose answer does not
 * arrive, and a client that sends unanswered ones again has none carried out twice.
 */
import { type Bytes, latin1ToBytes } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { Session } from "./session.js";

/** How long a client may take to close its side. */
export const CLOSE_LINGER_MS = 500;

/**
 * How long a client that was at work may take to close its side. If this side closed while its last answers are unread, what it
 * sends next could cost it these: it would repeat what was carried out.
 */
const LINGER_MS = 2_000;

/** For so long the first answers wait for the last ones, unless they are many. */
const HOLD_MS = 250;
const HOLD_BYTES_MAX = 64 * 1024;

/** As the library calls itself: it closes a connection itself when it is told that the node stops. */
const LIBRARY_NAME = "minikeydb";
const STOPPING_PUSH = latin1ToBytes(">1\r\n$8\r\nSTOPPING\r\n");

export const goesByItself = ({ protocol, libraryName, replies }: Session): boolean =>
  protocol === 3 && libraryName === LIBRARY_NAME && replies === "on";

/** A connection as far as it leaves. */
export interface Leaver {
  readonly session: Session;
  /** Commands whose answers are missing. */
  readonly pendingCount: number;
  /** Of commands that have arrived and are not parsed. */
  readonly inputBytes: number;
  /** Of answers that wait for the next flush. */
  readonly unflushedBytes: number;
  readonly isPaused: boolean;
  readonly isInLongReply: boolean;
  push(bytes: Bytes): void;
  finish(): void;
}

export class Departure {
  readonly #leaver: Leaver;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #flushLater: () => void;
  readonly #holdUntilMs: number;
  /** `told`: the library knows, and goes by itself. `silent`: let go without a last answer. */
  #state: "waiting" | "told" | "silent" = "waiting";

  constructor(leaver: Leaver, clock: Pick<Clock, "monotonicMs">, flushLater: () => void) {
    this.#leaver = leaver;
    this.#clock = clock;
    this.#flushLater = flushLater;
    this.#holdUntilMs = clock.monotonicMs() + HOLD_MS;
  }

  begin(): void {
    if (goesByItself(this.#leaver.session)) this.#flushLater();
    this.#endWait();
  }

  #endWait(): void {
    const { session } = this.#leaver;
    if (!session.transaction.isUnderWay) session.blocked?.leave();
  }

  /** From time to time until it has left. `isSilent`: it has asked nothing for a while. The library is told anyway. */
  poll(isSilent: boolean): void {
    const leaver = this.#leaver;
    if (this.#state !== "waiting") return;
    this.#endWait();
    if (leaver.unflushedBytes > 0 || goesByItself(leaver.session)) this.#flushLater();
    else if (isSilent && this.isDue) {
      this.#state = "silent";
      leaver.finish();
    }
  }

  /** Between two replies, not within one. */
  tellLibrary(): void {
    const { session, isInLongReply } = this.#leaver;
    if (this.#state !== "waiting" || !goesByItself(session) || isInLongReply || session.closing) return;
    this.#state = "told";
    this.#leaver.push(STOPPING_PUSH);
  }

  /**
   * A client that works side by side sends a next command upon each answer, and would never have none under way. So its answers
   * wait until all are there.
   */
  get holdsAnswers(): boolean {
    const { session, pendingCount, isInLongReply, unflushedBytes } = this.#leaver;
    if (this.#state !== "waiting" || pendingCount === 0 || isInLongReply || session.closing) return false;
    return unflushedBytes < HOLD_BYTES_MAX && this.#clock.monotonicMs() < this.#holdUntilMs;
  }

  /**
   * The connection may end now. Not within a transaction: ioredis would go on with it on its next connection, where no key is
   * watched and no command is queued.
   */
  get isDue(): boolean {
    const { session, pendingCount, isPaused, inputBytes } = this.#leaver;
    const isQuiet = pendingCount === 0 && !isPaused && inputBytes === 0;
    return this.#state === "waiting" && isQuiet && !session.transaction.isUnderWay;
  }

  /** Undefined for a client that was not at work: the usual time will do. */
  get lingerMs(): number | undefined {
    return this.#state === "silent" ? undefined : LINGER_MS;
  }
}
