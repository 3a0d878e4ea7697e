/** Making and dropping keyspaces: the map is changed, and then this node is waited for to follow it. */

import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, groupOf, type NodeId, partitionId } from "../../core/ids.js";
import type { Database, KeyspaceInfo } from "../protocol/database.js";
import { notJoined } from "../protocol/refusal.js";
import { EVENTUAL_SPLITS, KEYSPACE_NUMBERS, type LogVersions, SPLITS } from "../replication/log-versions.js";
import { type Keyspace, numberOf } from "./map/cluster-map.js";
import { addKeyspace, addOnDemand, type MakingRules, withReplicas } from "./map/new-keyspace.js";
import { isPublic, withCalledOff, withSplit } from "./map/split-map.js";
import type { MapReconciler } from "./map-reconciler.js";
import { requireMoves } from "./member-changes.js";
import type { Router } from "./router.js";
import { changeAndSee } from "./seen-change.js";
import { EventualSplitDriver, type EventualSplitDriverHost } from "./splits/eventual-split-driver.js";
import { SplitDriver, type SplitDriverHost } from "./splits/split-driver.js";
import type { SplitRoom } from "./splits/split-room.js";

export interface KeyspacesParts extends SplitDriverHost, EventualSplitDriverHost {
  readonly groups: SplitDriverHost["groups"];
  readonly reconciler: MapReconciler;
  readonly router: Router;
  readonly versions: Pick<LogVersions, "olderThan">;
  readonly splitRoom: Pick<SplitRoom, "check">;
  /** For a keyspace that does not say. */
  readonly replicas: number;
  readonly partitions: number;
  /** Members that are inactive. */
  readonly awayNodes: () => readonly NodeId[];
  /** A replica of the group is open on this node. */
  isOpen(group: GroupId): boolean;
}

const LOOK_AGAIN_MS = 10;

export class Keyspaces {
  readonly #parts: KeyspacesParts;
  readonly #splits: SplitDriver;
  readonly #eventualSplits: EventualSplitDriver;

  constructor(parts: KeyspacesParts) {
    this.#parts = parts;
    this.#splits = new SplitDriver(parts);
    this.#eventualSplits = new EventualSplitDriver(parts);
  }

  /** From time to time, and with each new map: what this node does for those that are split. */
  run(): void {
    this.#splits.run();
    this.#eventualSplits.run();
  }

  /** As `Database.createKeyspace`. */
  async create(options: Parameters<Database["createKeyspace"]>[0]): Promise<KeyspaceInfo> {
    const { reconciler, replicas, partitions } = this.#parts;
    this.#expectMap();
    const wanted = {
      ...options,
      replicas: options.replicas ?? replicas,
      partitions: options.partitions ?? partitions,
    };
    const rules = await this.#makingRules();
    let next = reconciler.map;
    await reconciler.editor.update((map) => (next = addKeyspace(map, wanted, rules())));
    const made = next.keyspaces.find(({ name }) => name === options.name);
    assert(made !== undefined, "the map has the keyspace that was added");
    await this.#until(() => this.#isOpenOrGone(made) || undefined);
    return keyspaceInfo(made);
  }

  /** Resolves once this node knows a keyspace of the number, which is made if there is none. */
  async createOnDemand(number: number): Promise<void> {
    const { reconciler, router } = this.#parts;
    const rules = await this.#makingRules();
    await reconciler.editor.update((map) => addOnDemand(map, number, rules()));
    await this.#until(() => router.keyspaceByNumber(number));
  }

