/**
 * Drives the splits of eventual keyspaces: each node tells the map how far it has copied its replicas, and the leader of
 * the metadata group goes on with the next step when all have. Nothing rests on these decisions being timely: a node that
 * was away copies what it has when it is back, and the old partitions stay until then.
 */
import { META_GROUP, type NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Transport } from "../../../ports/transport.js";
import type { Groups } from "../../replication/groups.js";
import { Absences } from "../absences.js";
import type { ClusterMap } from "../map/cluster-map.js";
import { copyingIn, isCopiedSomewhere, withCopied, withCopyingAgain } from "../map/eventual-splits.js";
import { type KeyspaceSplit, splitsIn, withoutReplaced, withTakenOver } from "../map/split-map.js";
import type { MapReconciler } from "../map-reconciler.js";

/** How far this node's replicas are. */
export interface SplitReplicas {
  run(map: ClusterMap, splits: readonly KeyspaceSplit[]): void;
  /** What is left to copy takes a moment. */
  isReady(split: KeyspaceSplit): boolean;
  /** Some replica has not been copied to its end yet, or begins again. */
  isFarBehind(split: KeyspaceSplit): boolean;
  /** The old ones are not needed any more. */
  isOver(split: KeyspaceSplit): boolean;
}

export interface EventualSplitDriverHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transport: Pick<Transport, "isUp">;
  readonly groups: Pick<Groups, "get">;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
  readonly splitReplicas: SplitReplicas;
}

/** A change of the map, and what is logged when it is made. */
interface Step {
  readonly change: (map: ClusterMap) => ClusterMap;
  readonly message?: string;
}

/** The new partitions wait for a node that is away for so long before they take over. */
const ABSENT_MS = 10_000;

export class EventualSplitDriver {
  readonly #host: EventualSplitDriverHost;
  readonly #absences: Absences;
  #isWriting = false;

  constructor(host: EventualSplitDriverHost) {
    this.#host = host;
    this.#absences = new Absences(host.clock);
  }

  /** From time to time, and with each new map. */
  run(): void {
    const { self, groups, logger, reconciler, splitReplicas, transport } = this.#host;
    const { map } = reconciler;
    const splits = splitsIn(map).filter(({ source }) => source.consistency === "eventual");
    splitReplicas.run(map, splits);
    if (splits.length === 0) return;
    const members = map.members.map(({ id }) => id);
    this.#absences.look(members, (node) => node === self || transport.isUp(node));
    if (this.#isWriting) return;
    const meta = groups.get(META_GROUP);
    const leadsMap = meta?.isLeader === true && meta.core.canServe;
    for (const split of splits) {
      const step = this.#newsOf(map, split) ?? (leadsMap ? this.#nextStepOf(map, split) : undefined);
      if (step === undefined) continue;
      this.#isWriting = true;
      this.#take(step, split)
        .catch((error: unknown) => {
          logger.debug("a split does not go on yet", { error: String(error) });
        })
        .finally(() => {
          this.#isWriting = false;
        });
      return;
    }
  }

  async #take({ change, message }: Step, { target }: KeyspaceSplit): Promise<void> {
    const { logger, reconciler } = this.#host;
    await reconciler.editor.update(change);
    if (message !== undefined) logger.info(message, { keyspace: target.name, partitions: target.partitions });
  }

  /** What the map does not say yet of this node. */
  #newsOf(map: ClusterMap, split: KeyspaceSplit): Step | undefined {
    const { self, splitReplicas } = this.#host;
    const { source, target, isTakenOver } = split;
    const hidden = isTakenOver ? source : target;
    if (!copyingIn(map, hidden).includes(self)) {
      const isOutdated =
        hidden.copied?.includes(self) === true && !isTakenOver && splitReplicas.isFarBehind(split);
      return isOutdated ? { change: (newest) => withCopyingAgain(newest, hidden.id, self) } : undefined;
    }
    const hasCopied = isTakenOver ? splitReplicas.isOver(split) : splitReplicas.isReady(split);
    return hasCopied ? { change: (newest) => withCopied(newest, hidden.id, self) } : undefined;
  }

  /** When all nodes have said so. */
  #nextStepOf(map: ClusterMap, { source, target, isTakenOver }: KeyspaceSplit): Step | undefined {
    if (isTakenOver) {
      if (copyingIn(map, source).length > 0) return undefined;
      return { change: (newest) => withoutReplaced(newest, source.id), message: "a keyspace is split" };
    }
    const isWaitedFor = (node: NodeId) => this.#absences.silentMs(node) < ABSENT_MS;
    if (copyingIn(map, target).some(isWaitedFor) || !isCopiedSomewhere(target)) return undefined;
    return { change: (newest) => withTakenOver(newest, target.id), message: "new partitions take over" };
  }
}
