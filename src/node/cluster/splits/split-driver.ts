/**
 * Drives the splits of strong keyspaces: what this node does for them (docs/adr/0024). Those of eventual ones have a
 * driver of their own (eventual-split-driver.ts).
 *
 * - as the leader of a partition that is replaced, it copies it (partition-copy.ts);
 * - as the leader of the metadata group, it has the new partitions take over once each old one is nearly copied, and the
 *   old ones deleted when nobody needs them any more.
 *
 * Nothing rests on these decisions being timely: a new partition opens when all it takes over is in its log.
 */
import type { Reply } from "../../../commands/reply.js";
import { makeArgs } from "../../../commands/types.js";
import { keyToText } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  keyspaceOf,
  META_GROUP,
  partitionId,
  type Term,
} from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import { type NodeCommandSpec } from "../../partition/node-commands.js";
import { retainReply } from "../../partition/retain-reply.js";
import { SPLIT_ASK, SPLIT_GIVEUP, SPLIT_OPEN, type SplitStage } from "../../partition/split-commands.js";
import { CHANGES_MAX } from "../../partition/split-source.js";
import type { StorageLag } from "../../replication/checkpoints.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { Groups } from "../../replication/groups.js";
import type { Keyspace } from "../map/cluster-map.js";
import { isRebalanceFast } from "../map/rebalance-pace.js";
import {
  type KeyspaceSplit,
  splitsIn,
  withGivenUp,
  withoutOrphans,
  withoutReplaced,
  withTakenOver,
} from "../map/split-map.js";
import type { MapReconciler } from "../map-reconciler.js";
import { CopyPace } from "./copy-pace.js";
import { type CopyHost, PartitionCopy } from "./partition-copy.js";
import { SentCollections } from "./sent-collections.js";

export interface SplitDriverHost {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly groups: Pick<Groups, "get" | "all" | "wake">;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
  readonly requests: {
    writeOwn(
      group: GroupId,
      command: NodeCommandSpec,
      args: ReturnType<typeof makeArgs>,
      level: "majority",
      sink: { onReply(reply: Reply): void },
    ): void;
  };
  readonly requestTimeoutMs: number;
  storageLag(): StorageLag;
}

const STEER_MS = 200;
/** New partitions may lose what they have with a majority: as long as the old ones are there, they are asked again. */
const LOOK_AGAIN_MS = 10_000;

export class SplitDriver {
  readonly #host: SplitDriverHost;
  readonly #pace: CopyPace;
  readonly #copies = new Map<GroupId, PartitionCopy>();
  /** Partitions whose copies are complete: in which term and when they were found to be. */
  readonly #copied = new Map<GroupId, { readonly term: number; readonly atMs: number }>();
  /** Of the partitions that are led here: what was sent in which split and term. */
  readonly #sent = new Map<GroupReplica, { into: KeyspaceId; term: Term; collections: SentCollections }>();
  #isSteering = false;
  #steeredMs = Number.NEGATIVE_INFINITY;
  /** Since when nobody has needed the old partitions, as far as this node knows. */
  readonly #idleSinceMs = new Map<KeyspaceId, number>();

  constructor(host: SplitDriverHost) {
    this.#host = host;
    this.#pace = new CopyPace(host.clock);
  }

