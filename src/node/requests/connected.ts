/** Groups of items that have something in common, directly or through others (union-find). */

/** Each group keeps the order of the items, and the groups are in that of their first ones. */
export function connected<T>(items: readonly T[], linksOf: (item: T) => Iterable<unknown>): T[][] {
  const parents = items.map((_, i) => i);
  const rootOf = (i: number): number => {
    let at = i;
    for (; parents[at] !== at; at = parents[at]) parents[at] = parents[parents[at]];
    return at;
  };
  const firstWith = new Map<unknown, number>();
  items.forEach((item, i) => {
    for (const link of linksOf(item)) {
      const other = firstWith.get(link);
      if (other === undefined) firstWith.set(link, i);
      else parents[rootOf(i)] = rootOf(other);
    }
  });
  return groupedBy(items, (_, i) => rootOf(i));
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
