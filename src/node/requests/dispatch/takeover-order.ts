/**
 * What a node does when a keyspace's partitions have been replaced by others (docs/adr/0024), so that each connection's
 * commands keep their order: what was sent to the old ones comes to its end, what these have not carried out goes on in
 * the new ones, and only then what has come meanwhile. As a rule that is a few milliseconds.
 */
import type { GroupId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { RequestContext } from "../../protocol/database.js";
import type { Handover } from "../handover.js";
import type { MovedCommand } from "../moved-commands.js";

export interface TakeoverOrderParts {
  readonly clock: Clock;
  readonly handover: Pick<Handover, "hasLeft" | "takeRest" | "end">;
  /** The old partitions of which something was asked. */
  readonly groups: readonly GroupId[];
  /** What has not gone on in this time is refused. */
  readonly timeoutMs: number;
  /** Whether it writes, or has become a transaction. Not so a part of a command, which is cut up anew. */
  isWriteOrTransaction(command: MovedCommand): boolean;
  /** Whether the command now concerns several partitions, and so has no place among others. */
  isAlone(command: MovedCommand): boolean;
  /** Has the new partitions carry it out. */
  goOn(command: MovedCommand, onAnswered: () => void): void;
  refuse(command: MovedCommand): void;
  /** New commands need not be held any more. */
  onOpen(): void;
}

const LOOK_AGAIN_MS = 1;

export class TakeoverOrder {
  readonly #parts: TakeoverOrderParts;
  #moved: readonly MovedCommand[] | undefined;
  #next = 0;
  #deadlineMs = 0;
  /** Moved commands under way in the new partitions. */
  #open = 0;
  /** One of them has no place among others: nothing starts beside it. */
  #hasAlone = false;
  /** What came meanwhile. */
  readonly #held: (() => void)[] = [];
  /** For a later takeover. */
  #isWaiting = false;
  #isGoingOn = false;
  #isOver = false;

  constructor(parts: TakeoverOrderParts) {
    this.#parts = parts;
  }

  /** Commands that wait here. */
  get pending(): number {
    return this.#held.length + (this.#moved?.length ?? 0) - this.#next;
  }

  /** `start` is called in its turn. */
  hold(start: () => void): void {
    this.#held.push(start);
  }

  /** The new partitions have been replaced in turn: what has gone on in them comes before the rest. */
  waitFor(later: TakeoverOrder): void {
    this.#isWaiting = true;
    later.hold(() => {
      this.#isWaiting = false;
      this.#goOn();
    });
  }

  /** Begins, and looks again until all that was sent has come to its end. */
  look(): void {
    if (this.#isOver) return;
    const { clock, handover, groups, timeoutMs } = this.#parts;
    if (!handover.hasLeft(groups)) {
      clock.after(LOOK_AGAIN_MS, () => this.look());
      return;
    }
    this.#moved = this.#partsFirst(handover.takeRest(groups));
    this.#deadlineMs = clock.monotonicMs() + timeoutMs;
    this.#goOn();
  }

  /**
   * What has become a transaction waits for this node's earlier ones, and nothing starts beside it: their parts must not
   * be behind it. With the parts go the reads that follow no write of their connection, as these may be older.
   */
  #partsFirst(moved: readonly MovedCommand[]): readonly MovedCommand[] {
    const first: MovedCommand[] = [];
    const last: MovedCommand[] = [];
    const behind = new Set<RequestContext | undefined>();
    for (const command of moved) {
      const { context } = command;
      const isLast = behind.has(context) || this.#parts.isWriteOrTransaction(command);
      if (isLast && context !== undefined) behind.add(context);
      (isLast ? last : first).push(command);
    }
    return [...first, ...last];
  }

  /** The node stops: whatever waits here starts, before that is refused. */
  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const command of this.#moved?.slice(this.#next) ?? []) this.#parts.goOn(command, () => undefined);
    this.#parts.handover.end(this.#parts.groups);
    this.#startHeld();
  }

  #goOn(): void {
    if (this.#isGoingOn || this.#isWaiting || this.#isOver || this.#moved === undefined) return;
    this.#isGoingOn = true;
    while (this.#next < this.#moved.length && !this.#hasAlone) {
      const command = this.#moved[this.#next];
      const isAlone = this.#parts.isAlone(command);
      if (isAlone && this.#open > 0) break;
      this.#next += 1;
      if (this.#parts.clock.monotonicMs() > this.#deadlineMs) {
        this.#parts.refuse(command);
        continue;
      }
      this.#hasAlone = isAlone;
      this.#open += 1;
      this.#parts.goOn(command, () => this.#onAnswered());
    }
    const isThrough = this.#next === this.#moved.length && !this.#hasAlone;
    if (isThrough) this.#startHeld();
    this.#isGoingOn = false;
    if (!isThrough || this.#open > 0) return;
    this.#isOver = true;
    this.#parts.handover.end(this.#parts.groups);
  }

  #onAnswered(): void {
    this.#open -= 1;
    this.#hasAlone = false;
    this.#goOn();
  }

  /** One that is answered at once lets later ones of its connection start: these are held, too, and come last. */
  #startHeld(): void {
    for (const start of this.#held) start();
    this.#held.length = 0;
    this.#parts.onOpen();
  }
}
