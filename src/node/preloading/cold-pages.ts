/** The pages of a partition's collections, for who reads none before it is loaded. */
import { childrenOf } from "../../collections/children.js";
import { copyOfSpan, levelOf, type NodeBytes } from "../../collections/node.js";
import type { GroupId } from "../../core/ids.js";
import type { GroupKey } from "../../ports/preloader.js";
import { keyOfPage } from "../partition/store-pages.js";
import type { Rounds } from "./rounds.js";

/** A node whose children are leaves, with the positions of its items. */
export interface LeafParent {
  readonly node: NodeBytes;
  readonly from: number;
  readonly to: number;
  /** Those that were loaded. */
  readonly leaves: readonly number[];
}

export interface ColdPages {
  readonly group: GroupId;
  /** Undefined when it is gone. */
  find(page: number): NodeBytes | undefined;
}

export const pageKey = (group: GroupId, page: number): GroupKey => ({
  group,
  table: "meta",
  key: keyOfPage(page),
});

/**
 * Loads the leaves with the items `from` to before `to`, as far as they have the parent of the first. Undefined when there is no
 * such item, or a page on the way is gone. `root` is no leaf.
 */
export function* loadingLeaves(
  pages: ColdPages,
  root: NodeBytes,
  from: number,
  to: number,
): Rounds<LeafParent | undefined> {
  let before = 0;
  for (let node: NodeBytes | undefined = root; node !== undefined; ) {
    const children = childrenOf(node, before);
    const wanted = children.filter((child) => child.to > from && child.from < to);
    if (wanted.length === 0) break;
    if (levelOf(node) === 1) {
      const leaves = wanted.map(({ page }) => page);
      const parent = { leaves, node: copyOfSpan(node), from: before, to: children[children.length - 1].to };
      yield leaves.map((page) => pageKey(pages.group, page));
      return parent;
    }
    yield [pageKey(pages.group, wanted[0].page)];
    before = wanted[0].from;
    node = pages.find(wanted[0].page);
  }
  return undefined;
}