  /** From time to time, and with each new map. */
  run(): void {
    const { clock, groups, logger, reconciler } = this.#host;
    const splits = splitsIn(reconciler.map).filter(({ source }) => source.consistency === "strong");
    this.#endPartsIn(splits);
    this.#forgetSentBeside(splits);
    for (const split of splits) this.#copyLed(split);
    const meta = groups.get(META_GROUP);
    const nowMs = clock.monotonicMs();
    const leadsMap = meta?.isLeader === true && meta.core.canServe;
    // Each partition is asked.
    const partitions = splits.reduce((sum, { target }) => sum + target.partitions, 0);
    if (!leadsMap || this.#isSteering || nowMs - this.#steeredMs < Math.max(STEER_MS, partitions)) return;
    if (splits.length === 0 && withoutOrphans(reconciler.map) === reconciler.map) return;
    this.#steeredMs = nowMs;
    this.#isSteering = true;
    this.#steer(splits)
      .catch((error: unknown) => {
        logger.debug("a split does not go on yet", { error: String(error) });
      })
      .finally(() => {
        this.#isSteering = false;
      });
  }

  #copyLed(split: KeyspaceSplit): void {
    const { source } = split;
    const nowMs = this.#host.clock.monotonicMs();
    for (const [partition, group] of this.#ledOf(source)) {
      const isUnderWay = this.#copies.has(group.id);
      if (isUnderWay && split.isTakenOver) this.#pace.hurry();
      const copied = this.#copied.get(group.id);
      const isDone = copied?.term === group.core.term && nowMs - copied.atMs < LOOK_AGAIN_MS;
      if (isUnderWay || isDone || !PartitionCopy.isDue(group, split)) continue;
      const copy = new PartitionCopy(group, partition, split, this.#copyHost(group, split));
      this.#copies.set(group.id, copy);
      const { term } = group.core;
      copy
        .run()
        .then(() => {
          const { isSealed = false } = group.machine.split.source ?? {};
          if (isSealed && group.core.term === term) {
            this.#copied.set(group.id, { term, atMs: this.#host.clock.monotonicMs() });
          }
        })
        .catch((error: unknown) => {
          this.#host.logger.error("a partition could not be copied", {
            group: group.id,
            error: String(error),
          });
        })
        .finally(() => this.#copies.delete(group.id));
    }
  }

