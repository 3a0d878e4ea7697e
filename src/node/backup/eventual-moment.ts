/**
 * The replicas of eventual keyspaces that a backup reads: all that can be reached, those that come and those that leave
 * too, as each may have what the others lack. One of them at least must be complete.
 */
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, groupOf, type NodeId, partitionId } from "../../core/ids.js";
import type { ClusterMap, Keyspace } from "../cluster/map/cluster-map.js";
import { holdersIn } from "../cluster/map/moved-partitions.js";
import { splitsIn } from "../cluster/map/split-map.js";
import type { Calls } from "./calls.js";
import type { Opened } from "./questions.js";

const OPEN_MS = 10_000;

/** Has the nodes keep their replicas as they are now. Resolves with who has one of each partition. */
export async function openEventual(
  calls: Pick<Calls, "ask">,
  backup: string,
  map: ClusterMap,
  keyspaces: readonly Keyspace[],
): Promise<ReadonlyMap<GroupId, readonly NodeId[]>> {
  const eventual = keyspaces.filter(({ consistency }) => consistency === "eventual");
  const byNode = new Map<NodeId, GroupId[]>();
  const holders = new Map<GroupId, NodeId[]>();
  const lacking = new Map<GroupId, string>();
  for (const keyspace of eventual) {
    requireSettled(map, keyspace);
    for (let i = 0; i < keyspace.partitions; i += 1) {
      const group = groupOf(keyspace.id, partitionId(i));
      holders.set(group, []);
      lacking.set(group, `partition ${i} of '${keyspace.name}'`);
      for (const node of holdersIn(keyspace, i)) {
        const groups = byNode.get(node) ?? [];
        groups.push(group);
        byNode.set(node, groups);
      }
    }
  }
  await Promise.all(
    Array.from(byNode, async ([node, groups]) => {
      for (const { group, isComplete } of await openOn(calls, node, backup, groups)) {
        holders.get(group)?.push(node);
        if (isComplete) lacking.delete(group);
      }
    }),
  );
  const [name] = lacking.values();
  if (name !== undefined)
    throw new MinikeyError("NO_QUORUM", `no complete replica of ${name} can be reached`);
  return holders;
}

async function openOn(
  calls: Pick<Calls, "ask">,
  node: NodeId,
  backup: string,
  groups: readonly GroupId[],
): Promise<readonly Opened[]> {
  try {
    return (await calls.ask<readonly Opened[]>(node, { do: "open", backup, groups }, OPEN_MS)).value;
  } catch (error) {
    // A node that is away.
    if (error instanceof MinikeyError && error.code === "NO_QUORUM") return [];
    throw error;
  }
}

/** While new partitions take over, some keys are in the old ones alone. */
export function requireSettled(map: ClusterMap, { id, name }: Keyspace): void {
  const isThere = map.keyspaces.some((one) => one.id === id && one.hidden === undefined);
  if (isThere && !splitsIn(map).some(({ target, isTakenOver }) => isTakenOver && target.id === id)) return;
  throw new MinikeyError("CONFLICT", `new partitions of '${name}' are taking over from old ones: try again`);
}
