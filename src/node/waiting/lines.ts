/**
 * Who waits for the keys of partitions that are here: clients of all nodes, as these have told. Partitions tell of what is
 * written to such keys, and nothing is looked at before that.
 *
 * It is the leader's replica that is told, since it is the first to have what is written. Another one would do: whoever is
 * called only tries.
 */
import type { Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { AwaitedKeys, StoreView } from "../partition/store-view.js";
import { digestOf, type WaitNews } from "./frames.js";
import { HandOvers } from "./hand-overs.js";
import { type Awaited, KeyLine, lineName } from "./key-line.js";
import { KeyLines } from "./key-lines.js";
import type { Waiter } from "./line.js";

export interface LinesHost {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  /** It has not been heard for seconds. */
  readonly isSilent: (node: NodeId) => boolean;
  /** The partition's data, if it is here. */
  viewOf(group: GroupId): StoreView | undefined;
  /** Since the replica here has last won an election. */
  sinceElectedMs(group: GroupId): number;
  /** A transaction is about to change the key. */
  isLocked(group: GroupId, key: Key): boolean;
  /** It is the waiter's turn. */
  call(waiter: Waiter): void;
  /** It has been in line for long enough to have had its turn, were there anything for it. */
  confirm(waiter: Waiter): void;
  /** It is held back: should its time end meanwhile, there is something for it. */
  tellDue(waiter: Waiter): void;
  /** The partition is here no more. */
  sendAway(waiter: Waiter): void;
  /** `callNext` has something to do. */
  onWritten(): void;
}

interface Place extends Waiter {
  readonly group: GroupLines;
  readonly line: KeyLine;
}

/** For so long a new leader hears from the nodes who has been waiting, before it calls the first. */
const GATHERING_MS = 100;

class GroupLines implements AwaitedKeys {
  readonly id: GroupId;
  readonly view: StoreView;
  readonly keys = new Map<Key, KeyLines>();
  written = new Set<Key>();
  isGathering = false;
  /**
   * Keys for which the next review calls. They were locked: should their transaction be given up, nothing is written. Or their
   * many lines were not looked at after a write.
   */
  readonly passedOver = new Set<Key>();
  readonly #onWritten: () => void;

  constructor(id: GroupId, view: StoreView, onWritten: () => void) {
    this.id = id;
    this.view = view;
    this.#onWritten = onWritten;
  }

  /** Reads nothing: in the middle of a transaction's writes a record may lead to pages that are not there. */
  noteWrite(key: Key): void {
    if (!this.keys.has(key)) return;
    this.written.add(key);
    this.#onWritten();
  }

  noteAllWritten(): void {
    for (const [key, lines] of this.keys) {
      lines.forgetOutline();
      this.noteWrite(key);
    }
  }

  lineOf(awaited: Awaited, make: () => KeyLine): KeyLine {
    let lines = this.keys.get(awaited.key);
    if (lines === undefined) this.keys.set(awaited.key, (lines = new KeyLines()));
    const name = lineName(awaited);
    let line = lines.get(name);
    if (line === undefined) lines.set(name, (line = make()));
    return line;
  }

  remove(place: Place): void {
    const { line } = place;
    line.remove(place);
    const lines = this.keys.get(line.awaited.key);
    if (line.size === 0) lines?.delete(lineName(line.awaited));
    if (lines?.size === 0) this.keys.delete(line.awaited.key);
  }
}

export class Lines {
  readonly #host: LinesHost;
  readonly #groups = new Map<GroupId, GroupLines>();
  /** By the number that the node has given to it. */
  readonly #places = new Map<NodeId, Map<number, Place>>();
  readonly #handOvers: HandOvers;

  constructor(host: LinesHost) {
    this.#host = host;
    this.#handOvers = new HandOvers(host.clock);
  }

  /** Of that node's clients that wait here. */
  digestOf(node: NodeId): number {
    return digestOf(this.#places.get(node)?.keys() ?? []);
  }

  add(node: NodeId, { number, group: id, type, isNew, consumerGroup, count, sinceMs, key }: WaitNews): void {
    this.remove(node, number);
    const group = this.#groupOf(id);
    if (group === undefined) {
      this.#host.sendAway({ node, number, sinceMs, count });
      return;
    }
    if (group.keys.size === 0 && (!isNew || this.#host.sinceElectedMs(id) < GATHERING_MS))
      this.#gather(group);
    const awaited = { key, type, consumerGroup };
    const line = group.lineOf(awaited, () => this.#newLine(group, awaited));
    const place: Place = { node, number, sinceMs, count, group, line };
    let places = this.#places.get(node);
    if (places === undefined) this.#places.set(node, (places = new Map()));
    places.set(number, place);
    line.add(place);
    const hasOtherType = () =>
      this.#host.viewOf(id) === group.view && (group.view.get(key)?.type ?? type) !== type;
    const isOtherType = hasOtherType();
    // Only trying tells a new client of the wrong type, and a reader whether what a stream has is old to it.
    if (isOtherType ? isNew : line.isOfReaders) this.#host.call(place);
    this.#callFor(group, line);
    this.#host.clock.after(GATHERING_MS, () => {
      if (this.#places.get(node)?.get(number) !== place) return;
      // This replica may have lacked the client's earlier write when it came.
      if (isNew && !isOtherType && hasOtherType()) this.#host.call(place);
      else this.#host.confirm(place);
    });
  }

  #newLine(group: GroupLines, awaited: Awaited): KeyLine {
    const name = `${group.id} ${lineName(awaited)} ${awaited.key}`;
    const handOver = this.#handOvers.forLine(name, () => this.#callFor(group, line));
    const line: KeyLine = new KeyLine(group.view, awaited, handOver, this.#host.isSilent);
    return line;
  }

  /** Clients may have waited at another leader for longer than the first one that this node hears of. */
  #gather(group: GroupLines): void {
    group.isGathering = true;
    this.#host.clock.after(GATHERING_MS, () => {
      group.isGathering = false;
      group.noteAllWritten();
    });
  }

  #groupOf(id: GroupId): GroupLines | undefined {
    const view = this.#host.viewOf(id);
    let group = this.#groups.get(id);
    if (group !== undefined && group.view !== view) {
      this.#close(group);
      group = undefined;
    }
    if (group !== undefined || view === undefined) return group;
    group = new GroupLines(id, view, () => this.#host.onWritten());
    view.awaited = group;
    this.#groups.set(id, group);
    return group;
  }

  /** The one who was called has found nothing. */
  takeBack(node: NodeId, number: number): void {
    const place = this.#places.get(node)?.get(number);
    if (place === undefined) return;
    if (place.line.takeBack(place)) this.#host.call(place);
    this.#callFor(place.group, place.line);
  }

  remove(node: NodeId, number: number): void {
    const places = this.#places.get(node);
    const place = places?.get(number);
    if (places === undefined || place === undefined) return;
    places.delete(number);
    if (places.size === 0) this.#places.delete(node);
    const { group, line } = place;
    const { key } = line.awaited;
    group.remove(place);
    if (group.keys.size === 0) this.#forgetGroup(group);
    // A move to another partition is answered before its element is gone here.
    else if (this.#host.isLocked(group.id, key)) group.passedOver.add(key);
    // What it was called for may be there yet, for another.
    else this.#callFor(group, line);
  }

  #forgetGroup(group: GroupLines): void {
    if (group.view.awaited === group) group.view.awaited = undefined;
    this.#groups.delete(group.id);
  }

  /** Nobody of that node waits any more. */
  forget(node: NodeId): void {
    for (const number of this.#places.get(node)?.keys() ?? []) this.remove(node, number);
  }

  /** Calls those for whom something has come since. */
  callNext(): void {
    for (const group of this.#groups.values()) {
      if (group.written.size === 0 || this.#host.viewOf(group.id) !== group.view) continue;
      const { written } = group;
      group.written = new Set();
      for (const key of written) {
        const lines = group.keys.get(key);
        if (lines?.mayWaitForReview(group.view, key) === true) group.passedOver.add(key);
        else for (const line of lines?.values() ?? []) this.#callFor(group, line);
      }
    }
  }

  #callFor({ id, view, isGathering }: GroupLines, line: KeyLine): void {
    if ((isGathering && !line.isOfReaders) || this.#host.viewOf(id) !== view) return;
    for (const waiter of line.callDue(this.#host.clock.monotonicMs())) this.#host.call(waiter);
    for (const waiter of line.newlyDue()) this.#host.tellDue(waiter);
  }

  /** All of the partition's data has been replaced. */
  onReplaced(id: GroupId): void {
    this.#groups.get(id)?.noteAllWritten();
  }

  /** From time to time: partitions that are gone, and clients that do not come when they are called. */
  run(): void {
    for (const group of this.#groups.values()) {
      if (this.#host.viewOf(group.id) !== group.view) this.#close(group);
      else this.#review(group);
    }
  }

  #review(group: GroupLines): void {
    for (const [key, lines] of group.keys) {
      for (const line of lines.values()) {
        if (!line.hasCalled && !group.passedOver.has(key)) continue;
        const late = line.review(this.#host.clock.monotonicMs());
        // Called for nothing, one that pauses after its misses would be late again and again.
        const mayFind = line.isOfReaders || line.countAvailable() > 0;
        if (mayFind) for (const waiter of late) this.#host.call(waiter);
        this.#callFor(group, line);
      }
    }
    group.passedOver.clear();
  }

  #close(group: GroupLines): void {
    this.#forgetGroup(group);
    for (const [node, places] of this.#places) {
      for (const place of places.values()) {
        if (place.group !== group) continue;
        places.delete(place.number);
        this.#host.sendAway(place);
      }
      if (places.size === 0) this.#places.delete(node);
    }
  }
}
