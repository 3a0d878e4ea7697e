/**
 * Keeps the writes in order that this node passes on to others' replicas: those of one partition and level, so that none waits
 * for copies that another needs. They follow each other without waiting only to the node that has taken the last one. While
 * there is none, as when a replica moves or is split, those under way come to their end, and the first that is left seeks
 * one, alone: a replica that refuses it might take the next.
 *
 * All levels of a partition go to the same node, and its reads too: a connection that changes its level finds what it has written.
 */
import type { GroupId, NodeId } from "../../../core/ids.js";
import type { EventualLevel } from "../../protocol/levels.js";
import type { EventualHost } from "../parts.js";

/** So long after a write the other replicas may still lack it. */
const SPREAD_MS = 1_000;

export interface ForwardedWrite {
  /** False when it cannot go there now. Else `onRefused` or `onEnd` follows, later. */
  sendTo(node: NodeId): boolean;
  /** Asks whoever may take it. `onEnd` follows, perhaps at once. */
  seek(): void;
}

/** Of those of a partition that have sought a taker, at whichever level. */
interface LastWrite {
  takenBy?: NodeId;
  /** When any was taken last. */
  takenMs: number;
}

export class WriteLine {
  readonly #last: LastWrite;
  /** The node that takes these writes, if one is known to. */
  #taker: NodeId | undefined;
  /** In the order in which they came. */
  readonly #writes = new Set<ForwardedWrite>();
  #underWay = 0;
  #isGoingOn = false;

  constructor(last: LastWrite) {
    this.#last = last;
  }

  /** Where a read finds what was written last through this node. */
  get lastTaker(): NodeId | undefined {
    return this.#last.takenBy;
  }

  /** Whether the last taker may be alone with a write. Another would make `APPEND` of the value before, and its outcome would win. */
  isTakerAhead(nowMs: number): boolean {
    return nowMs - this.#last.takenMs < SPREAD_MS;
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  add(write: ForwardedWrite): void {
    const isNext = this.#writes.size === this.#underWay;
    this.#writes.add(write);
    if (!isNext || !this.#send(write)) this.#goOn();
  }

  /** The write that has asked whoever may take it was taken by this node. `onEnd` follows. */
  onFound(node: NodeId): void {
    this.#last.takenBy = node;
    this.#taker = node;
  }

  onTaken(nowMs: number): void {
    this.#last.takenMs = nowMs;
  }

  /** One that was sent has not been taken: it waits for its turn again. */
  onRefused(): void {
    this.#taker = undefined;
    this.#underWay -= 1;
    this.#goOn();
  }

  /** It is answered, or carried out by other means. */
  onEnd(write: ForwardedWrite): void {
    if (!this.#writes.delete(write)) return;
    this.#underWay -= 1;
    this.#goOn();
  }

  #send(write: ForwardedWrite): boolean {
    const taker = this.#taker;
    const isSent = taker !== undefined && taker === this.#last.takenBy && write.sendTo(taker);
    if (isSent) this.#underWay += 1;
    else this.#taker = undefined;
    return isSent;
  }

  #goOn(): void {
    if (this.#underWay > 0 || this.#isGoingOn) return;
    this.#isGoingOn = true;
    for (const write of this.#writes) {
      if (this.#send(write)) continue;
      if (this.#underWay > 0) break;
      this.#underWay += 1;
      write.seek();
      if (this.#underWay > 0) break;
    }
    this.#isGoingOn = false;
  }
}

const LEVELS: readonly EventualLevel[] = ["one", "quorum", "all"];

type Lines = Readonly<Record<EventualLevel, WriteLine>>;

export class ForwardedWrites {
  readonly #host: Pick<EventualHost, "predecessorsOf" | "replica">;
  readonly #lines = new Map<GroupId, Lines>();

  constructor(host: Pick<EventualHost, "predecessorsOf" | "replica">) {
    this.#host = host;
  }

  lineOf(group: GroupId, level: EventualLevel): WriteLine {
    let lines = this.#lines.get(group);
    if (lines === undefined) {
      const last: LastWrite = { takenMs: Number.NEGATIVE_INFINITY };
      lines = { one: new WriteLine(last), quorum: new WriteLine(last), all: new WriteLine(last) };
      this.#lines.set(group, lines);
    }
    return lines[level];
  }

  /** As `WriteLine.lastTaker`. */
  lastTakerOf(group: GroupId): NodeId | undefined {
    return this.#lines.get(group)?.one.lastTaker;
  }

  /**
   * Whether some are left that a new write at `level` would overtake: they are of another level, or the partition has taken over
   * from theirs, or got a replica here.
   */
  hasLeftFor(group: GroupId, level: EventualLevel): boolean {
    if (this.#has(group, level)) return true;
    if (this.#has(group) && this.#host.replica(group)?.isComplete === true) return true;
    return this.#host.predecessorsOf(group).some((before) => this.#has(before));
  }

  #has(group: GroupId, except?: EventualLevel): boolean {
    const lines = this.#lines.get(group);
    return lines !== undefined && LEVELS.some((level) => level !== except && !lines[level].isEmpty);
  }
}
