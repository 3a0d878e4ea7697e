/**
 * A member's side of a node that comes back with another disk: has the map give it a new incarnation, and tells it.
 * Asked again for the same disk, it gives the same.
 *
 * A node that is to be rebuilt still has its data. It is told to keep it while the rest may need it: while a group
 * that it holds has no leader, and with the leader no majority, without it. Whether the map can be changed without
 * it is shown by the change itself.
 */
import { type GroupId, groupOf, META_GROUP, type NodeId, partitionId } from "../../../core/ids.js";
import type { Logger } from "../../../ports/logger.js";
import type { Transport } from "../../../ports/transport.js";
import { encodeNoteFrame } from "../../protocol/peer-frames.js";
import type { ClusterView, Note } from "../cluster-view.js";
import type { Keyspace, Member } from "../map/cluster-map.js";
import { countedIn, holdersIn } from "../map/moved-partitions.js";
import type { MapReconciler } from "../map-reconciler.js";

/** A replica on an empty disk may need this very node to be filled. */
const FILL_ADVICE =
  ": start it without --rebuild until the others are filled, or empty its directory to give up what only it has";

export class Readmission {
  readonly #reconciler: Pick<MapReconciler, "map" | "change">;
  readonly #view: Pick<ClusterView, "presentLeaderOf" | "stateOf" | "filled">;
  readonly #transport: Transport;
  readonly #logger: Logger;

  constructor(
    reconciler: Pick<MapReconciler, "map" | "change">,
    view: Pick<ClusterView, "presentLeaderOf" | "stateOf" | "filled">,
    transport: Transport,
    logger: Logger,
  ) {
    this.#reconciler = reconciler;
    this.#view = view;
    this.#transport = transport;
    this.#logger = logger;
  }

  onRejoin(from: NodeId, { disk, rebuild }: Extract<Note, { kind: "rejoin" }>): void {
    const obstacle = rebuild === true ? this.#whyNeeded(from, disk) : undefined;
    if (obstacle !== undefined) {
      this.#logger.warn("a node is to be rebuilt, but its data may be needed", {
        node: from,
        reason: obstacle,
      });
      this.#note(from, { kind: "rejoin-refused", disk, reason: obstacle });
      return;
    }
    const known = this.#reconciler.map.members.find((member) => member.id === from);
    if (known === undefined) {
      // Left without an answer, it asks whether it was removed (rebuild.ts); a refusal would have it wait for good.
      if (rebuild === true) return;
      this.#note(from, {
        kind: "rejoin-refused",
        disk,
        reason: `the cluster has no member ${from}: with --join it can enter it`,
      });
      return;
    }
    const { incarnation: before } = known;
    // This node may be behind: what it has found to be there without that node must be all that there is.
    const asOf = rebuild === true ? { epoch: this.#reconciler.map.epoch } : {};
    this.#reconciler.change({ do: "replace", id: from, disk, incarnation: before, ...asOf }).then(
      (reply) => {
        if (!Array.isArray(reply)) {
          const reason = `the cluster has given the place of ${from} to another disk: empty the directory`;
          this.#note(from, { kind: "rejoin-refused", disk, reason });
          return;
        }
        const [memberNumber, incarnation] = reply as readonly number[];
        this.#logger.info("a member has come back with another disk", { node: from, incarnation });
        this.#note(from, { kind: "rejoined", disk, memberNumber, incarnation });
      },
      (error: unknown) => {
        const reason = String(error);
        this.#logger.warn("a member could not be given another disk yet", { node: from, error: reason });
        if (rebuild === true) this.#note(from, { kind: "rejoin-refused", disk, reason });
      },
    );
  }

  /** The member was started with a disk that the cluster has given up: it would wait for ever to be heard. */
  onReplaced({ id, incarnation }: Member): void {
    const isTold = this.#note(id, { kind: "replaced", incarnation });
    if (isTold)
      this.#logger.error("a node was started with a disk that the cluster has replaced", { node: id });
  }

  /** Why the data of `node`, which takes part in nothing now, may be needed; undefined when the rest has it all. */
  #whyNeeded(node: NodeId, disk: string): string | undefined {
    const { map } = this.#reconciler;
    if (map.members.some((member) => member.id === node && member.disk === disk)) return undefined;
    const isWithout = (group: GroupId) => {
      const leader = this.#view.presentLeaderOf(group);
      return leader !== undefined && leader !== node;
    };
    if (!isWithout(META_GROUP)) return "the cluster map has no leader without that node";
    for (const keyspace of map.keyspaces) {
      const { id, name, consistency } = keyspace;
      const isEventual = consistency === "eventual";
      const needed = keyspace.placement.findIndex((_, i) => {
        if (!holdersIn(keyspace, i).includes(node)) return false;
        return !(isEventual
          ? this.#areOthersWhole(keyspace, i, node)
          : isWithout(groupOf(id, partitionId(i))));
      });
      const lacks = isEventual ? "is not all heard from and filled" : "has no leader";
      const advice = isEventual ? FILL_ADVICE : "";
      if (needed >= 0) return `partition ${needed} of keyspace '${name}' ${lacks} without that node${advice}`;
    }
    return undefined;
  }

  /** Whether others count, and all of them are there with their data: what a majority has, one of these has. */
  #areOthersWhole(keyspace: Keyspace, partition: number, without: NodeId): boolean {
    const view = this.#view;
    const others = countedIn(keyspace, partition).filter((node) => node !== without);
    const isWhole = (node: NodeId) =>
      view.stateOf(node) === "active" && view.filled.has(this.#reconciler.map, keyspace, partition, node);
    return others.length > 0 && others.every(isWhole);
  }

  #note(to: NodeId, note: Note): boolean {
    return this.#transport.send(to, encodeNoteFrame(JSON.stringify(note)));
  }
}
