/**
 * A member's side of a node that asks to be taken in (join.ts): looks whether it is where it says, and has the cluster map
 * give it a place. Asked again for the same disk, it gives the same.
 *
 * A node that comes with a member's name has lost its disk, when that member is gone: then it gets the next incarnation, as
 * in readmission.ts. While the member is there, or has the only copy of a partition, the name is taken.
 */
import { MinikeyError } from "../../../core/errors.js";
import { groupOf, type NodeId, partitionId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Greeting, Transport } from "../../../ports/transport.js";
import { type LogVersions, MOVES } from "../../replication/log-versions.js";
import type { ClusterView } from "../cluster-view.js";
import type { Identity } from "../identity.js";
import { type ClusterMap, foundersIn, type Keyspace, type Member } from "../map/cluster-map.js";
import { hasLeft, memberNamed, partitionsOf, withMember } from "../map/members.js";
import { countedIn } from "../map/moved-partitions.js";
import type { MapReconciler } from "../map-reconciler.js";
import type { PeerRegistry } from "../peer-registry.js";
import { type ClusterAnswer, type ClusterQuestion, parseAnswer, parseQuestion } from "../questions.js";
import { upgradeFirst } from "../upgrade.js";

export interface AdmissionParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly transport: Pick<Transport, "ask">;
  readonly view: Pick<ClusterView, "stateOf" | "led">;
  readonly peers: Pick<PeerRegistry, "isOwn">;
  readonly versions: Pick<LogVersions, "olderThan">;
  readonly reconciler: Pick<MapReconciler, "map" | "editor" | "change" | "replicaOn">;
  /** This node's own. */
  readonly identity: () => Identity;
}

/** Whoever is there has been heard by then. */
const HEARD_AFTER_MS = 5_000;

type JoinQuestion = Extract<ClusterQuestion, { ask: "join" }>;

