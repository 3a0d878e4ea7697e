/** How commands count in the order of their context (protocol/context-order.ts), by where they are carried out. */
import type { Args, CommandSpec } from "../../../commands/types.js";
import { TURN_WEIGHT_MAX, weightOn } from "../../../commands/weight.js";
import type { GroupId } from "../../../core/ids.js";
import { groupIn, type Route } from "../../cluster/router.js";
import type { CommandKind, ContextOrder } from "../../protocol/context-order.js";
import type { Requests } from "../requests.js";
import { partitionFor } from "./admission.js";

export interface CommandKindsParts {
  readonly requests: Pick<Requests, "mayLogReads" | "readsHere" | "replica">;
  readonly eventual: {
    /** Whether the command needs not wait for others of its context on the same partition, nor they for it. */
    isDirect(spec: CommandSpec, group: GroupId, route: Route): boolean;
    /** The same for a command in several partitions. */
    isDirectInAll(spec: CommandSpec, args: Args, route: Route): boolean;
    /** Whether a command in several partitions takes many turns, in which no other of its context may run. */
    isSliced(spec: CommandSpec, args: Args): boolean;
    /** Whether a write to the partition would overtake some that were passed on. */
    hasWritesLeft(group: GroupId, route: Route): boolean;
    /** Whether some command waits for replicas: a write that needs fewer would not. */
    hasRetries(): boolean;
  };
}

export class CommandKinds {
  readonly #parts: CommandKindsParts;

  constructor(parts: CommandKindsParts) {
    this.#parts = parts;
  }

  /**
   * As `partitionFor`. A read that is too heavy for one turn goes to the coordinator, which takes it in steps, as if its keys
   * lay in several partitions.
   */
  partitionOf(spec: CommandSpec, args: Args, route: Route): number {
    const partition = partitionFor(spec, args, route);
    if (spec.steps === undefined || spec.access !== "read" || partition === -1) return partition;
    const machine = this.#parts.requests.replica(groupIn(route.keyspace, partition))?.readable;
    if (machine === undefined || route.guarantee === "stale") return partition;
    return weightOn(machine.view, spec, args) > TURN_WEIGHT_MAX ? -1 : partition;
  }

  /** `partition`: that of all its keys, −1 when there are several or none. */
  kindOf(spec: CommandSpec, args: Args, partition: number, route: Route, order: ContextOrder): CommandKind {
    if (spec.isStaged) return "script";
    if (route.eventual !== undefined && spec.access === "write") {
      const { lastWriteLevel = route.eventual.write } = order;
      if (lastWriteLevel !== route.eventual.write && this.#mayHaveWaitingWrites(order)) return "alone";
    }
    if (route.eventual !== undefined && this.#mayOvertake(partition, route, order)) return "alone";
    if (route.eventual !== undefined && partition === -1)
      return this.#kindOfWideEventual(spec, args, route, order);
    const kind = kindOf(spec, partition, this.#hasPlace(spec, partition, route, order));
    const mayBeTransaction = spec.routing === "transaction" || spec.steps !== undefined;
    if (mayBeTransaction && partition === -1) return "slots-write";
    const knowsSlots = route.eventual === undefined && (spec.keys.first > 0 || spec.routing === "query");
    // Where nothing but queries is asked for, nobody need know which slots they are about. A stale one has to wait until
    // earlier writes are applied here, also those that had no place.
    const needsSlots = order.hasHadPlaces || spec.routing !== "query" || route.guarantee === "stale";
    if (kind !== "wide-read" || !knowsSlots || !needsSlots) return kind;
    return spec.routing === "query" ? "query" : "slots-read";
  }

  /** Of a command that has started as `kind`: it may have lost the place that it had in the partitions of before. */
  kindNow(spec: CommandSpec, partition: number, kind: CommandKind, route: Route): CommandKind {
    const isDivided = kind === "write" && partition === -1 && spec.routing === "transaction";
    return isDivided && route.eventual === undefined ? "slots-write" : kind;
  }

  #kindOfWideEventual(spec: CommandSpec, args: Args, route: Route, order: ContextOrder): CommandKind {
    if (this.#parts.eventual.isSliced(spec, args)) return "alone";
    const isWrite = spec.access === "write";
    // A read that has nothing to wait for is quicker as a whole.
    const wantsPlaces = isWrite || order.hasOpenWrites || order.hasOpenReads || order.hasWaiting;
    if (wantsPlaces && this.#parts.eventual.isDirectInAll(spec, args, route))
      return isWrite ? "write" : "read";
    return kindOf(spec, -1, false);
  }

  /** Writes that wait, are passed on or are tried again keep their order only within a level. */
  #mayHaveWaitingWrites(order: ContextOrder): boolean {
    return order.hasWaiting || (order.hasWideWrites && this.#parts.eventual.hasRetries());
  }

  /** Writes of the context may be among those that are left, and nothing waits for them so far. */
  #mayOvertake(partition: number, route: Route, order: ContextOrder): boolean {
    if (!order.hasWideWrites || order.hasWaiting) return false;
    const { keyspace } = route;
    const [first, last] = partition === -1 ? [0, keyspace.partitions - 1] : [partition, partition];
    for (let i = first; i <= last; i += 1) {
      if (this.#parts.eventual.hasWritesLeft(groupIn(keyspace, i), route)) return true;
    }
    return false;
  }

  /** Whether the command has its place among those of its context, in each of its partitions, without waiting for them. */
  #hasPlace(spec: CommandSpec, partition: number, route: Route, order: ContextOrder): boolean {
    if (partition === -1) return spec.routing === "sum" && spec.access === "write";
    const group = groupIn(route.keyspace, partition);
    if (route.eventual !== undefined) return this.#parts.eventual.isDirect(spec, group, route);
    if (spec.access === "write") return true;
    // Of several keys one may be locked by a transaction while another is written.
    if (spec.keys.first !== spec.keys.last) return false;
    return this.#parts.requests.readsHere(group) || !order.hasOpenWrites || this.#mayBeLogged(route);
  }

  /** Else a lane would take a round whenever a read follows a write, or a write a read, on whichever keys. */
  #mayBeLogged({ guarantee, level }: Route): boolean {
    return guarantee === "linearizable" && level === "majority" && this.#parts.requests.mayLogReads;
  }
}

/** Without regard to slots. `hasPlace`: it has its place in its partitions at once. */
export function kindOf(spec: CommandSpec, partition: number, hasPlace: boolean): CommandKind {
  if (partition === -1 && (spec.routing === "transaction" || spec.routing === "all")) return "alone";
  if (spec.access === "write") return hasPlace ? "write" : "wide-write";
  return hasPlace ? "read" : "wide-read";
}
