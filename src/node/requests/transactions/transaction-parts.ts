/** What a transaction writes, and what must still hold, cut up by partition. */
import { ANY_VERSION, type Draft, type StagedWrite } from "../../../commands/transactions/draft.js";
import { TURN_WEIGHT_MAX } from "../../../commands/weight.js";
import type { Key } from "../../../core/bytes.js";
import type { GroupId } from "../../../core/ids.js";
import { listOf } from "../../../core/lists.js";
import { pause, type TimerClock } from "../../../core/pause.js";
import { groupIn, type Route } from "../../cluster/router.js";
import type { PartWrite } from "../../partition/staged-writes.js";
import { groupOfKey } from "../reads/local-reads.js";
import type { StagedReplies } from "./staged-replies.js";

export interface Part {
  readonly group: GroupId;
  readonly checks: { key: Key; version: number }[];
  readonly writes: PartWrite[];
}

/** What a round has come to. */
interface Staged {
  readonly draft: Draft;
  readonly replies: StagedReplies;
}

/**
 * What is staged of these keys, each of which is named once. Those that are `held` for it are not compared: nobody has
 * changed them, nor seen them expire, and among many there is always one whose time comes meanwhile.
 */
export function partsOf(
  keys: Iterable<Key>,
  { draft, replies }: Staged,
  route: Route,
  held?: ReadonlySet<Key>,
): Part[] {
  return cutUp(keys, route, (key, { checks, writes }) => {
    checks.push({ key, version: held?.has(key) === true ? ANY_VERSION : draft.versionOf(key) });
    for (const write of draft.writesOf(key)) writes.push(write);
    for (const reply of replies.of(key)) writes.push(reply);
  });
}

/** Of a transaction that has read nothing. */
export function blindParts(writes: readonly StagedWrite[], route: Route): Part[] {
  const parts = new Map<GroupId, Part>();
  for (const write of writes) {
    const group = groupOfKey(write.key, route);
    const check = { key: write.key, version: ANY_VERSION };
    const part = parts.get(group);
    // Most parts have one key, and a list that grows from empty takes room for seventeen.
    if (part === undefined) parts.set(group, { group, checks: [check], writes: [write] });
    else {
      part.checks.push(check);
      part.writes.push(write);
    }
  }
  return [...parts.values()];
}

export async function blindPartsInTurns(
  writes: readonly StagedWrite[],
  route: Route,
  clock: TimerClock,
): Promise<readonly Part[]> {
  const parts: Part[][] = [];
  for (let from = 0; from < writes.length; from += TURN_WEIGHT_MAX) {
    await pause(clock, 0);
    parts.push(blindParts(writes.slice(from, from + TURN_WEIGHT_MAX), route));
  }
  return joinParts(parts);
}

/** Of a transaction that only locks its keys. */
export const lockingParts = (keys: Iterable<Key>, route: Route): Part[] =>
  cutUp(keys, route, (key, { checks }) => checks.push({ key, version: ANY_VERSION }));

/** With one for each other partition of the keyspace, too. */
export function inAllPartitions(parts: readonly Part[], { keyspace }: Route): readonly Part[] {
  const all = listOf(
    keyspace.partitions,
    (i): Part => ({ group: groupIn(keyspace, i), checks: [], writes: [] }),
  );
  return joinParts([all, parts]);
}

function cutUp(keys: Iterable<Key>, route: Route, add: (key: Key, part: Part) => void): Part[] {
  const parts = new Map<GroupId, Part>();
  for (const key of keys) add(key, partIn(parts, groupOfKey(key, route)));
  return [...parts.values()];
}

function partIn(parts: Map<GroupId, Part>, group: GroupId): Part {
  let part = parts.get(group);
  if (part === undefined) parts.set(group, (part = { group, checks: [], writes: [] }));
  return part;
}

/** The parts of all these transactions as those of one, their writes one after the other. */
export function joinParts(transactions: readonly (readonly Part[])[]): readonly Part[] {
  if (transactions.length === 1) return transactions[0];
  const all = new Map<GroupId, Part>();
  for (const parts of transactions) {
    for (const { group, checks, writes } of parts) {
      const part = partIn(all, group);
      for (const check of checks) part.checks.push(check);
      for (const write of writes) part.writes.push(write);
    }
  }
  return [...all.values()];
}

export function groupsOf(parts: readonly Part[]): readonly GroupId[] {
  return parts.map((part) => part.group);
}

export function keysOf(parts: readonly Part[]): Key[] {
  const keys: Key[] = [];
  for (const { checks } of parts) for (const { key } of checks) keys.push(key);
  return keys;
}

/** About what the parts take in a log. */
export function sizeOf(parts: readonly Part[]): number {
  let sizeBytes = 0;
  for (const { checks, writes } of parts) {
    for (const { key } of checks) sizeBytes += key.length;
    for (const write of writes)
      if (write.action === "put") sizeBytes += write.key.length + write.value.end - write.value.start;
  }
  return sizeBytes;
}