export class Admission {
  readonly #parts: AdmissionParts;
  readonly #startedMs: number;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
  }

  async onQuestion(from: Greeting, text: string): Promise<string> {
    return JSON.stringify(await this.#answer(from, parseQuestion(text)));
  }

  async #answer(from: Greeting, question: ClusterQuestion | undefined): Promise<ClusterAnswer> {
    if (question === undefined) return refused("this version does not know that question", true);
    const { identity, reconciler } = this.#parts;
    if (question.ask === "disk") return { answer: "disk", disk: identity().disk };
    if (question.ask === "members") {
      if (reconciler.map.epoch === 0) return refused("it has not read the cluster map yet", false);
      const known = { founders: foundersIn(reconciler.map), members: addressesIn(reconciler.map) };
      return { answer: "members", clusterId: identity().clusterId, known };
    }
    if (question.ask === "standing") {
      const isOwn = question.clusterId === identity().clusterId;
      return { answer: "standing", hasLeft: isOwn && hasLeft(reconciler.map, question.number) };
    }
    try {
      return await this.#admit(question);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      this.#parts.logger.warn("a node was not taken in", { node: from.nodeId, reason: error.message });
      return refused(error.message, !error.retryable && error.outcome !== "unknown");
    }
  }

  async #admit(question: JoinQuestion): Promise<ClusterAnswer> {
    const { logger, reconciler, versions, identity } = this.#parts;
    if (identity().stage !== "formed" || reconciler.map.epoch === 0) {
      return refused("it is not in a cluster itself yet", false);
    }
    const older = versions.olderThan(MOVES);
    if (older === undefined) return refused("a node has yet to say which version it runs", false);
    if (older.length > 0) {
      return refused(
        `nodes of an earlier release take no new members: ${upgradeFirst(reconciler.map, older)}`,
        true,
      );
    }
    if (memberNamed(reconciler.map, identity().nodeId)?.peerAddress === "") {
      return refused("it does not know where others reach it: start it with --advertise HOST:PORT", true);
    }
    const { id, disk, address } = question;
    const problem = await this.#whyNotThere(question);
    if (problem !== undefined) return refused(problem, false);
    const known = memberNamed(reconciler.map, id);
    if (known !== undefined && known.disk !== disk) return await this.#readmit(known, disk);
    await reconciler.editor.update((map) => {
      // Whether that member has lost its disk is seen once this node follows the map that has it.
      if ((memberNamed(map, id)?.disk ?? disk) !== disk) {
        throw new MinikeyError("NOT_READY", `a member ${id} has entered a moment ago`);
      }
      return withMember(map, { id, disk, peerAddress: address });
    });
    const entered = await this.#withDisk(disk);
    logger.info("a node has entered the cluster", { node: entered.id, number: entered.number, address });
    return this.#place(entered);
  }

  /** Whoever is not found at his address would be a member that nobody reaches. */
  async #whyNotThere({ address, disk }: JoinQuestion): Promise<string | undefined> {
    if (address === "") return undefined;
    const answers = await this.#parts.transport.ask(address, JSON.stringify({ ask: "disk" }));
    const isThere = answers.some((answer) => {
      const parsed = answer.isReached ? parseAnswer(answer.text) : undefined;
      return parsed?.answer === "disk" && parsed.disk === disk;
    });
    if (isThere) return undefined;
    const why = answers
      .map((one) => (one.isReached ? `${one.from.nodeId} is there` : one.problem))
      .join("; ");
    return `it cannot reach this node at ${address}, where it says to be (--advertise): ${why}`;
  }

  async #readmit(member: Member, disk: string): Promise<ClusterAnswer> {
    const { clock, identity, logger, peers, reconciler, view } = this.#parts;
    const { id, incarnation, peerAddress } = member;
    if (id === identity().nodeId || peers.isOwn(id)) {
      return refused(`the cluster has a member ${id} already, at ${peerAddress}: choose another --id`, true);
    }
    // It may have lost its connection for a moment.
    if (view.stateOf(id) !== "inactive") {
      return refused(`it has heard of the member ${id} a moment ago`, false);
    }
    // Its data would be given up for an empty disk.
    if (clock.monotonicMs() - this.#startedMs < HEARD_AFTER_MS) {
      return refused(`it has just been started, and may have yet to hear of the member ${id}`, false);
    }
    const alone = partitionsOf(reconciler.map, id).find((held) =>
      this.#hasOnlyCopy(id, held.keyspace, held.partition),
    );
    if (alone !== undefined) {
      return refused(
        `the member ${id} has the only copy of partition ${alone.partition} of '${alone.keyspace.name}': start it with ` +
          "its data, or choose another --id; if they are lost, `minikey node recover` goes on without them",
        false,
      );
    }
    const reply = await reconciler.change({ do: "replace", id, disk, incarnation });
    if (!Array.isArray(reply)) {
      // This node may lag behind the map: then there is no such member any more, and the name is free.
      if (!(await this.#isMember(id))) return refused(`the member ${id} has just been removed`, false);
      return refused(`the cluster has given the place of ${id} to another disk: empty the directory`, true);
    }
    const [, next] = reply as readonly number[];
    logger.info("a member has come back with another disk", { node: id, incarnation: next });
    return this.#place({ ...member, incarnation: next });
  }

  /** Replicas that are being filled are no copies yet: of a strong partition, those that did not vote under its last leader. */
  #hasOnlyCopy(id: NodeId, keyspace: Keyspace, partition: number): boolean {
    const { reconciler, view } = this.#parts;
    const group = groupOf(keyspace.id, partitionId(partition));
    const voters = view.led(group)?.voters;
    const isCopy = (node: NodeId) =>
      voters?.some((voter) => voter === reconciler.replicaOn(node, group)) ?? true;
    return !countedIn(keyspace, partition).some((node) => node !== id && isCopy(node));
  }

  /** As the newest map has it. */
  async #isMember(id: NodeId): Promise<boolean> {
    let isThere = false;
    await this.#parts.reconciler.editor.update((map) => {
      isThere = memberNamed(map, id) !== undefined;
      return map;
    });
    return isThere;
  }

  /** This node may follow the map a moment later. */
  async #withDisk(disk: string): Promise<Member> {
    let found: Member | undefined;
    await this.#parts.reconciler.editor.update((map) => {
      found = map.members.find((member) => member.disk === disk);
      return map;
    });
    if (found === undefined) throw new MinikeyError("CONFLICT", "the node was removed at once");
    return found;
  }

  #place({ id, number, incarnation, peerAddress }: Member): ClusterAnswer {
    const { identity, reconciler } = this.#parts;
    const others = addressesIn(reconciler.map).filter((member) => member.number !== number);
    return {
      answer: "joined",
      id,
      clusterId: identity().clusterId,
      memberNumber: number,
      incarnation,
      known: {
        founders: foundersIn(reconciler.map),
        members: [...others, { id, number, address: peerAddress }],
      },
    };
  }
}

const refused = (reason: string, isFinal: boolean): ClusterAnswer => ({ answer: "refused", reason, isFinal });

export function addressesIn({
  members,
}: Pick<ClusterMap, "members">): { id: Member["id"]; number: number; address: string }[] {
  return members.map(({ id, number, peerAddress }) => ({ id, number, address: peerAddress }));
}
