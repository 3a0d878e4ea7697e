/** A union is gathered in a `Set` or a `Map`, and V8 throws a `RangeError` when one gets more than 2^24 entries. */
import { MinikeyError } from "../../core/errors.js";

const MEMBERS_MAX = 16_000_000;

/** Of the collections to unite, before any member is read. Throws `VALUE_TOO_LARGE`. */
export function checkUnionSize(sources: readonly { readonly size: number }[]): void {
  if (sources.reduce((sum, { size }) => sum + size, 0) <= MEMBERS_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `the keys of a union may have at most ${MEMBERS_MAX} members together`,
  );
}
