/** Draining and removing members, at the wish of whoever runs the cluster. The map is changed; what it says then happens. */
import { MinikeyError } from "../../core/errors.js";
import { groupOf, META_GROUP, type NodeId, partitionId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { FormatsInfo, RebalancePace } from "../protocol/database.js";
import { notJoined } from "../protocol/refusal.js";
import type { Groups } from "../replication/groups.js";
import { type LogVersions, MOVES } from "../replication/log-versions.js";
import type { ClusterView } from "./cluster-view.js";
import { type ClusterMap, type Keyspace, memberReplica } from "./map/cluster-map.js";
import { memberNamed, withDraining, withoutMember } from "./map/members.js";
import { holdersIn } from "./map/moved-partitions.js";
import { rebalancePaceOf, withRebalancePace } from "./map/rebalance-pace.js";
import type { MapReconciler } from "./map-reconciler.js";
import { changeAndSee } from "./seen-change.js";
import { finishUpgrade, formatsInfo, holdFormats, upgradeFirst } from "./upgrade.js";

export interface MemberChangesParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly groups: Pick<Groups, "get">;
  readonly view: Pick<ClusterView, "stateOf" | "led" | "filled">;
  readonly versions: LogVersions;
  readonly reconciler: Pick<MapReconciler, "map" | "editor" | "replicaOn">;
}

/** For the vote of a member to go to another, and for partitions that are just leaving it to do so. */
const LEAVE_TIMEOUT_MS = 10_000;
const LOOK_AGAIN_MS = 20;

/** Throws `MinikeyError` unless partitions can move. `lost`: a node that will never read of it. */
export function requireMoves(
  versions: Pick<LogVersions, "olderThan">,
  map: ClusterMap,
  whatElse: string,
  lost?: NodeId,
): void {
  const older = versions.olderThan(MOVES)?.filter((id) => id !== lost);
  if (older === undefined) {
    throw new MinikeyError("NOT_READY", "a node has yet to say which version it runs");
  }
  if (older.length === 0) return;
  throw new MinikeyError(
    "UNSUPPORTED",
    `${whatElse} stay as they are while nodes run an earlier release, or may go back to one: ${upgradeFirst(map, older)}`,
  );
}

export class MemberChanges {
  readonly #parts: MemberChangesParts;

  constructor(parts: MemberChangesParts) {
    this.#parts = parts;
  }

  /** Resolves when the map says so; its replicas move after that. */
  async drain(
    id: NodeId,
    options: { readonly isDraining: boolean; readonly isForced: boolean },
  ): Promise<void> {
    this.#requireMoves();
    const rules = { ...options, isActive: this.#isActive };
    await this.#parts.reconciler.editor.update((map) => withDraining(map, id, rules));
  }

  /** Resolves when the node is no member any more. A removal that is refused leaves the node as it was. */
  async remove(id: NodeId, isForced: boolean): Promise<void> {
    const { reconciler, versions, view } = this.#parts;
    // Died during an upgrade. What moves votes is not written while it is a member: so it goes in one step, votes and all.
    const isLost = isForced && versions.unawareOf(MOVES).includes(id);
    if (isLost && view.stateOf(id) === "active") throw isOldAndThere(id);
    this.#requireMoves(isLost ? id : undefined);
    const isActive = this.#isActive;
    const votersOf = (keyspace: Keyspace, partition: number) => this.#votersOf(keyspace, partition);
    const isFilled = (keyspace: Keyspace, partition: number, node: NodeId) =>
      view.filled.has(reconciler.map, keyspace, partition, node);
    const rules = { isForced, isActive, votersOf, isFilled };
    // Somebody else may remove it meanwhile, and another node join under its name: that one stays.
    let number = memberNamed(reconciler.map, id)?.number;
    const isMeant = (map: ClusterMap) => memberNamed(map, id)?.number === number;
    let isMarked = false;
    try {
      const mark = (map: ClusterMap): ClusterMap => {
        withoutMember(map, id, rules);
        if (number !== undefined && !isMeant(map)) throw hasComeAnew(id);
        number = memberNamed(map, id)?.number;
        // Whoever votes on the map gives that up first: without him his vote would be waited for.
        const next = withDraining(map, id, { isDraining: true, isForced: true, isActive });
        isMarked = next !== map;
        return next;
      };
      if (!isLost) await reconciler.editor.update(mark);
      await this.#untilTaken(async () => {
        if (!isLost && isMeant(reconciler.map) && this.#votes(id)) throw stillVotes(id);
        await reconciler.editor.update((map) =>
          isMeant(map) ? withoutMember(map, id, { ...rules, isFinal: !isLost }) : map,
        );
      });
    } catch (error) {
      if (isMarked) await this.#unmark(id, isMeant);
      throw error;
    }
  }

