/**
 * The leader's side of writes: what becomes a proposal, and what is not taken, now or here.
 *
 * A batch that is refused here is certainly not in a log: whoever sent it keeps it and tries again until its time
 * is over.
 */
import type { CommandSpec } from "../../../commands/types.js";
import type { Bytes } from "../../../core/bytes.js";
import { type GroupId, META_GROUP, type NodeId, type ReplicaId } from "../../../core/ids.js";
import type { Transport } from "../../../ports/transport.js";
import { firstOpcode } from "../../partition/batch.js";
import type { NodeCommandSpec } from "../../partition/node-commands.js";
import type { StorageLag } from "../../replication/checkpoints.js";
import type { ClusterTime } from "../../replication/cluster-time.js";
import type { GroupReplica } from "../../replication/group-replica.js";

export interface ProposalsHost {
  readonly self: NodeId;
  readonly transport: Transport;
  readonly time: Pick<ClusterTime, "nowMs" | "isSettled">;
  replica(group: GroupId): GroupReplica | undefined;
  nodeOf(replica: ReplicaId): NodeId | undefined;
  readonly writeSpecOf: (opcode: number) => CommandSpec | NodeCommandSpec | undefined;
  /** How far this node's disk is behind the writes. */
  storageLag(): StorageLag;
}

/** Told of a batch that had to wait, and was not proposed after all. */
export type OnLeft = (batch: Bytes, status: "not-leader" | "overloaded") => void;

export class Proposals {
  readonly #host: ProposalsHost;
  /** What waits to be proposed, in its order, by group: while a backup takes its moment. */
  readonly #paused = new Map<GroupId, Bytes[]>();

  constructor(host: ProposalsHost) {
    this.#host = host;
  }

  propose(group: GroupId, batch: Bytes): "proposed" | "not-leader" | "overloaded" {
    const replica = this.#host.replica(group);
    // Without a majority in reach a proposal would only make the outcome uncertain.
    if (replica === undefined || !replica.isLeader || !this.reachesMajority(replica)) return "not-leader";
    // Nothing is stamped by a clock that nobody has confirmed. The map has no use for the time, and comes first.
    if (group !== META_GROUP && !this.#host.time.isSettled) return "not-leader";
    const lag = this.#host.storageLag();
    if (lag !== "none" && this.#mustWait(group, batch, lag)) return "overloaded";
    const waiting = this.#paused.size === 0 ? undefined : this.#paused.get(group);
    if (waiting !== undefined) {
      waiting.push(batch);
      return "proposed";
    }
    const result = replica.propose(batch);
    if (result.ok) return "proposed";
    return result.reason === "overloaded" ? "overloaded" : "not-leader";
  }

  /** From now on nothing is proposed to the group, and nobody is told. False when that is so already. */
  pause(group: GroupId): boolean {
    if (this.#paused.has(group)) return false;
    this.#paused.set(group, []);
    return true;
  }

  /** What waits is proposed, and what comes. */
  resume(group: GroupId, onLeft: OnLeft): void {
    const waiting = this.#paused.get(group) ?? [];
    this.#paused.delete(group);
    for (const batch of waiting) {
      const status = this.propose(group, batch);
      if (status !== "proposed") onLeft(batch, status);
    }
  }

  /**
   * What keeps the cluster going does not wait for the disk: the map, numbers that must be used, and, while there
   * is room, the steps of transactions, which hold keys.
   */
  #mustWait(group: GroupId, batch: Bytes, lag: StorageLag): boolean {
    const opcode = firstOpcode(batch);
    if (group === META_GROUP || opcode === undefined) return false;
    const spec = this.#host.writeSpecOf(opcode);
    const isStep = spec !== undefined && "apply" in spec && spec.ignoresLocks;
    return !isStep || lag === "far";
  }

  /** Whether enough of the replicas can be heard to commit anything. */
  reachesMajority(replica: GroupReplica): boolean {
    const { voters, votersOutgoing } = replica.core.configuration;
    return this.#reachesMajorityOf(voters) && this.#reachesMajorityOf(votersOutgoing);
  }

  #reachesMajorityOf(voters: readonly ReplicaId[]): boolean {
    if (voters.length === 0) return true;
    let reached = 0;
    for (const voter of voters) {
      const node = this.#host.nodeOf(voter);
      if (node !== undefined && (node === this.#host.self || this.#host.transport.isUp(node))) reached += 1;
      if (reached > voters.length / 2) return true;
    }
    return false;
  }
}
