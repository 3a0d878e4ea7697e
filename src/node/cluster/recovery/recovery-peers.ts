/** Asks the members of the cluster, this node included, what a recovery (recovery.ts) has to know of them, and tells them what to do. */
import { MinikeyError } from "../../../core/errors.js";
import { keyspaceOf, META_GROUP, type NodeId } from "../../../core/ids.js";
import type { Transport } from "../../../ports/transport.js";
import type { Identity } from "../identity.js";
import type { ClusterMap } from "../map/cluster-map.js";
import { memberNamed } from "../map/members.js";
import type { ClusterQuestion } from "../questions.js";
import type { ReplicaLog } from "./lost-majority.js";
import type { RecoveryOrders } from "./recovery-orders.js";
import {
  parseRecoveryAnswer,
  type RecoveryAnswer,
  type RecoveryQuestion,
  type Survivor,
} from "./recovery-questions.js";

export type LogsAnswer = Extract<RecoveryAnswer, { answer: "logs" }>;
export type LogsByNode = ReadonlyMap<NodeId, LogsAnswer>;

/** A group that is to go on from the newest of the replicas that are left. */
export interface Comeback {
  readonly newest: ReplicaLog;
  readonly logs: readonly ReplicaLog[];
}

type Asked = RecoveryQuestion extends infer Each
  ? Each extends RecoveryQuestion
    ? Omit<Each, "clusterId">
    : never
  : never;

export interface RecoveryPeersParts {
  readonly self: NodeId;
  readonly transport: Pick<Transport, "ask">;
  readonly orders: Pick<RecoveryOrders, "answer">;
  /** This node's own. */
  readonly identity: () => Identity;
}

export class RecoveryPeers {
  readonly #parts: RecoveryPeersParts;

  constructor(parts: RecoveryPeersParts) {
    this.#parts = parts;
  }

  /** How far the replicas of a keyspace are, on all members but those. Rejects when one of them does not answer. */
  async logs(map: ClusterMap, without: ReadonlySet<NodeId>, keyspace: number): Promise<LogsByNode> {
    const left = map.members.filter(({ id }) => !without.has(id));
    const answers = await Promise.all(
      left.map(async ({ id }) => {
        const answer = await this.#ask(map, id, { ask: "logs", keyspace });
        if (answer.answer !== "logs") throw notAnswered(id, answer);
        return [id, answer] as const;
      }),
    );
    return new Map(answers);
  }

  /** Of the cluster map that a node at that address has, which this node's may not know; 0 when it does not answer. */
  async epochOf(node: NodeId, address: string): Promise<number> {
    const answer = await this.#askAt(address, node, { ask: "logs", keyspace: keyspaceOf(META_GROUP) });
    return answer.answer === "logs" ? answer.epoch : 0;
  }

  /** Those of `nodes` that run with their data, whoever hears them. */
  async answering(map: ClusterMap, nodes: readonly NodeId[]): Promise<readonly NodeId[]> {
    const { transport, identity } = this.#parts;
    const { clusterId } = identity();
    const asked = map.members.filter(({ id }) => nodes.includes(id));
    const found = await Promise.all(
      asked.map(async ({ id, incarnation, number, peerAddress }) => {
        const question: ClusterQuestion = { ask: "standing", clusterId, number };
        const answers = peerAddress === "" ? [] : await transport.ask(peerAddress, JSON.stringify(question));
        const isThere = answers.some((answer) => {
          const from = answer.isReached ? answer.from : undefined;
          const isMember = from?.stage === "formed" && from.clusterId === clusterId;
          return isMember && from.nodeId === id && from.incarnation === incarnation;
        });
        return isThere ? [id] : [];
      }),
    );
    return found.flat();
  }

  /** Resolves when none of `nodes` hears the lost members any more. */
  async giveUp(map: ClusterMap, nodes: readonly NodeId[], lost: readonly NodeId[]): Promise<void> {
    const members = map.members
      .filter(({ id }) => lost.includes(id))
      .map(({ id, number }) => ({ id, number }));
    await Promise.all(
      nodes.map(async (node) => await this.#order(map, node, { ask: "give-up", lost: members })),
    );
  }

  /** Has each group go on from the newest replica, on the node that has said to have it. */
  async bringBack(map: ClusterMap, groups: readonly Comeback[], known: LogsByNode): Promise<void> {
    for (const [node, { logs }] of known) {
      const own = new Set(logs);
      const survivors = groups
        .filter(({ newest }) => own.has(newest))
        .map(({ newest: { group, replica }, logs: all }): Survivor => {
          return { group, replica, after: Math.max(...all.map((log) => log.term)) };
        });
      if (survivors.length > 0) await this.#order(map, node, { ask: "lead-alone", survivors });
    }
  }

  async #order(map: ClusterMap, node: NodeId, question: Asked): Promise<void> {
    const answer = await this.#ask(map, node, question);
    if (answer.answer !== "done") throw notAnswered(node, answer);
  }

  async #ask(map: ClusterMap, node: NodeId, asked: Asked): Promise<RecoveryAnswer> {
    return await this.#askAt(memberNamed(map, node)?.peerAddress ?? "", node, asked);
  }

  async #askAt(address: string, node: NodeId, asked: Asked): Promise<RecoveryAnswer> {
    const { self, transport, identity, orders } = this.#parts;
    const question: RecoveryQuestion = { ...asked, clusterId: identity().clusterId };
    if (node === self) return await orders.answer(question);
    let reason = "it is not known where it is";
    for (const answer of address === "" ? [] : await transport.ask(address, JSON.stringify(question))) {
      if (!answer.isReached) reason = answer.problem;
      else if (answer.from.nodeId === node) {
        const parsed = parseRecoveryAnswer(answer.text);
        if (parsed !== undefined) return parsed;
        reason = "this version does not understand its answer";
      }
    }
    return { answer: "refused", reason };
  }
}

const notAnswered = (node: NodeId, answer: RecoveryAnswer): MinikeyError =>
  new MinikeyError(
    "CONFLICT",
    `${node} is needed for it: ${answer.answer === "refused" ? answer.reason : "it gave another answer"}`,
  );
