/** `SELECT`: which keyspace the commands of a context are for, by its number. */
import { type KeyspaceId, keyspaceId } from "../../core/ids.js";
import type { Database, RequestContext } from "./database.js";

/** As many databases as Redis has: each can be selected, whether a keyspace has its number or not. */
export const NUMBERS_ALWAYS = 16;

/** What a context has selected. */
export type Selected = Pick<RequestContext, "keyspace" | "number" | "unusedNumber">;

const NO_KEYSPACE = keyspaceId(-1);

/** False, and nothing changed, when there is no such keyspace. */
export function selectNumber(
  database: Pick<Database, "keyspaceByNumber">,
  context: RequestContext,
  number: number,
): boolean {
  const keyspace = database.keyspaceByNumber(number);
  const isAlwaysThere = Number.isInteger(number) && number >= 0 && number < NUMBERS_ALWAYS;
  if (keyspace === undefined && !isAlwaysThere) return false;
  context.keyspace = keyspace?.id ?? NO_KEYSPACE;
  context.number = number;
  context.unusedNumber = keyspace === undefined ? number : undefined;
  return true;
}

/** The number that is selected has a keyspace from now on: when that is dropped, its connections are told. */
export function settleNumber(context: Selected, number: number, { id }: { readonly id: KeyspaceId }): void {
  if (context.unusedNumber !== number) return;
  context.keyspace = id;
  context.unusedNumber = undefined;
}

/** The number as it was selected, also when its keyspace has been dropped since. */
export function selectedNumber(
  database: Pick<Database, "keyspaceById">,
  { keyspace, number }: Selected,
): number {
  return number ?? database.keyspaceById(keyspace)?.number ?? keyspace;
}

/** Whether a `SELECT` of this would change nothing. */
export function isSelected(asked: string, { keyspace, number }: Selected): boolean {
  return number === undefined ? keyspace === 0 && asked === "0" : asked === `${number}`;
}

/** The id as it is now, or was when the keyspace was dropped: a split or a restore gives it another. Undefined for an unused number. */
export function selectedKeyspace(
  database: Pick<Database, "keyspaceById">,
  { keyspace, unusedNumber }: Selected,
): KeyspaceId | undefined {
  return unusedNumber === undefined ? (database.keyspaceById(keyspace)?.id ?? keyspace) : undefined;
}