  async #unmark(id: NodeId, isMeant: (map: ClusterMap) => boolean): Promise<void> {
    const rules = { isDraining: false, isForced: false, isActive: this.#isActive };
    try {
      await this.#parts.reconciler.editor.update((map) =>
        isMeant(map) ? withDraining(map, id, rules) : map,
      );
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      throw new MinikeyError(
        "OUTCOME_UNKNOWN",
        `${id} may have been removed, or be marked as draining: \`minikey node list\` says so, and ` +
          `\`minikey node drain ${id} --cancel\` takes the mark back`,
      );
    }
  }

  readonly #isActive = (node: NodeId): boolean =>
    node === this.#parts.self || this.#parts.view.stateOf(node) === "active";

  /** As the group's leader has said last. */
  #votersOf(keyspace: Keyspace, partition: number): readonly (NodeId | undefined)[] {
    const { reconciler, view } = this.#parts;
    const group = groupOf(keyspace.id, partitionId(partition));
    const nodes = holdersIn(keyspace, partition);
    const { voters = [] } = view.led(group) ?? {};
    return voters.map((voter) => nodes.find((node) => reconciler.replicaOn(node, group) === voter));
  }

  get rebalancePace(): RebalancePace {
    return rebalancePaceOf(this.#parts.reconciler.map);
  }

  async setRebalancePace(pace: RebalancePace): Promise<void> {
    this.#requireJoined();
    await changeAndSee(this.#parts, (map) => withRebalancePace(map, pace));
  }

  async holdFormats(): Promise<void> {
    await holdFormats(this.#parts);
  }

  async finishUpgrade(): Promise<void> {
    await finishUpgrade(this.#parts);
  }

  /** For `ClusterStatus`. */
  get formats(): FormatsInfo {
    return formatsInfo(this.#parts);
  }

  /** A change would wait for the cluster to form, for as long as that takes. */
  #requireJoined(): void {
    if (this.#parts.reconciler.map.epoch === 0) throw notJoined();
  }

  #requireMoves(lost?: NodeId): void {
    this.#requireJoined();
    requireMoves(this.#parts.versions, this.#parts.reconciler.map, "members", lost);
  }

  /** Tries again what is refused for the moment: partitions that move may need the node until they have moved. */
  async #untilTaken(change: () => Promise<void>): Promise<void> {
    const { clock } = this.#parts;
    const giveUpMs = clock.monotonicMs() + LEAVE_TIMEOUT_MS;
    for (;;) {
      try {
        await change();
        return;
      } catch (error) {
        const isRefused = error instanceof MinikeyError && REFUSALS.has(error.code);
        if (!isRefused || clock.monotonicMs() > giveUpMs) throw error;
      }
      await new Promise<void>((resolve) => {
        clock.after(LOOK_AGAIN_MS, resolve);
      });
    }
  }

  /** As of what this node knows to be committed. */
  #votes(id: NodeId): boolean {
    const { groups, reconciler } = this.#parts;
    const member = memberNamed(reconciler.map, id);
    const meta = groups.get(META_GROUP);
    if (member === undefined || meta === undefined) return false;
    const { voters, votersOutgoing } = meta.machine.configuration;
    return [...voters, ...votersOutgoing].includes(memberReplica(member));
  }
}

const REFUSALS: ReadonlySet<string> = new Set(["BAD_REQUEST", "CONFLICT"]);

const stillVotes = (id: NodeId): MinikeyError =>
  new MinikeyError(
    "CONFLICT",
    `${id} still votes on the cluster map, as too few other nodes could: start those that are down, or remove them first`,
  );

const isOldAndThere = (id: NodeId): MinikeyError =>
  new MinikeyError(
    "UNSUPPORTED",
    `${id} runs an earlier release, which does not know of members that leave: upgrade it first, or stop it for good`,
  );

const hasComeAnew = (id: NodeId): MinikeyError =>
  new MinikeyError(
    "CONFLICT",
    `the node that was ${id} has left, and another has joined under its name: ask again if that one is to be removed`,
  );
