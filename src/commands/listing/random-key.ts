/**
 * A key chosen at random without counting keys: a walk down the keys as a trie, one branch at a time, each
 * with the same chance. Every key can be chosen, and of numbered keys each about as often; a key that shares
 * little with the others is chosen more often than its share.
 *
 * Where so many deletions lie between the keys that one turn cannot pass over them all, those before them are chosen.
 */
import type { Key } from "../../core/bytes.js";
import { sharedPrefix } from "../../core/shared-prefix.js";
import type { KeyRange, KeyValueView } from "../types.js";
import type { ScanBudget } from "./scan-budget.js";

const CODE_MAX = 0xff;

/** `seed` is an integer from 1 to 2^32 − 1; undefined when there are no keys, or none before `budget` is spent. */
export function randomKey(view: KeyValueView, seed: number, budget: ScanBudget): Key | undefined {
  let random = seed >>> 0 || 1;
  let prefix = "";
  let key: Key | undefined;
  for (;;) {
    const branches = firstKeysOfBranches(view, prefix, budget);
    if (branches.length === 0) return key;
    random = nextRandom(random);
    key = branches[random % branches.length];
    if (key.length === prefix.length) return key;
    prefix = key.slice(0, prefix.length + 1);
    if (firstKey(view, { prefix, after: key, budget }) === undefined) return key;
    if (branches.length === 1) prefix = sharedFrom(view, prefix, key, budget);
  }
}

const sharedFrom = (view: KeyValueView, prefix: Key, first: Key, budget: ScanBudget): Key =>
  sharedPrefix(prefix, first, (start) => firstKeyFrom(view, prefix, start, budget));

const firstKeyFrom = (view: KeyValueView, prefix: Key, start: Key, budget: ScanBudget): Key | undefined =>
  view.has(start) ? start : firstKey(view, { prefix, after: start, budget });

/** The prefix itself when it is a key, and the first key of each longer prefix by one character. */
function firstKeysOfBranches(view: KeyValueView, prefix: Key, budget: ScanBudget): Key[] {
  const branches: Key[] = [];
  let key = firstKey(view, { prefix, budget });
  while (key !== undefined) {
    branches.push(key);
    if (key.length === prefix.length) {
      key = firstKey(view, { prefix, after: key, budget });
      continue;
    }
    const code = key.charCodeAt(prefix.length);
    if (code === CODE_MAX) break;
    key = firstKeyFrom(view, prefix, prefix + String.fromCharCode(code + 1), budget);
  }
  return branches;
}

function firstKey(view: KeyValueView, range: KeyRange): Key | undefined {
  for (const key of view.keys(range)) return key;
  return undefined;
}

/** Marsaglia's xorshift32. */
export function nextRandom(state: number): number {
  let x = state;
  x ^= x << 13;
  x ^= x >>> 17;
  x ^= x << 5;
  return x >>> 0;
}
