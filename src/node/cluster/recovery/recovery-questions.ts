/** What nodes ask each other when a majority is lost for good: as in questions.ts, but of members alone. */
import { type GroupId, groupId, type NodeId, nodeId, replicaId, term } from "../../../core/ids.js";
import type { KnownMember } from "../known-members.js";
import type { ReplicaLog } from "./lost-majority.js";

/** A replica that is to go on alone; `after`: the latest term of any that is left. */
export interface Survivor {
  readonly group: GroupId;
  readonly replica: number;
  readonly after: number;
}

export type RecoveryQuestion = { readonly clusterId: string } & (
  | { readonly ask: "logs"; readonly keyspace: number }
  | { readonly ask: "give-up"; readonly lost: readonly Pick<KnownMember, "id" | "number">[] }
  | { readonly ask: "lead-alone"; readonly survivors: readonly Survivor[] }
);

export type RecoveryAnswer =
  | {
      readonly answer: "logs";
      /** Of the cluster map that the node follows. */
      readonly epoch: number;
      /** The members that are there, as far as the node can tell. */
      readonly hears: readonly NodeId[];
      readonly logs: readonly ReplicaLog[];
    }
  | { readonly answer: "done" }
  | { readonly answer: "refused"; readonly reason: string };

/** Undefined for any other question. */
export function parseRecoveryQuestion(text: string): RecoveryQuestion | undefined {
  const question = parseObject(text);
  if (typeof question?.["clusterId"] !== "string") return undefined;
  const isWhole =
    (question["ask"] === "logs" && isCount(question["keyspace"])) ||
    (question["ask"] === "give-up" && isListOf(question["lost"], isMember)) ||
    (question["ask"] === "lead-alone" && isListOf(question["survivors"], isSurvivor));
  return isWhole ? (question as unknown as RecoveryQuestion) : undefined;
}

/** `[group, replica, term, last term, last index, voters, outgoing voters]` for each. */
type Row = readonly [number, number, number, number, number, readonly number[], readonly number[]];

export function encodeRecoveryAnswer(answer: RecoveryAnswer): string {
  if (answer.answer !== "logs") return JSON.stringify(answer);
  const rows = answer.logs.map((log): Row => {
    const { voters, votersOutgoing } = log.members;
    return [log.group, log.replica, log.term, log.lastTerm, log.lastIndex, voters, votersOutgoing];
  });
  return JSON.stringify({ ...answer, logs: rows });
}

/** Undefined for what is no answer that this version knows. */
export function parseRecoveryAnswer(text: string): RecoveryAnswer | undefined {
  const answer = parseObject(text);
  if (answer?.["answer"] === "done") return { answer: "done" };
  if (answer?.["answer"] === "refused" && typeof answer["reason"] === "string") {
    return { answer: "refused", reason: answer["reason"] };
  }
  const { epoch, hears, logs } = answer ?? {};
  const isWhole = answer?.["answer"] === "logs" && isCount(epoch) && isListOf(hears, isText);
  if (!isWhole || !isListOf(logs, isRow)) return undefined;
  return {
    answer: "logs",
    epoch: epoch as number,
    hears: (hears as string[]).map(nodeId),
    logs: (logs as Row[]).map(logOf),
  };
}

function logOf([group, replica, now, lastTerm, lastIndex, voters, outgoing]: Row): ReplicaLog {
  const members = { voters: voters.map(replicaId), votersOutgoing: outgoing.map(replicaId) };
  return {
    group: groupId(group),
    replica: replicaId(replica),
    term: term(now),
    lastTerm,
    lastIndex,
    members,
  };
}

const isText = (value: unknown): boolean => typeof value === "string";
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;

function isListOf(value: unknown, isOne: (each: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isOne);
}

function isRow(value: unknown): boolean {
  if (!Array.isArray(value) || value.length !== 7) return false;
  return value.slice(0, 5).every(isCount) && value.slice(5).every((ids) => isListOf(ids, isCount));
}

function isMember(value: unknown): boolean {
  const { id, number } = (value ?? {}) as Partial<KnownMember>;
  return isText(id) && isCount(number);
}

function isSurvivor(value: unknown): boolean {
  const { group, replica, after } = (value ?? {}) as Partial<Survivor>;
  return [group, replica, after].every(isCount);
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
