/**
 * Keeps the writes in order that this node passes on to others' replicas. They follow each other without waiting only to the
 * node that has taken the partition's last one. While there is none, as when a replica moves or is split, those under way
 * come to their end, and the first that is left seeks one, alone: a replica that refuses it might take the next.
 */
import type { GroupId, NodeId } from "../../core/ids.js";

export interface ForwardedWrite {
  /** False when it cannot go there now. Else `onRefused` or `onEnd` follows, later. */
  sendTo(node: NodeId): boolean;
  /** Asks whoever may take it. `onEnd` follows, perhaps at once. */
  seek(): void;
}

interface Line {
  /** In the order in which they came. */
  readonly writes: Set<ForwardedWrite>;
  underWay: number;
  isGoingOn: boolean;
}

export class ForwardedWrites {
  readonly #lines = new Map<GroupId, Line>();
  readonly #takers = new Map<GroupId, NodeId>();

  /** Whether some wait for such a partition, or are under way to it. */
  hasSome(isMeant: (group: GroupId) => boolean): boolean {
    for (const group of this.#lines.keys()) if (isMeant(group)) return true;
    return false;
  }

  /** The node that takes the partition's writes, if one is known to. */
  takerOf(group: GroupId): NodeId | undefined {
    return this.#takers.get(group);
  }

  add(group: GroupId, write: ForwardedWrite): void {
    const line = this.#lines.get(group) ?? { writes: new Set(), underWay: 0, isGoingOn: false };
    this.#lines.set(group, line);
    const isNext = line.writes.size === line.underWay;
    line.writes.add(write);
    if (!isNext || !this.#send(group, line, write)) this.#goOn(group, line);
  }

  /** One that was sent has not been taken: it waits for its turn again. */
  onRefused(group: GroupId): void {
    this.#takers.delete(group);
    this.#onBack(group);
  }

  /** The write that was seeking has been taken by that node. */
  onFound(group: GroupId, node: NodeId): void {
    this.#takers.set(group, node);
  }

  /** It is answered, or carried out by other means. */
  onEnd(group: GroupId, write: ForwardedWrite): void {
    if (this.#lines.get(group)?.writes.delete(write) === true) this.#onBack(group);
  }

  #onBack(group: GroupId): void {
    const line = this.#lines.get(group);
    if (line === undefined) return;
    line.underWay -= 1;
    this.#goOn(group, line);
  }

  #send(group: GroupId, line: Line, write: ForwardedWrite): boolean {
    const taker = this.#takers.get(group);
    const isSent = taker !== undefined && write.sendTo(taker);
    if (isSent) line.underWay += 1;
    else this.#takers.delete(group);
    return isSent;
  }

  #goOn(group: GroupId, line: Line): void {
    if (line.underWay > 0 || line.isGoingOn) return;
    line.isGoingOn = true;
    for (const write of line.writes) {
      if (this.#send(group, line, write)) continue;
      if (line.underWay > 0) break;
      line.underWay += 1;
      write.seek();
      if (line.underWay > 0) break;
    }
    line.isGoingOn = false;
    if (line.writes.size === 0) this.#lines.delete(group);
  }
}
