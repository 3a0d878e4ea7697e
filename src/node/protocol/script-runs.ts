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

const mayWrite = (command: DeferredCommand): boolean => command.kind === "write" || isTransaction(command);

/** Not a read of one key that waits since it has no replica here: plain commands do not begin to share their outcome. */
const readsSeveral = ({ kind, slots }: DeferredCommand): boolean =>
  kind === "slots-read" && typeof slots === "object";

/** Of such a read. Only commands on its slot wait for one whose keys share a tag. */
const holdsWrites = ({ slots }: DeferredCommand): boolean => typeof slots === "object" && slots.size > 1;

/** Without such a command nothing goes together. */
export const bringsCompany = (command: DeferredCommand): boolean =>
  isTransaction(command) || readsSeveral(command);

/** How many go together, from the first of those that wait on. `hasScripts`: some are under way. */
export function countAsScripts(ahead: readonly DeferredCommand[], hasScripts: boolean): number {
  const hasWrites = ahead.some(mayWrite);
  const count = ahead.findIndex((_, i) => (hasScripts || i > 0) && isStop(ahead, i, hasWrites)) + 1;
  const run = ahead.slice(0, count);
  const isWorthIt = hasScripts || (count > 0 && (isWaitedFor(ahead, 0) || keepsUpOthers(run)));
  return isWorthIt && run.every((one) => one.kind === "script" || one.mayBeScript?.(run.at(-1))) ? count : 0;
}

/** All up to this one may go with those before. A read of several keys costs a round among writes, and else seldom. */
function isStop(ahead: readonly DeferredCommand[], at: number, hasWrites: boolean): boolean {
  if (!readsSeveral(ahead[at])) return isTransaction(ahead[at]);
  if (hasWrites && holdsWrites(ahead[at])) return true;
  if (at > NEAR || !isWaitedFor(ahead, at)) return false;
  // Among reads alone it needs no commit (reads-together.ts).
  return hasWrites || ahead[at].mayOverlap?.(ahead[at]) !== true;
}

/** One soon behind it is about its slots. */
const isWaitedFor = (ahead: readonly DeferredCommand[], at: number): boolean =>
  ahead.slice(at + 1, at + 1 + NEAR).some(({ slots }) => meet(ahead[at].slots, slots));

/** Whether the first is waited for, whatever its slots: a slots write by all but its like, a read of several keys by writes. */
const keepsUpOthers = (run: readonly DeferredCommand[]): boolean =>
  run[0].kind === "slots-write"
    ? run.some(({ kind }) => kind !== "slots-write")
    : holdsWrites(run[0]) && run.some(mayWrite);

function meet(first: Slots | undefined, other: Slots | undefined): boolean {
  if (typeof first !== "object" || other === undefined) return false;
  if (typeof other === "number") return first.has(other);
  const [fewer, more] = first.size < other.size ? [first, other] : [other, first];
  for (const slot of fewer) if (more.has(slot)) return true;
  return false;
}
