/** A client in `WAIT`: blocked until replicas have confirmed its writes, its time is over, or somebody ends the wait. */
import type { MinikeyError } from "../../../core/errors.js";
import { pause } from "../../../core/pause.js";
import type { CancelTimer } from "../../../ports/clock.js";
import { type Blocked, unblocked } from "../blocked-clients.js";
import type { Session } from "../session.js";
import type { LocalServices } from "./services.js";
import { type Obstacle, POLL_MS } from "./shared-polls.js";

type Host = Pick<LocalServices, "clock" | "blockedClients" | "polls">;

/** What has come of a try. While an obstacle is there, a further one would be in vain. */
export type Tried = "done" | "not-yet" | Obstacle;

export class ReplicaWait implements Blocked {
  readonly #host: Host;
  readonly #session: Session;
  readonly #ended: Promise<MinikeyError | undefined>;
  #resolve: (error: MinikeyError | undefined) => void = () => undefined;
  #cancelTimeout: CancelTimer | undefined;
  #isLastTry = false;
  /** Ends the wait for an obstacle to go. */
  #wake: (() => void) | undefined;

  /** As soon as the command is read: from then on it is noticed when the client goes. */
  constructor(host: Host, session: Session) {
    this.#host = host;
    this.#session = session;
    this.#ended = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    session.blocked = this;
  }

  get isWaiting(): boolean {
    return this.#host.blockedClients.all.has(this);
  }

  /**
   * Until a try says that it has all, or the wait has ended otherwise. Resolves with the client's error, if it is to get one.
   * `timeoutMs`: 0 for no limit.
   */
  async repeat(timeoutMs: number, tryOnce: () => Promise<Tried>): Promise<MinikeyError | undefined> {
    const { clock, blockedClients } = this.#host;
    if (this.#session.blocked !== this) return await this.#ended;
    blockedClients.all.add(this);
    if (timeoutMs > 0) {
      blockedClients.withTimeout.add(this);
      this.#cancelTimeout = clock.after(timeoutMs, () => this.#end());
    }
    await Promise.race([this.#ended, this.#keepTrying(tryOnce)]);
    return await this.#ended;
  }

  async #keepTrying(tryOnce: () => Promise<Tried>): Promise<void> {
    while (this.isWaiting) {
      const tried = await tryOnce();
      if (tried === "done" || this.#isLastTry) this.#end();
      else if (tried === "not-yet") await pause(this.#host.clock, POLL_MS);
      else if (this.isWaiting) await this.#outlast(tried);
    }
  }

  async #outlast(obstacle: Obstacle): Promise<void> {
    await new Promise<void>((resolve) => {
      const cancel = this.#host.polls.wait(obstacle, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }

  abandon(): void {
    this.#end();
  }

  /** It takes nothing from others, and so is answered. */
  onInputEnd(): void {
    this.leave();
  }

  /** It is answered after one more try: another node could not tell which writes were meant. */
  leave(): void {
    this.#isLastTry = true;
    this.#wake?.();
  }

  unblock(isError: boolean): void {
    this.#end(isError ? unblocked() : undefined);
  }

  #end(error?: MinikeyError): void {
    if (this.#session.blocked !== this) return;
    this.#session.blocked = undefined;
    this.#host.blockedClients.all.delete(this);
    this.#host.blockedClients.withTimeout.delete(this);
    this.#cancelTimeout?.();
    this.#wake?.();
    this.#resolve(error);
  }
}
