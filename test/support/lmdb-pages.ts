/** Accounts for every page of an LMDB file. A page that is free and in use at once shows in no read until it is overwritten. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { asBytes } from "../../src/core/bytes.js";
import { DATA_FILE } from "../../src/platform/lmdb/environment.js";
import { readMainTree, readRoots } from "../../src/platform/lmdb/meta-page.js";
import {
  BRANCH,
  childAt,
  isPage,
  LEAF,
  nodeCount,
  overflowAt,
} from "../../src/platform/lmdb/preload/page-layout.js";

const PAGE_HEAD_BYTES = 24;
/** Its head, and the number of a transaction as its key. */
const FREE_NODE_BYTES = 16;
const FREE_ROOT_AT = 40;

/** Of the newest commit of the environment at `path`: pages that have two owners, and those that have none. */
export function auditPages(path: string): { twice: number; lost: number } {
  const bytes = readFileSync(join(path, DATA_FILE));
  const file = { read: (target: Uint8Array, at: number) => bytes.copy(target, 0, at) };
  const { pageBytes, pages, root } = readMainTree(file);
  const owners = new Uint8Array(pages).fill(1, 0, 2);
  const own = (first: number, count: number): void => {
    if (first + count > pages) throw new Error(`page ${first + count - 1} lies beyond the last`);
    for (let i = first; i < first + count; i += 1) owners[i] += 1;
  };
  const visit = (number: number, isFreeTree: boolean): void => {
    const page = asBytes(bytes.subarray(number * pageBytes, (number + 1) * pageBytes));
    own(number, 1);
    if (isPage(page, number, BRANCH)) {
      for (let i = 0; i < nodeCount(page); i += 1) visit(childAt(page, i), isFreeTree);
      return;
    }
    if (!isPage(page, number, LEAF)) throw new Error(`page ${number} is of no tree`);
    for (let i = 0; i < nodeCount(page); i += 1) {
      const large = overflowAt(page, i)?.first;
      // A value that has shrunk keeps its pages: the first says how many.
      if (large !== undefined) own(large, bytes.readUInt32LE(large * pageBytes + 20));
      const within = large === undefined ? page.readUIntLE(PAGE_HEAD_BYTES + 2 * i, 2) + FREE_NODE_BYTES : 0;
      if (isFreeTree)
        visitFreeList(bytes.subarray((large ?? number) * pageBytes + PAGE_HEAD_BYTES + within), own);
    }
  };
  visit(root, false);
  const freeRoot = readRoots(file).readUIntLE(FREE_ROOT_AT, 6);
  if (freeRoot < pages) visit(freeRoot, true);
  return {
    twice: owners.filter((count) => count > 1).length,
    lost: owners.filter((count) => count === 0).length,
  };
}

/** Its length, then pages. The library puts minus its length before a run, and leaves zeros as gaps. */
function visitFreeList(list: Buffer, visit: (first: number, count: number) => void): void {
  const entry = (i: number): number => Number(list.readBigInt64LE(8 * i));
  for (let i = 1; i <= entry(0); i += 1) {
    if (entry(i) > 0) visit(entry(i), entry(i - 1) < 0 ? -entry(i - 1) : 1);
  }
}