  /** As `Database.splitKeyspace`. */
  async split(name: string, partitions: number): Promise<void> {
    const { reconciler, router, versions } = this.#parts;
    this.#expectMap();
    const isStrong = router.keyspaceByName(name)?.consistency === "strong";
    const needed = isStrong ? SPLITS : EVENTUAL_SPLITS;
    const older = await this.#until(() => versions.olderThan(needed), notTold);
    const away = this.#parts.awayNodes();
    const target = withSplit(reconciler.map, name, partitions, older, away).keyspaces.at(-1);
    const source = router.keyspaceByName(name);
    if (source !== undefined && target !== undefined) {
      await this.#parts.splitRoom.check({ source, target, isTakenOver: false });
    }
    await changeAndSee(this.#parts, (map) => withSplit(map, name, partitions, older, away));
  }

  /** As `Database.cancelSplit`. */
  async cancelSplit(name: string): Promise<void> {
    this.#expectMap();
    await changeAndSee(this.#parts, (map) => withCalledOff(map, name));
  }

  /** As `Database.dropKeyspace`. */
  async drop(name: string): Promise<void> {
    const { reconciler } = this.#parts;
    this.#expectMap();
    // The map would take the name of a hidden one, too.
    if (reconciler.map.keyspaces.some((keyspace) => keyspace.name === name && !isPublic(keyspace))) {
      throw new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${name}'`);
    }
    const epoch = Number(await reconciler.change({ do: "drop-keyspace", name }));
    // Not until the name is gone: another keyspace may have it at once.
    await this.#until(() => reconciler.map.epoch >= epoch || undefined);
  }

  /** As `Database.alterKeyspace`. */
  async alter(name: string, { replicas }: { readonly replicas: number }): Promise<void> {
    const { reconciler, versions } = this.#parts;
    this.#expectMap();
    requireMoves(versions, reconciler.map, "the replicas of a keyspace");
    await changeAndSee(this.#parts, (map) => withReplicas(map, name, replicas));
  }

  /** Who is away is asked when the map is written: a node that has just started has heard more by then. */
  async #makingRules(): Promise<() => MakingRules> {
    const { versions, awayNodes } = this.#parts;
    const nodesWithout = await this.#until(() => versions.olderThan(KEYSPACE_NUMBERS), notTold);
    return () => ({ nodesWithout, away: awayNodes() });
  }

  /** A change would wait for the cluster to form, for as long as that takes. */
  #expectMap(): void {
    if (this.#parts.reconciler.map.epoch === 0) throw notJoined();
  }

  /** All replicas of it are open that this node is to hold; or somebody has dropped it already. */
  #isOpenOrGone({ id }: Keyspace): boolean {
    const { self, reconciler, router } = this.#parts;
    const keyspace = router.keyspaceById(id);
    if (keyspace === undefined) return reconciler.map.nextKeyspace > id;
    return keyspace.placement.every(
      (nodes, i) => !nodes.includes(self) || this.#parts.isOpen(groupOf(keyspace.id, partitionId(i))),
    );
  }

  async #until<T>(get: () => T | undefined, tooLate = notSeen): Promise<T> {
    const { clock, requestTimeoutMs } = this.#parts;
    const giveUpMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      const value = get();
      if (value !== undefined) return value;
      if (clock.monotonicMs() > giveUpMs) throw tooLate();
      await new Promise<void>((resolve) => {
        clock.after(LOOK_AGAIN_MS, resolve);
      });
    }
  }
}

const notSeen = (): MinikeyError =>
  new MinikeyError("OUTCOME_UNKNOWN", "the change is made, but this node has not seen it in time");

const notTold = (): MinikeyError =>
  new MinikeyError("NOT_READY", "a node has yet to say what it can take part in");

export function keyspaceInfo(keyspace: Keyspace): KeyspaceInfo;
export function keyspaceInfo(keyspace: Keyspace | undefined): KeyspaceInfo | undefined;
export function keyspaceInfo(keyspace: Keyspace | undefined): KeyspaceInfo | undefined {
  if (keyspace === undefined) return undefined;
  const { id, name, consistency, storage, replicas, partitions, former = [] } = keyspace;
  const info = { id, number: numberOf(keyspace), name, consistency, storage, replicas, partitions };
  return former.length === 0 ? info : { ...info, formerIds: former.map((one) => one.id) };
}
