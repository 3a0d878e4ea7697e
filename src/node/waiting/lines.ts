/**
 * Who waits for the keys of partitions that are here: clients of all nodes, as these have told. Partitions tell of what is
 * written to such keys, and nothing is looked at before that.
 *
 * It is the leader's replica that is told, since it is the first to have what is written. Another one would do: whoever is
 * called only tries.
 */
import { itemTree } from "../../collections/record.js";
import type { Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import { isCollection, type ValueType } from "../../core/value-types.js";
import type { AwaitedKeys, StoreView } from "../partition/store-view.js";
import { digestOf, type WaitNews } from "./frames.js";
import { Line, type Waiter } from "./line.js";
import { streamProgress } from "./stream-progress.js";

export interface LinesHost {
  monotonicMs(): number;
  after(delayMs: number, run: () => void): void;
  /** The partition's data, if it is here. */
  viewOf(group: GroupId): StoreView | undefined;
  /** Since the replica here has last won an election. */
  sinceElectedMs(group: GroupId): number;
  /** A transaction is about to change the key. */
  isLocked(group: GroupId, key: Key): boolean;
  /** It is the waiter's turn. */
  call(waiter: Waiter): void;
  /** The partition is here no more. */
  sendAway(waiter: Waiter): void;
  /** `callNext` has something to do. */
  onWritten(): void;
}

interface Place extends Waiter {
  readonly group: GroupLines;
  readonly key: Key;
  readonly type: ValueType;
  readonly mindsType: boolean;
}

/** For so long a new leader hears from the nodes who has been waiting, before it calls the first. */
const GATHERING_MS = 100;

/** By type, as `BLPOP` and `BZPOPMIN` may wait for the same key. */
type KeyLines = Map<ValueType, Line>;

class GroupLines implements AwaitedKeys {
  readonly id: GroupId;
  readonly view: StoreView;
  readonly keys = new Map<Key, KeyLines>();
  written = new Set<Key>();
  isGathering = false;
  /** Keys for which nobody was called as they were locked: should their transaction be given up, nothing is written. */
  readonly passedOver = new Set<Key>();
  /** Of the keys that readers of streams wait for: as it was when they were called last. */
  readonly #progress = new Map<Key, string>();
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
    for (const key of this.keys.keys()) this.noteWrite(key);
  }

  /** Whether readers of the stream may find something that they did not when this was asked last. */
  hasAdvanced(key: Key): boolean {
    const before = this.#progress.get(key);
    if (before === undefined) return false;
    const progress = streamProgress(this.view, key);
    this.#progress.set(key, progress);
    return progress !== before;
  }

  lineOf({ key, type }: Pick<Place, "key" | "type">): Line {
    let lines = this.keys.get(key);
    if (lines === undefined) this.keys.set(key, (lines = new Map()));
    let line = lines.get(type);
    if (line === undefined) lines.set(type, (line = new Line()));
    if (type === "stream" && !this.#progress.has(key))
      this.#progress.set(key, streamProgress(this.view, key));
    return line;
  }

  remove(place: Place): void {
    const lines = this.keys.get(place.key);
    const line = lines?.get(place.type);
    line?.remove(place);
    if (line?.size === 0) lines?.delete(place.type);
    if (line?.size === 0 && place.type === "stream") this.#progress.delete(place.key);
    if (lines?.size === 0) this.keys.delete(place.key);
  }
}

export class Lines {
  readonly #host: LinesHost;
  readonly #groups = new Map<GroupId, GroupLines>();
  /** By the number that the node has given to it. */
  readonly #places = new Map<NodeId, Map<number, Place>>();

  constructor(host: LinesHost) {
    this.#host = host;
  }

  /** Of that node's clients that wait here. */
  digestOf(node: NodeId): number {
    return digestOf(this.#places.get(node)?.keys() ?? []);
  }

  add(node: NodeId, { number, group: id, type, isNew, mindsType, count, sinceMs, key }: WaitNews): void {
    this.remove(node, number);
    const group = this.#groupOf(id);
    if (group === undefined) {
      this.#host.sendAway({ node, number, sinceMs, count });
      return;
    }
    if (group.keys.size === 0 && (!isNew || this.#host.sinceElectedMs(id) < GATHERING_MS))
      this.#gather(group);
    const place: Place = { node, number, sinceMs, count, group, key, type, mindsType };
    let places = this.#places.get(node);
    if (places === undefined) this.#places.set(node, (places = new Map()));
    places.set(number, place);
    group.lineOf(place).add(place);
    const holds = group.view.get(key)?.type;
    // What a stream has may be old to whoever waits for it, and one that is gone may be missed: only trying tells.
    if (type === "stream" && (isNew || mindsType || (holds ?? type) === type)) this.#host.call(place);
    else if (holds === type) this.#callFor(group, key);
    else if (holds !== undefined && isNew) this.#host.call(place);
  }

  /** Clients may have waited at another leader for longer than the first one that this node hears of. */
  #gather(group: GroupLines): void {
    group.isGathering = true;
    this.#host.after(GATHERING_MS, () => {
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
    const hasMissed = place.group.lineOf(place).takeBack(place);
    if (place.type !== "stream") this.#callFor(place.group, place.key);
    else if (hasMissed) this.#host.call(place);
  }

  remove(node: NodeId, number: number): void {
    const places = this.#places.get(node);
    const place = places?.get(number);
    if (places === undefined || place === undefined) return;
    places.delete(number);
    if (places.size === 0) this.#places.delete(node);
    const { group, key } = place;
    group.remove(place);
    if (group.keys.size === 0) this.#forgetGroup(group);
    // A move to another partition is answered before its element is gone here.
    else if (this.#host.isLocked(group.id, key)) group.passedOver.add(key);
    // What it was called for may be there yet, for another.
    else this.#callFor(group, key);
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
        this.#callFor(group, key);
        if (group.hasAdvanced(key)) this.#callReaders(group, key);
      }
    }
  }

  /** Those who wait for a stream: what is written there is for all of them, or for one whom only the stream knows. */
  #callReaders({ keys, view }: GroupLines, key: Key): void {
    const line = keys.get(key)?.get("stream");
    if (line === undefined) return;
    const mindsType = ({ node, number }: Waiter) => this.#places.get(node)?.get(number)?.mindsType === true;
    // Consumers are told that their stream is gone, or is something else by now. Other readers wait on.
    const isOther = (view.get(key)?.type ?? "stream") !== "stream";
    const called = isOther ? line.all.filter(mindsType) : line.callAll(this.#host.monotonicMs());
    for (const waiter of called) this.#host.call(waiter);
  }

  #callFor({ id, view, keys, isGathering }: GroupLines, key: Key): void {
    const lines = !isGathering && this.#host.viewOf(id) === view ? keys.get(key) : undefined;
    const entry = lines && view.get(key);
    if (entry === undefined || !isCollection(entry.type) || entry.type === "stream") return;
    const line = lines?.get(entry.type);
    if (line === undefined) return;
    const { size } = itemTree(entry.type, entry, view.pages);
    for (const waiter of line.call(size, this.#host.monotonicMs())) this.#host.call(waiter);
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
      for (const [type, line] of lines) {
        if (!line.hasCalled && !group.passedOver.has(key)) continue;
        const late = line.review(this.#host.monotonicMs());
        // Called for nothing, one that pauses after its misses would be late again and again.
        const mayFind = type === "stream" || group.view.get(key)?.type === type;
        if (mayFind) for (const waiter of late) this.#host.call(waiter);
        this.#callFor(group, key);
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
