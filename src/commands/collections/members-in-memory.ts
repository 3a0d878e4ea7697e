/** When commands on several sets gather members in memory, and how many at most. */
import { MemberTable, SHORT_MEMBER_BYTES_MAX } from "../../collections/member-table.js";
import { countOf } from "../../collections/node.js";
import type { Tree } from "../../collections/tree.js";
import { MinikeyError } from "../../core/errors.js";

/** Long members are kept in a `Map`, and V8 throws a `RangeError` when that gets more than 2^24 entries. */
const UNION_MEMBERS_MAX = 16_000_000;
/** Beyond it a set is searched where it lies, which takes no memory. */
const SEARCHED_MEMBERS_MAX = 1_000_000;
/** One search in a tree takes about as long as putting so many short members into a table. */
const MEMBERS_A_SEARCH = 8;

/** Whether a set is better put into a table when so many members are looked for in it. Its first leaf tells if they are short. */
export function isWorthTable(set: Tree, searches: number): boolean {
  if (set.size > Math.min(SEARCHED_MEMBERS_MAX, MEMBERS_A_SEARCH * searches)) return false;
  const { leaf } = set.leafAt(0);
  return leaf.end - leaf.start <= SHORT_MEMBER_BYTES_MAX * countOf(leaf, set.shape);
}

/** An empty one for the members of these collections. Throws `VALUE_TOO_LARGE`. */
export function unionTable(sources: readonly { readonly size: number }[]): MemberTable {
  const count = sources.reduce((sum, { size }) => sum + size, 0);
  const largest = sources.reduce((most, { size }) => Math.max(most, size), 0);
  // Many sources mostly overlap.
  if (count <= UNION_MEMBERS_MAX) return new MemberTable(Math.min(count, 2 * largest));
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `the keys of a union may have at most ${UNION_MEMBERS_MAX} members together`,
  );
}
