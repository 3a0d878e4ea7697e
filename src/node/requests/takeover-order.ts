/**
 * What a node does when a keyspace's partitions have been replaced by others (docs/adr/0024), so that each connection's
 * commands keep their order: what was sent to the old ones comes to its end, what these have not carried out goes on in
 * the new ones, and only then what has come meanwhile. As a rule that is a few milliseconds.
 */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { RequestContext } from "../protocol/database.js";
import type { Handover } from "./handover.js";
import type { MovedCommand } from "./moved-commands.js";

export interface TakeoverOrderParts {
  readonly clock: Clock;
  readonly handover: Pick<Handover, "hasLeft" | "takeRest" | "end">;
  /** The old partitions of which something was asked. */
  readonly groups: readonly GroupId[];
  /** Whether it is a part of a command, which is cut up anew. */
  isPart(command: MovedCommand): boolean;
  /** Whether the command now concerns several partitions, and so has no place among others. */
  isAlone(command: MovedCommand): boolean;
  /** Has the new partitions carry it out. */
  goOn(command: MovedCommand, onAnswered: () => void): void;
  /** New commands need not be held any more. */
  onOpen(): void;
}

const LOOK_AGAIN_MS = 1;

export class TakeoverOrder {
  readonly #parts: TakeoverOrderParts;
  #moved: readonly MovedCommand[] | undefined;
  #next = 0;
  /** Moved commands under way in the new partitions. */
  #open = 0;
  /** One of them has no place among others: nothing starts beside it. */
  #hasAlone = false;
  /** What came meanwhile. */
  #held: (() => void)[] = [];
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

  /** Begins, and looks again until all that was sent has come to its end. */
  look(): void {
    if (this.#isOver) return;
    const { clock, handover, groups } = this.#parts;
    if (!handover.hasLeft(groups)) {
      clock.after(LOOK_AGAIN_MS, () => this.look());
      return;
    }
    this.#moved = this.#writesLast(handover.takeRest(groups));
    this.#goOn();
  }

  /**
   * A write that has become a transaction waits for this node's earlier ones, and nothing starts beside it: their parts
   * must not be behind it. With the parts go the reads that follow no write of their connection, as these may be older.
   */
  #writesLast(moved: readonly MovedCommand[]): readonly MovedCommand[] {
    const first: MovedCommand[] = [];
    const last: MovedCommand[] = [];
    const writing = new Set<RequestContext>();
    for (const command of moved) {
      const { context, level } = command;
      const isWrite = level !== undefined && !this.#parts.isPart(command);
      if (isWrite && context !== undefined) writing.add(context);
      const isLast = isWrite || (context !== undefined && writing.has(context));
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
    if (this.#isGoingOn || this.#isOver || this.#moved === undefined) return;
    this.#isGoingOn = true;
    while (this.#next < this.#moved.length && !this.#hasAlone) {
      const command = this.#moved[this.#next];
      const isAlone = this.#parts.isAlone(command);
      if (isAlone && this.#open > 0) break;
      this.#hasAlone = isAlone;
      this.#next += 1;
      this.#open += 1;
      this.#parts.goOn(command, () => this.#onAnswered());
    }
    this.#isGoingOn = false;
    if (this.#next < this.#moved.length || this.#hasAlone) return;
    this.#startHeld();
    if (this.#open > 0) return;
    this.#isOver = true;
    this.#parts.handover.end(this.#parts.groups);
  }

  #onAnswered(): void {
    this.#open -= 1;
    this.#hasAlone = false;
    this.#goOn();
  }

  #startHeld(): void {
    this.#parts.onOpen();
    const held = this.#held;
    this.#held = [];
    for (const start of held) start();
  }
}
