/** What `minikey status` says of nodes that eventual keyspaces and drains cannot do without. */
import type { ClusterView, PartitionView } from "./cluster-view.js";

/** A line for each keyspace that has partitions without a copy, and for each node that a move waits for. */
export function describeMissedNodes({ nodes, keyspaces, partitions }: ClusterView): string[] {
  const away = new Set(nodes.filter(({ isHeard }) => !isHeard).map(({ id }) => id));
  const lines: string[] = [];
  const awaited = new Set<string>();
  for (const { id, name, consistency } of keyspaces) {
    if (consistency !== "eventual") continue;
    const own = partitions.filter(({ keyspace }) => keyspace === id);
    const lost = own
      .map(copiesOf)
      .filter((copies) => copies.length > 0 && copies.every((one) => away.has(one)));
    const needed = [...new Set(lost.flat())].sort().join(", ");
    if (lost.length > 0) {
      lines.push(
        `${name}: ${lost.length} of ${own.length} partitions WITHOUT a copy that answers; start ${needed}`,
      );
    }
    for (const node of own.flatMap(({ leaving = [] }) => leaving)) if (away.has(node)) awaited.add(node);
  }
  const isDraining = nodes.some((node) => node.isDraining && node.holds > 0);
  const heirs = nodes.filter((node) => !node.isHeard && !node.isDraining).map(({ id }) => id);
  if (isDraining && heirs.length > 0)
    lines.push(`a drain may wait for ${heirs.join(", ")}: start what is down, or remove it`);
  return [...lines, ...[...awaited].map(describeAwaited)];
}

/** Nodes that have the partition's data: one that is being filled has not. */
const copiesOf = ({ replicas, leaving = [] }: PartitionView): string[] => [
  ...replicas.filter(({ role }) => role !== "learner").map(({ node }) => node),
  ...leaving,
];

const describeAwaited = (node: string): string =>
  `${node}: its replicas of eventual keyspaces WAIT for it, as it may have writes that no other has; ` +
  `start it, or give them up: \`minikey node remove ${node} --force\``;
