/**
 * A large collection, read in parts, so that it holds up no node, and all at one moment: parts that belong to another version
 * of it are given up. So an export keeps all parts until it has the last, and asks for one that changes all the time as a
 * whole. A comparison keeps one part, and never asks for the whole.
 */

import { expectArray, expectNumber } from "../../client/values.js";
import type { Argument, WireReply } from "../../client/wire.js";
import { cutLeaf, sortedLeaf } from "../../collections/items.js";
import { LEVEL_BYTES } from "../../collections/node.js";
import type { Bytes } from "../../core/bytes.js";
import type { CollectionType } from "../../core/value-types.js";
import { bytesOf } from "./wire-bytes.js";

/** What a line of an export has, and a node reads at once. */
export const PART_BYTES = 128 * 1024;
const ATTEMPTS_MAX = 3;

export interface CollectionPart {
  /** A leaf of the collection's items. */
  readonly value: Bytes;
  /** How many items come before them. */
  readonly after: number;
}

export interface CollectionValue {
  readonly parts: readonly CollectionPart[];
  readonly expiresAtMs: number;
}

type Ask = (args: readonly Argument[]) => Promise<WireReply>;

export const itemsCommand = (key: Bytes, after: number): readonly Argument[] => [
  "KV.ITEMS",
  key,
  after,
  PART_BYTES,
];

/** Undefined when the key is gone, or has become something else. */
export async function readCollection(
  ask: Ask,
  key: Bytes,
  type: CollectionType,
): Promise<CollectionValue | undefined> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const parts: CollectionPart[] = [];
    const end = await readParts(ask, key, type, (part) => parts.push(part) > 0);
    if (end === "gone") return undefined;
    if (end !== "given up") return { parts, ...end };
  }
  const reply = await ask(["KV.GET", key]);
  if (reply === null) return undefined;
  const [foundType, , expiresAtMs, value] = expectArray(reply);
  if (bytesOf(foundType).latin1Slice() !== type) return undefined;
  const parts = [...cutLeaf(type, sortedLeaf(type, bytesOf(value)), PART_BYTES)];
  return {
    parts: parts.map(({ after, leaf }) => ({ after, value: leaf })),
    expiresAtMs: expectNumber(expiresAtMs),
  };
}

/** Whether the key has the items of `leaf` and no others. False when it changes meanwhile. */
export async function hasItems(ask: Ask, key: Bytes, type: CollectionType, leaf: Bytes): Promise<boolean> {
  const wanted = sortedLeaf(type, leaf);
  let at = LEVEL_BYTES;
  const end = await readParts(ask, key, type, ({ value }) => {
    // A small hash or set, which is one part, comes in the order of its writes.
    const items = sortedLeaf(type, value).subarray(LEVEL_BYTES);
    const start = at;
    at += items.length;
    return items.equals(wanted.subarray(start, at));
  });
  return typeof end === "object" && at === wanted.length;
}

/** Hands the parts to `take`. Gives up when that returns false, or when the collection has changed. */
async function readParts(
  ask: Ask,
  key: Bytes,
  type: CollectionType,
  take: (part: CollectionPart) => boolean,
): Promise<{ readonly expiresAtMs: number } | "gone" | "given up"> {
  let first: number | undefined;
  for (let after = 0; ; ) {
    const reply = await ask(itemsCommand(key, after));
    if (reply === null) return "gone";
    const [foundType, version, expiresAtMs, value, next] = expectArray(reply);
    if (bytesOf(foundType).latin1Slice() !== type) return "gone";
    first ??= expectNumber(version);
    if (version !== first || !take({ after, value: bytesOf(value) })) return "given up";
    after = expectNumber(next);
    if (after === 0) return { expiresAtMs: expectNumber(expiresAtMs) };
  }
}
