/** What the node that makes a backup asks of those that hold its partitions (docs/adr/0026). */
import type { GroupId } from "../../core/ids.js";
import type { TransactionId } from "../partition/transactions.js";

export type BackupQuestion =
  /** Have the writes of these groups wait, for `forMs` at most. Answered when nothing is under way in them. */
  | {
      readonly do: "pause";
      readonly backup: string;
      readonly groups: readonly GroupId[];
      readonly forMs: number;
    }
  /** All groups stand still: capture them, and let writes go on. Answered with `Captured`. */
  | { readonly do: "capture"; readonly backup: string }
  /** Open this node's replicas of these eventual partitions. Answered with `Opened`, for each that it has. */
  | { readonly do: "open"; readonly backup: string; readonly groups: readonly GroupId[] }
  /** Was the transaction committed in that group? Answered with whether it was. */
  | { readonly do: "vote"; readonly backup: string; readonly group: GroupId; readonly id: TransactionId }
  /** These were committed. Answered when everything can be read. */
  | { readonly do: "decide"; readonly backup: string; readonly committed: readonly TransactionId[] }
  /** Piece `number` of the group's records. Answered with `PieceHead`, and the records. */
  | { readonly do: "read"; readonly backup: string; readonly group: GroupId; readonly number: number }
  /** The backup is still wanted. */
  | { readonly do: "keep"; readonly backup: string }
  | { readonly do: "end"; readonly backup: string };

export interface Opened {
  readonly group: GroupId;
  /** It may answer reads. One that is being filled may have what no other has, but not all. */
  readonly isComplete: boolean;
}

export interface CapturedGroup {
  readonly group: GroupId;
  readonly revision: number;
  readonly prepared: readonly { readonly id: TransactionId; readonly participants: readonly GroupId[] }[];
}

export interface Captured {
  readonly groups: readonly CapturedGroup[];
  /** From the leader of the metadata group: the cluster map, and the other documents that there are. */
  readonly metadata?: { readonly map: string; readonly users?: string; readonly notifications?: string };
}

export interface PieceHead {
  readonly count: number;
  readonly isLast: boolean;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const areAll = (value: unknown, is: (one: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every(is);

/** Undefined for what is no question that this version knows. */
export function asBackupQuestion(value: unknown): BackupQuestion | undefined {
  const question = (value ?? {}) as Partial<Record<string, unknown>>;
  if (!isText(question["backup"])) return undefined;
  return isWhole(question) ? (value as BackupQuestion) : undefined;
}

function isWhole(question: Partial<Record<string, unknown>>): boolean {
  switch (question["do"]) {
    case "pause":
      return areAll(question["groups"], isCount) && isCount(question["forMs"]);
    case "open":
      return areAll(question["groups"], isCount);
    case "capture":
    case "keep":
    case "end":
      return true;
    case "vote":
      return isCount(question["group"]) && isText(question["id"]);
    case "decide":
      return areAll(question["committed"], isText);
    case "read":
      return isCount(question["group"]) && isCount(question["number"]);
    default:
      return false;
  }
}
