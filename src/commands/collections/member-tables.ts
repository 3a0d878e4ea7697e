/** When commands on several sets gather members in memory, and how many at most. */
import { MemberTable } from "../../collections/member-table.js";
import { MinikeyError } from "../../core/errors.js";

/** V8 throws a `RangeError` when a `Map` gets more than 2^24 entries. */
const UNION_MEMBERS_MAX = 16_000_000;
/** Beyond it a set is searched where it lies, which takes no memory. */
const SEARCHED_MEMBERS_MAX = 1_000_000;
/** One search in a tree takes about as long as putting so many members into a table. */
const MEMBERS_A_SEARCH = 8;

/** Whether a set of that size is better put into a table when so many members are looked for in it. */
export const isWorthTable = (size: number, searches: number): boolean =>
  size <= Math.min(SEARCHED_MEMBERS_MAX, MEMBERS_A_SEARCH * searches);

/** An empty one for all members of these collections. Throws `VALUE_TOO_LARGE`. */
export function unionTable(sources: readonly { readonly size: number }[]): MemberTable {
  const count = sources.reduce((sum, { size }) => sum + size, 0);
  if (count <= UNION_MEMBERS_MAX) return new MemberTable(count);
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `the keys of a union may have at most ${UNION_MEMBERS_MAX} members together`,
  );
}
