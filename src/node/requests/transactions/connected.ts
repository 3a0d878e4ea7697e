/** Transactions that have a claim in common, directly or through others (union-find). */
import { type Claim, LISTING } from "./claims.js";
import type { QueuedTransaction } from "./queued-transaction.js";

/** Each chain keeps the order of the transactions, and the chains are in that of their first ones. */
export function connected<T extends QueuedTransaction>(members: readonly T[]): (readonly T[])[] {
  if (members.length > 0 && members.every(({ sender }) => sender === members[0].sender)) return [members];
  const parents = members.map((_, i) => i);
  const rootOf = (i: number): number => {
    let at = i;
    for (; parents[at] !== at; at = parents[at]) parents[at] = parents[parents[at]];
    return at;
  };
  const firstWith = new Map<Claim, number>();
  const link = (claim: Claim, i: number): void => {
    const other = firstWith.get(claim);
    if (other === undefined) firstWith.set(claim, i);
    else parents[rootOf(i)] = rootOf(other);
  };
  members.forEach(({ sender, keys, listed }, i) => {
    link(sender, i);
    if (listed.length > 0) link(LISTING, i);
    for (const key of keys) link(key, i);
  });
  return groupedBy(members, (_, i) => rootOf(i));
}

/** Those with the same `by`, in the same orders. */
export function groupedBy<T>(items: readonly T[], by: (item: T, i: number) => unknown): T[][] {
  const groups = new Map<unknown, T[]>();
  items.forEach((item, i) => {
    const name = by(item, i);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [item]);
    else group.push(item);
  });
  return [...groups.values()];
}
