/**
 * Which of the commands that wait on a connection are carried out as scripts are, and so together (docs/adr/0032): those that
 * would else wait a round each, for one another.
 */

import type { DeferredCommand } from "./context-order.js";
import { type Slots } from "./taken-slots.js";

/** More commands between two transactions are cheaper by themselves, though the second then waits for them. */
export const BETWEEN_MAX = 64;
/** Commands that meet in a slot within so many do so by habit, not by chance. */
const NEAR = 8;

const isTransaction = ({ kind }: DeferredCommand): boolean => kind === "script" || kind === "slots-write";

/** Not a read of one key that waits since it has no replica here: plain commands do not begin to share their outcome. */
const readsSeveral = ({ kind, slots }: DeferredCommand): boolean =>
  kind === "slots-read" && typeof slots === "object" && slots.size > 1;

/** Without such a command nothing goes together. */
export const bringsCompany = (command: DeferredCommand): boolean =>
  isTransaction(command) || readsSeveral(command);

/** How many go together, from the first of those that wait on. `hasScripts`: some are under way. */
export function countAsScripts(ahead: readonly DeferredCommand[], hasScripts: boolean): number {
  const count = ahead.findIndex((_, i) => (hasScripts || i > 0) && isStop(ahead, i)) + 1;
  const run = ahead.slice(0, count);
  const isWorthIt = hasScripts || (count > 0 && (isWaitedFor(ahead, 0) || keepsUpWrites(run)));
  return isWorthIt && run.every((one) => one.kind === "script" || one.mayBeScript?.(run.at(-1))) ? count : 0;
}

/** All up to this one may go with those before. */
const isStop = (ahead: readonly DeferredCommand[], at: number): boolean =>
  isTransaction(ahead[at]) || (at <= NEAR && readsSeveral(ahead[at]) && isWaitedFor(ahead, at));

/** One soon behind it is about its slots. */
const isWaitedFor = (ahead: readonly DeferredCommand[], at: number): boolean =>
  ahead.slice(at + 1, at + 1 + NEAR).some(({ slots }) => meet(ahead[at].slots, slots));

/** Reads of other slots wait for no slots write. */
const keepsUpWrites = (run: readonly DeferredCommand[]): boolean =>
  run[0].kind === "slots-write" && run.some(({ kind }) => kind === "write" || kind === "script");

function meet(first: Slots | undefined, other: Slots | undefined): boolean {
  if (typeof first !== "object" || other === undefined) return false;
  if (typeof other === "number") return first.has(other);
  const [fewer, more] = first.size < other.size ? [first, other] : [other, first];
  for (const slot of fewer) if (more.has(slot)) return true;
  return false;
}
