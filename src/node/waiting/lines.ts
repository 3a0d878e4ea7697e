/**
 * Who waits for the keys of partitions that are here: clients of all nodes, as these have told. Partitions tell of what is
 * written to such keys, and nothing is looked at before that.
 *
 * It is the leader's replica that is told, since it is the first to have what is written. Another one would do: whoever is
 * called only tries.
 */
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import { visitAll, type Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";
import type { StoreView } from "../partition/store-view.js";
import { DelayQueue } from "./delay-queue.js";
import { Digest } from "./digest.js";
import type { WaitNews } from "./frames.js";
import { GRACE_PERIOD_MS, GracePeriod } from "./grace-period.js";
import { GroupLines } from "./group-lines.js";
import { HandOvers } from "./hand-overs.js";
import { type Awaited, KeyLine, lineName } from "./key-line.js";
import type { Waiter } from "./line.js";
import type { TaskQueue } from "./task-queue.js";

export interface LinesHost {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly tasks: Pick<TaskQueue, "add">;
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
  /** It is new, and its key seemed to have no other type. This replica may have lacked the client's earlier write then. */
  readonly needsTypeCheck: boolean;
}

/** Of one node's clients. */
interface NodePlaces {
  /** By the number that the node has given to it. */
  readonly byNumber: Map<number, Place>;
  readonly digest: Digest;
}

/** Of one partition in one `callNext`: a flush, or the end of a grace period, counts as a write to all. */
const WRITTEN_KEYS_MAX = 128;

export class Lines {
  readonly #host: LinesHost;
  readonly #groups = new Map<GroupId, GroupLines>();
  readonly #places = new Map<NodeId, NodePlaces>();
  readonly #handOvers: HandOvers;
  readonly #gracePeriod: GracePeriod;
  readonly #unconfirmed: DelayQueue<Place>;

  constructor(host: LinesHost) {
    this.#host = host;
    this.#handOvers = new HandOvers(host.clock);
    this.#gracePeriod = new GracePeriod(host.clock, host.tasks);
    this.#unconfirmed = new DelayQueue(host.clock, GRACE_PERIOD_MS, (places) =>
      host.tasks.add(visitAll(places.values(), (place) => this.#confirm(place), 1)),
    );
  }

  hasClientsOf(node: NodeId): boolean {
    return this.#places.has(node);
  }

  /** Of that node's clients that wait here. */
  digestOf(node: NodeId): number {
    return this.#places.get(node)?.digest.value ?? 0;
  }

  add(node: NodeId, { number, group: id, type, isNew, consumerGroup, count, sinceMs, key }: WaitNews): void {
    this.remove(node, number);
    const group = this.#groupOf(id);
    if (group === undefined) {
      this.#host.sendAway({ node, number, sinceMs, count });
      return;
    }
    if (group.keys.size === 0 && (!isNew || this.#gracePeriod.mayHearMore(this.#host.sinceElectedMs(id))))
      this.#beginGracePeriod(group);
    if (!isNew) this.#gracePeriod.noteRetold();
    const awaited = { key, type, consumerGroup };
    const line = group.lineOf(awaited, () => this.#newLine(group, awaited));
    const isOtherType = this.#hasOtherType(group, awaited);
    const place: Place = { node, number, sinceMs, count, group, line, needsTypeCheck: isNew && !isOtherType };
    this.#register(place);
    line.add(place);
    // Only trying tells a new client of the wrong type, and a reader whether what a stream has is old to it.
    if (isOtherType ? isNew : line.isOfReaders) this.#host.call(place);
    this.#callFor(group, line);
    this.#unconfirmed.add(place);
  }

  #hasOtherType({ id, view }: GroupLines, { key, type }: Awaited): boolean {
    return this.#host.viewOf(id) === view && (view.get(key)?.type ?? type) !== type;
  }

  #confirm(place: Place): void {
    const { node, number, group, line } = place;
    if (this.#placeOf(node, number) !== place) return;
    // What its key has may be for it, which it is to hear first.
    if (group.written.has(line.awaited.key)) this.#callFor(group, line);
    if (group.isInGracePeriod) this.#unconfirmed.add(place);
    else if (place.needsTypeCheck && this.#hasOtherType(group, line.awaited)) this.#host.call(place);
    else this.#host.confirm(place);
  }

  #placeOf(node: NodeId, number: number): Place | undefined {
    return this.#places.get(node)?.byNumber.get(number);
  }

  #register(place: Place): void {
    let places = this.#places.get(place.node);
    if (places === undefined) {
      places = { byNumber: new Map(), digest: new Digest() };
      this.#places.set(place.node, places);
    }
    places.byNumber.set(place.number, place);
    places.digest.add(place.number);
  }

  #unregister({ node, number }: Place): void {
    const places = this.#places.get(node);
    assert(places?.byNumber.delete(number) === true, "a place is known by its number");
    places.digest.delete(number);
    if (places.byNumber.size === 0) this.#places.delete(node);
  }

  #newLine(group: GroupLines, awaited: Awaited): KeyLine {
    const name = `${group.id} ${lineName(awaited)} ${awaited.key}`;
    const handOver = this.#handOvers.forLine(name, () => this.#callFor(group, line));
    const line: KeyLine = new KeyLine(group.view, awaited, handOver, this.#host.isSilent);
    return line;
  }

  /** Clients may have waited at another leader for longer than the first one that this node hears of. */
  #beginGracePeriod(group: GroupLines): void {
    group.isInGracePeriod = true;
    this.#gracePeriod.begin(() => {
      group.isInGracePeriod = false;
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
    const place = this.#placeOf(node, number);
    if (place === undefined) return;
    if (place.line.takeBack(place)) this.#host.call(place);
    this.#callFor(place.group, place.line);
  }

  remove(node: NodeId, number: number): void {
    const place = this.#placeOf(node, number);
    if (place === undefined) return;
    this.#unregister(place);
    const { group, line } = place;
    const { key } = line.awaited;
    group.remove(line, place);
    if (group.keys.size === 0) this.#forgetGroup(group);
    // A move to another partition is answered before its element is gone here.
    else if (this.#host.isLocked(group.id, key)) group.passedOver.add(key);
    // What it was called for may be there yet, for another.
    else if (line.size > 0) this.#callFor(group, line);
  }

  #forgetGroup(group: GroupLines): void {
    if (group.view.awaited === group) group.view.awaited = undefined;
    this.#groups.delete(group.id);
  }

  /** Nobody of that node waits any more. */
  *forgetting(node: NodeId): Work {
    for (const number of this.#places.get(node)?.byNumber.keys() ?? []) {
      this.remove(node, number);
      yield;
    }
  }

  /** Calls those for whom something has come since. */
  callNext(): void {
    for (const group of this.#groups.values()) {
      if (group.written.size > 0 && this.#host.viewOf(group.id) === group.view) this.#callForWritten(group);
    }
  }

  #callForWritten(group: GroupLines): void {
    let keysLeft = WRITTEN_KEYS_MAX;
    for (const key of group.written) {
      group.written.delete(key);
      const lines = group.keys.get(key);
      if (lines?.mayWaitForReview(group.view, key) === true) group.passedOver.add(key);
      else for (const line of lines?.values() ?? []) this.#callFor(group, line);
      keysLeft -= 1;
      if (keysLeft === 0) break;
    }
    if (group.written.size > 0) this.#host.onWritten();
  }

  #callFor({ id, view, isInGracePeriod, calling }: GroupLines, line: KeyLine): void {
    if ((isInGracePeriod && !line.isOfReaders) || this.#host.viewOf(id) !== view) return;
    for (const waiter of line.callDue(this.#host.clock.monotonicMs())) this.#host.call(waiter);
    for (const waiter of line.newlyDue()) this.#host.tellDue(waiter);
    if (line.hasCalled) calling.add(line);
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
    for (const line of group.takeForReview()) {
      const late = line.review(this.#host.clock.monotonicMs());
      // Called for nothing, one that pauses after its misses would be late again and again.
      const mayFind = line.isOfReaders || line.countAvailable() > 0;
      if (mayFind) for (const waiter of late) this.#host.call(waiter);
      this.#callFor(group, line);
    }
  }

  #close(group: GroupLines): void {
    this.#forgetGroup(group);
    for (const { byNumber } of this.#places.values()) {
      for (const place of byNumber.values()) {
        if (place.group !== group) continue;
        this.#unregister(place);
        this.#host.sendAway(place);
      }
    }
  }
}
