/**
 * Keyspaces that are filled from a backup, as the cluster map has them (docs/adr/0026). Pure: a map in, the changed one
 * out, the same one when there is nothing to change.
 *
 * They are hidden until all of them are whole, and are then shown by one change of the map. So nobody ever sees a part of a
 * backup, and a restore that ends early leaves nothing behind but hidden keyspaces, which go.
 *
 * A keyspace that is there and empty, as `default` always is in a new cluster, is replaced like one that is split
 * (docs/adr/0024): the new partitions open when the old ones have said their last word.
 */
import { MinikeyError } from "../../../core/errors.js";
import { keyspaceId, type NodeId } from "../../../core/ids.js";
import {
  type ClusterMap,
  foundersIn,
  type Keyspace,
  keyspaceProblem,
  makeKeyspace,
  numberOf,
} from "./cluster-map.js";
import { checkRoom } from "./keyspace-room.js";
import { isPublic, replacedBy } from "./split-map.js";

export type RestoredKeyspace = Pick<
  Keyspace,
  "name" | "consistency" | "storage" | "replicas" | "partitions"
> & {
  /** That it had; it gets another when that is taken. */
  readonly number: number;
};

export const restoreGivenUp = (): MinikeyError =>
  new MinikeyError("CONFLICT", "the restore was given up: start it again");

/** No name that anybody can give. */
const hiddenName = (name: string): string => `${name}:restored`;

const isOf =
  (restore: string) =>
  ({ restoring }: Keyspace): boolean =>
    restoring?.restore === restore;

export const restoredBy = ({ keyspaces }: ClusterMap, restore: string): Keyspace[] =>
  keyspaces.filter(isOf(restore));

/** With a hidden keyspace for each; `restore` names it, `node` carries it out. Throws `MinikeyError` when it cannot be. */
export function withRestoring(
  map: ClusterMap,
  wanted: readonly RestoredKeyspace[],
  restore: string,
  node: NodeId,
  away: readonly NodeId[] = [],
): ClusterMap {
  const names = new Set(wanted.map(({ name }) => name));
  if (names.size < wanted.length)
    throw new MinikeyError("BAD_REQUEST", "two keyspaces would get the same name");
  // Whoever restores the same anew does not wait for one that was interrupted. All of that goes: it would show a part of its backup.
  const isOverlapping = ({ restore: earlier }: { readonly restore: string }) =>
    restoredBy(map, earlier).some(({ restoring }) => names.has(restoring?.name ?? ""));
  const rest = withoutRestores(map, isOverlapping);
  const keyspaces = [...rest.keyspaces];
  let nextKeyspace = rest.nextKeyspace;
  for (const { number, ...keyspace } of wanted) {
    const { name } = keyspace;
    const present = map.keyspaces.find((one) => isPublic(one) && one.name === name);
    if (present !== undefined) requireReplaceable(map, present, keyspace);
    else {
      const problem = keyspaceProblem(map, keyspace);
      if (problem !== undefined) throw problem;
    }
    checkRoom({ keyspaces }, nextKeyspace);
    const id = keyspaceId(nextKeyspace);
    // What is there was made for this cluster: its size, and its disks.
    const { storage, replicas, partitions } = present ?? keyspace;
    keyspaces.push({
      ...makeKeyspace(
        rest,
        { ...keyspace, storage, replicas, partitions, id, name: hiddenName(name) },
        { away },
      ),
      hidden: "restoring",
      restoring: { restore, node, name, number },
      ...(present === undefined
        ? {}
        : { former: [...(present.former ?? []), { id: present.id, partitions: present.partitions }] }),
    });
    nextKeyspace += 1;
  }
  return { ...rest, nextKeyspace, keyspaces };
}

function requireReplaceable(
  map: ClusterMap,
  present: Keyspace,
  { name, consistency }: Pick<Keyspace, "name" | "consistency">,
): void {
  if (present.consistency === "eventual" || consistency === "eventual") {
    throw new MinikeyError(
      "KEYSPACE_EXISTS",
      `the keyspace '${name}' exists already: restore it as --keyspace ${name}=NEWNAME, or drop it first`,
    );
  }
  const isBeingSplit = map.keyspaces.some(
    (one) => one.hidden === "filling" && replacedBy(one) === present.id,
  );
  const isNew = map.keyspaces.some((one) => one.hidden === "replaced" && replacedBy(present) === one.id);
  if (isBeingSplit || isNew) {
    throw new MinikeyError(
      "CONFLICT",
      `the keyspace '${name}' is getting other partitions just now: try again`,
    );
  }
}

/** All that the restore has filled is shown, at once. Throws `MinikeyError` when it cannot be any more. */
export function withRestored(map: ClusterMap, restore: string): ClusterMap {
  const restored = restoredBy(map, restore);
  if (restored.length === 0) throw restoreGivenUp();
  // Those whose numbers are free come first: one that needs another is not to take theirs.
  const taken = numbersIn(map);
  const isDisplaced = ({ restoring }: Keyspace) => Number(taken.has(restoring?.number ?? 0));
  return restored.toSorted((a, b) => isDisplaced(a) - isDisplaced(b)).reduce(withShown, map);
}

function withShown(map: ClusterMap, keyspace: Keyspace): ClusterMap {
  const { hidden: _, restoring, ...rest } = keyspace;
  if (restoring === undefined) return map;
  const { name } = restoring;
  const present = map.keyspaces.find((one) => isPublic(one) && one.name === name);
  if (present?.id !== replacedBy(keyspace)) {
    throw new MinikeyError(
      "CONFLICT",
      `the keyspace '${name}' has changed since the restore began: start it again`,
    );
  }
  const others = map.keyspaces.filter((one) => one !== keyspace);
  if (present === undefined) {
    const shown: Keyspace = { ...rest, name, number: freeNumber(map, restoring.number) };
    return { ...map, keyspaces: [...others, shown] };
  }
  const { number: __, ...unnumbered } = present;
  const shown: Keyspace = { ...rest, name, number: numberOf(present), replicas: present.replicas };
  const replaced: Keyspace = { ...unnumbered, name: `${name}:${present.partitions}`, hidden: "replaced" };
  return {
    ...map,
    // The first keyspace tells no more who the founders were.
    founders: foundersIn(map),
    keyspaces: [...others.map((one) => (one === present ? shown : one)), replaced],
  };
}

const numbersIn = ({ keyspaces }: ClusterMap): ReadonlySet<number> =>
  new Set(keyspaces.filter(isPublic).map(numberOf));

function freeNumber(map: ClusterMap, wanted: number): number {
  const taken = numbersIn(map);
  if (!taken.has(wanted)) return wanted;
  let number = 1;
  while (taken.has(number)) number += 1;
  return number;
}

/** Without what restores have left that nobody carries out any more. */
export function withoutRestores(
  map: ClusterMap,
  isOver: (restoring: NonNullable<Keyspace["restoring"]>) => boolean,
): ClusterMap {
  const keyspaces = map.keyspaces.filter(({ restoring }) => restoring === undefined || !isOver(restoring));
  return keyspaces.length === map.keyspaces.length ? map : { ...map, keyspaces };
}
