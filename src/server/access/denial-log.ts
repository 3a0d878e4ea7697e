/** What was refused lately, for `ACL LOG`. Source: Redis 7.2, `acl.c` (`addACLLogEntry`). */
import type { Principal } from "../../access/access-control.js";
import type { DeniedError } from "../../access/denied.js";
import { DEFAULT_USER } from "../../access/users-document.js";
import type { Clock } from "../../ports/clock.js";

export interface DenialRecord {
  readonly reason: "command" | "key" | "channel" | "database" | "auth";
  /** `multi`: of a command in a transaction, when it is queued or at `EXEC`. `lua`: of one that a script calls. */
  readonly context: "toplevel" | "multi" | "lua";
  readonly object: string;
  readonly user: string;
  /** The latest client that it happened to, as `CLIENT LIST` describes it. */
  readonly client: string;
}

export interface DenialEntry extends DenialRecord {
  readonly count: number;
  readonly atMs: number;
  /** Counted from 0 since the node started. */
  readonly id: number;
  readonly createdWallMs: number;
  readonly updatedWallMs: number;
}

/** The same within this time is one entry. */
const SAME_WITHIN_MS = 60_000;

/** So many of the latest entries are searched for the same: a long log makes a denial cost no more. */
const SEARCHED_MAX = 128;

/** Of an object or a user's name, in characters: a script can make a key of many megabytes. */
const TEXT_LENGTH_MAX = 1024;

/** What the log keeps of a text. The beginning of a long one is copied, since a slice of V8 keeps the whole. */
export const cutForLog = (text: string): string =>
  text.length <= TEXT_LENGTH_MAX ? text : Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString();

/** What was refused of a command. */
export type Denied = Pick<DeniedError, "reason" | "object">;

export class DenialLog {
  /** `acllog-max-len`. As in Redis, a lower one takes effect with the next entry. */
  lengthMax = 128;
  readonly #clock: Clock;
  /** The latest last. Those before the last `#length` are dropped, and removed when they are half of all. */
  #entries: DenialEntry[] = [];
  #length = 0;
  #nextId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Of a command. */
  addDenied(
    { reason, object }: Denied,
    context: DenialRecord["context"],
    principal: Principal | undefined,
    client: string,
  ): void {
    this.add({ reason, context, object, user: principal?.user ?? DEFAULT_USER, client });
  }

  add(given: DenialRecord): void {
    const record = { ...given, object: cutForLog(given.object), user: cutForLog(given.user) };
    const atMs = this.#clock.monotonicMs();
    const same = this.#last(SEARCHED_MAX).findLast(
      (entry) =>
        entry.reason === record.reason &&
        entry.context === record.context &&
        entry.object === record.object &&
        entry.user === record.user &&
        atMs - entry.atMs <= SAME_WITHIN_MS,
    );
    if (same === undefined) this.#length += 1;
    else this.#entries.splice(this.#entries.lastIndexOf(same), 1);
    const updatedWallMs = Math.floor(this.#clock.wallMs());
    const { id, count, createdWallMs } = same ?? {
      id: this.#nextId++,
      count: 0,
      createdWallMs: updatedWallMs,
    };
    this.#entries.push({ ...record, id, count: count + 1, atMs, createdWallMs, updatedWallMs });
    this.#length = Math.min(this.#length, this.lengthMax);
    if (this.#entries.length > 2 * this.#length) this.#entries = this.#last(this.#length);
  }

  #last(count: number): DenialEntry[] {
    return this.#entries.slice(this.#entries.length - Math.min(count, this.#length));
  }

  /** The latest first. */
  latest(count: number): readonly (DenialEntry & { readonly ageSeconds: number })[] {
    const nowMs = this.#clock.monotonicMs();
    return this.#last(Math.max(0, count))
      .toReversed()
      .map((entry) => Object.assign({ ageSeconds: (nowMs - entry.atMs) / 1000 }, entry));
  }

  clear(): void {
    this.#entries = [];
    this.#length = 0;
  }
}
