/**
 * A member's side of a recovery (recovery.ts): says how far its replicas are, stops hearing who is given up, and has a
 * replica go on alone when it is told to.
 */
import { keyspaceOf, META_GROUP, type NodeId, partitionOf, type ReplicaId, term } from "../../../core/ids.js";
import type { Disk } from "../../../ports/disk.js";
import type { Logger } from "../../../ports/logger.js";
import type { Greeting } from "../../../ports/transport.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { Groups } from "../../replication/groups.js";
import type { ClusterView } from "../cluster-view.js";
import type { Identity } from "../identity.js";
import { memberReplica } from "../map/cluster-map.js";
import type { MapReconciler } from "../map-reconciler.js";
import { GivenUp } from "./given-up.js";
import { hasLostMajority, type ReplicaLog, replicasLeft } from "./lost-majority.js";
import {
  encodeRecoveryAnswer,
  parseRecoveryQuestion,
  type RecoveryAnswer,
  type RecoveryQuestion,
  type Survivor,
} from "./recovery-questions.js";

export interface RecoveryOrdersParts {
  readonly self: NodeId;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly view: Pick<ClusterView, "stateOf" | "forgetLeaders" | "filled">;
  readonly groups: Groups;
  readonly reconciler: Pick<MapReconciler, "map">;
  /** This node's own. */
  readonly identity: () => Identity;
  /** Partitions may have lost what they have answered: nothing that is under way to them can go on. */
  readonly startRequestsAnew: () => void;
}

export class RecoveryOrders {
  readonly #parts: RecoveryOrdersParts;
  readonly #givenUp: GivenUp;

  constructor(parts: RecoveryOrdersParts) {
    this.#parts = parts;
    this.#givenUp = new GivenUp(parts.disk);
  }

  /** Before anybody is heard. Rejects with `DATA_CORRUPT`. */
  async load(): Promise<void> {
    const { identity, logger } = this.#parts;
    await this.#givenUp.load(identity().clusterId);
    const names = [...this.#givenUp.names].join(", ");
    if (names !== "") logger.warn("nothing is heard of nodes that `minikey node recover` gave up", { names });
  }

  /** Whether nothing is to be taken from that node. */
  isGivenUp(node: NodeId): boolean {
    return this.#givenUp.has(node);
  }

  /** Has been heard a moment ago. */
  isThere(node: NodeId): boolean {
    const { self, view } = this.#parts;
    return node === self || (!this.isGivenUp(node) && view.stateOf(node) !== "inactive");
  }

  /** From time to time. */
  run(): void {
    const { groups, logger, reconciler } = this.#parts;
    this.#givenUp
      .lift(reconciler.map, async () => await groups.get(META_GROUP)?.recordCommitted())
      .catch((error: unknown) => logger.warn("cannot forget lost nodes yet", { error: String(error) }));
  }

  /** Undefined for a question of another kind. */
  async onQuestion(from: Greeting, text: string): Promise<string | undefined> {
    const question = parseRecoveryQuestion(text);
    if (question === undefined) return undefined;
    const { clusterId } = this.#parts.identity();
    const isMember = from.stage === "formed" && from.clusterId === clusterId && !this.isGivenUp(from.nodeId);
    if (question.clusterId !== clusterId || !isMember) {
      return encodeRecoveryAnswer({ answer: "refused", reason: "it belongs to another cluster" });
    }
    return encodeRecoveryAnswer(await this.answer(question));
  }

  async answer(question: RecoveryQuestion): Promise<RecoveryAnswer> {
    const { groups, identity, reconciler, startRequestsAnew, view } = this.#parts;
    if (question.ask === "logs") {
      const { epoch, members } = reconciler.map;
      const hears = members.map(({ id }) => id).filter((id) => this.isThere(id));
      const asked = [...groups.all()].filter(({ id }) => keyspaceOf(id) === question.keyspace);
      return { answer: "logs", epoch, hears, logs: asked.map(logOf) };
    }
    if (question.ask === "give-up") {
      await this.#givenUp.add(identity().clusterId, question.lost);
      view.forgetLeaders(this.#givenUp.names);
      startRequestsAnew();
      return { answer: "done" };
    }
    const strange = question.survivors.find(({ group, replica }) => groups.get(group)?.replica !== replica);
    if (strange !== undefined) {
      return { answer: "refused", reason: `it does not have that replica of group ${strange.group}` };
    }
    for (const survivor of question.survivors) this.#leadAlone(survivor);
    return { answer: "done" };
  }

  /** Told twice, it does so once. */
  #leadAlone({ group: id, after }: Survivor): void {
    const { groups, logger } = this.#parts;
    const group = groups.get(id);
    if (group === undefined || !hasLostMajority(group.core.configuration, this.#left(group))) return;
    if (!group.core.leadAlone(term(after))) return;
    groups.wake(group);
    logger.warn("recovery: the replica here goes on alone", { group: id, entries: group.core.lastIndex });
  }

  /** Whoever may be in the group, as far as this node knows. */
  #left({ id }: GroupReplica): readonly ReplicaId[] {
    const { map } = this.#parts.reconciler;
    const without = this.#givenUp.names;
    if (id === META_GROUP) return map.members.filter((member) => !without.has(member.id)).map(memberReplica);
    const keyspace = map.keyspaces.find((one) => one.id === keyspaceOf(id));
    return keyspace === undefined ? [] : replicasLeft(map, keyspace, partitionOf(id), without);
  }
}

function logOf({ id, replica, core }: GroupReplica): ReplicaLog {
  const { term: now, lastTerm, lastIndex, configuration } = core.status();
  const { voters, votersOutgoing } = configuration;
  return { group: id, replica, term: now, lastTerm, lastIndex, members: { voters, votersOutgoing } };
}