  *#ledOf(keyspace: Keyspace): IterableIterator<[partition: number, group: GroupReplica]> {
    for (let partition = 0; partition < keyspace.partitions; partition += 1) {
      const group = this.#host.groups.get(groupOf(keyspace.id, partitionId(partition)));
      if (group?.isLeader === true && group.core.canServe) yield [partition, group];
    }
  }

  /** Another leader may have sent something else since. */
  #forgetSentBeside(splits: readonly KeyspaceSplit[]): void {
    for (const [group, { into, term, collections }] of this.#sent) {
      const isLed = group.isLeader && group.core.term === term;
      if (isLed && splits.some(({ target }) => target.id === into)) continue;
      collections.clear();
      this.#sent.delete(group);
    }
  }

  #copyHost(group: GroupReplica, split: KeyspaceSplit): CopyHost {
    const { clock, groups, logger, reconciler } = this.#host;
    const sent = this.#sent.get(group) ?? {
      into: split.target.id,
      term: group.core.term,
      collections: new SentCollections(group.machine.view.pages),
    };
    this.#sent.set(group, sent);
    return {
      clock,
      sent: sent.collections,
      splitNow: () => splitsIn(reconciler.map).find(({ target }) => target.id === split.target.id),
      write: async (...step) => await this.#write(...step),
      giveUp: async (key) => {
        await reconciler.editor.update((map) => withGivenUp(map, split.target.id));
        logger.warn("a keyspace is not split: large collections change faster than they can be copied", {
          keyspace: split.source.name,
          largest: keyToText(key),
        });
      },
      standAgain: (after) => {
        group.core.standAgain(after);
        groups.wake(group);
      },
      isPressed: () => this.#host.storageLag() !== "none",
      inTurn: async (isUrgent, step) =>
        await this.#pace.inTurn(isUrgent || isRebalanceFast(reconciler.map), step),
    };
  }

  /** Partitions that take part in a split that the map does not have, and never will again, go on without it. */
  #endPartsIn(splits: readonly KeyspaceSplit[]): void {
    const { groups, reconciler } = this.#host;
    const { keyspaces, nextKeyspace } = reconciler.map;
    const isOver = (into: KeyspaceId) =>
      into < nextKeyspace && !splits.some(({ target }) => target.id === into);
    for (const group of groups.all()) {
      const { source, target } = group.machine.split;
      if ((source === undefined && target === undefined) || !group.isLeader || !group.core.canServe) continue;
      const keyspace = keyspaceOf(group.id);
      if (source !== undefined && !source.isSealed && isOver(source.into) && !this.#copies.has(group.id)) {
        this.#write(group.id, SPLIT_GIVEUP, [SPLIT_GIVEUP.name, `${source.into}`]).catch(() => undefined);
      }
      // It has lost what it had taken over (lost-majority.ts), and those that it had it from are deleted.
      // Not so one that is being restored: it has yet to take over.
      if (
        target !== undefined &&
        isOver(keyspace) &&
        keyspaces.some((one) => one.id === keyspace && !one.restoring)
      ) {
        this.#write(group.id, SPLIT_OPEN, [SPLIT_OPEN.name]).catch(() => undefined);
      }
    }
  }

  // --- As the leader of the metadata group ---

  async #steer(splits: readonly KeyspaceSplit[]): Promise<void> {
    const { map, editor } = this.#host.reconciler;
    if (withoutOrphans(map) !== map) await editor.update(withoutOrphans);
    await Promise.all(
      splits.map(async (split) => {
        if (split.isTakenOver) await this.#removeReplaced(split);
        else await this.#takeOver(split);
      }),
    );
  }

  /** Once every partition is copied but for a little. */
  async #takeOver({ source, target }: KeyspaceSplit): Promise<void> {
    const { logger, reconciler } = this.#host;
    const stages = await this.#stagesOf(source, target);
    if (stages.has("BEHIND")) {
      await reconciler.editor.update((map) => withGivenUp(map, target.id));
      logger.warn("a keyspace is not split: more changes than can be copied", {
        keyspace: source.name,
        changesMax: CHANGES_MAX,
      });
    } else if (isOnly(stages, "READY")) {
      await reconciler.editor.update((map) => withTakenOver(map, target.id));
      logger.info("new partitions take over", { keyspace: source.name, partitions: target.partitions });
    }
  }

  /** Once the new partitions are complete, and whoever was told of the old ones late has had time to go on. */
  async #removeReplaced({ source, target }: KeyspaceSplit): Promise<void> {
    const { clock, logger, reconciler, requestTimeoutMs } = this.#host;
    const sinceMs = this.#idleSinceMs.get(source.id);
    // So long they still say what has become of what they were sent.
    if (sinceMs !== undefined && clock.monotonicMs() - sinceMs < requestTimeoutMs) return;
    const isOver =
      isOnly(await this.#stagesOf(target), "OPEN") && isOnly(await this.#stagesOf(source), "SEALED");
    if (!isOver) this.#idleSinceMs.delete(source.id);
    else if (sinceMs === undefined) this.#idleSinceMs.set(source.id, clock.monotonicMs());
    if (!isOver || sinceMs === undefined) return;
    await reconciler.editor.update((map) => withoutReplaced(map, source.id));
    this.#idleSinceMs.delete(source.id);
    logger.info("a keyspace is split", { keyspace: target.name, partitions: target.partitions });
  }

  /** Of all its partitions; `SILENT` when one cannot be asked. `into`: in that split, not in one that was called off. */
  async #stagesOf(
    { id, partitions }: Keyspace,
    into?: Keyspace,
  ): Promise<ReadonlySet<SplitStage | "SILENT">> {
    const words = into === undefined ? [SPLIT_ASK.name] : [SPLIT_ASK.name, `${into.id}`];
    const stages = await Promise.all(
      Array.from({ length: partitions }, async (_, partition) => {
        const group = groupOf(id, partitionId(partition));
        try {
          return (await this.#write(group, SPLIT_ASK, words)) as SplitStage;
        } catch (error) {
          if (error instanceof MinikeyError) return "SILENT";
          throw error;
        }
      }),
    );
    return new Set(stages);
  }

  async #write(
    group: GroupId,
    command: NodeCommandSpec,
    words: Parameters<typeof makeArgs>[0],
  ): Promise<Reply> {
    const reply = await new Promise<Reply>((resolve) => {
      const onReply = (given: Reply) => resolve(retainReply(given));
      this.#host.requests.writeOwn(group, command, makeArgs(words), "majority", { onReply });
    });
    if (reply instanceof MinikeyError) throw reply;
    return reply;
  }
}

const isOnly = (stages: ReadonlySet<SplitStage | "SILENT">, stage: SplitStage): boolean =>
  stages.size === 1 && stages.has(stage);
