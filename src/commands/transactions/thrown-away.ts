/** What lies below a staged view that is never applied: commands run on it to find out what they read. */
import type { Pages } from "../../collections/editable-tree.js";
import { AssertionFailure } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { StagingBase } from "./staged-view.js";

export function neverApplied(): never {
  throw new AssertionFailure("a view that is thrown away is not applied");
}

export const NOT_WRITTEN = { set: neverApplied, setExpiry: neverApplied, delete: neverApplied };

export const NO_PAGE_WRITES = { write: neverApplied, drop: neverApplied, dropTree: neverApplied };

/** Each key has pages of its own, as on a draft. `readerOf` is asked once for each. */
export function baseToThrowAway(
  get: StagingBase["get"],
  readerOf: (key: Key) => Pick<Pages, "read" | "expect" | "newPage">,
): StagingBase {
  const known = new Map<Key, Pages>();
  const pagesOf = (key: Key): Pages => {
    let pages = known.get(key);
    if (pages === undefined) {
      const { read, expect, newPage } = readerOf(key);
      known.set(key, (pages = { read, peek: read, expect, newPage, ...NO_PAGE_WRITES }));
    }
    return pages;
  };
  return { get, collections: { pagesOf, put: neverApplied, rename: neverApplied }, ...NOT_WRITTEN };
}
