/**
 * The directories of a node's log and engines, and which files in them are the node's.
 *
 * A directory within the data directory is the node's with all that it holds. An operator may put a symbolic link to another
 * disk in its place. The link is never removed, and behind it only the names that the log or the engine gives are the node's.
 * A dangling link is an error, never an empty directory: its disk may hold all the data, and only not be mounted.
 */
import { MinikeyError } from "../core/errors.js";
import type { Disk } from "../ports/disk.js";
import { onDisk } from "../storage/log/failures.js";
import { segmentOfName } from "../storage/log/format.js";
import { isUnfinishedSnapshot, parseSnapshotName } from "../storage/memory/snapshot-file.js";

export const LOG_DIRECTORY = "wal";
export const DISK_DIRECTORY = "disk";
export const MEMORY_DIRECTORY = "memory";
export const DATA_DIRECTORIES = [LOG_DIRECTORY, DISK_DIRECTORY, MEMORY_DIRECTORY] as const;

type DataDirectory = (typeof DATA_DIRECTORIES)[number];

/** Where platform/lmdb/environment.ts builds a new environment. It removes that directory itself at each start. */
const UNFINISHED_ENVIRONMENT = "data.mdb.new";

const IS_OWN_FILE: Readonly<Record<DataDirectory, (name: string) => boolean>> = {
  [LOG_DIRECTORY]: (name) => segmentOfName(name) !== undefined,
  [DISK_DIRECTORY]: (name) => name === "data.mdb" || name === "lock.mdb",
  [MEMORY_DIRECTORY]: (name) => parseSnapshotName(name) !== undefined || isUnfinishedSnapshot(name),
};

/** Rejects with `DISK_FAILED` for a link that leads to no directory. */
export async function requireLinkTargets(disk: Disk): Promise<void> {
  for (const directory of DATA_DIRECTORIES) {
    if ((await linkTargetOf(disk, directory)) !== undefined) await list(disk, directory);
  }
}

/**
 * Makes the names durable that this process finds. The last one may have been killed between a rename and its sync: a power loss
 * would then take back an identity or a snapshot that this one has built on. Rejects with `DISK_FAILED`.
 */
export async function syncFoundNames(disk: Disk): Promise<void> {
  const names = await onDisk("list", "the data directory", disk.list(""));
  for (const directory of DATA_DIRECTORIES.filter((one) => names.includes(one)))
    await onDisk("sync", directory, disk.syncDirectory(directory));
  await onDisk("sync", "the data directory", disk.syncDirectory(""));
}

/** The first directory that holds something of a node; undefined when none does. */
export async function findDataFiles(disk: Disk): Promise<DataDirectory | undefined> {
  for (const directory of DATA_DIRECTORIES) {
    const isLink = (await linkTargetOf(disk, directory)) !== undefined;
    const names = await list(disk, directory);
    if (isLink ? names.some(IS_OWN_FILE[directory]) : names.length > 0) return directory;
  }
  return undefined;
}

/**
 * Rejects with `BAD_CONFIG` when the node could not start once its files are removed: the disk engine makes a new environment
 * only in an empty directory.
 */
export async function requireRemovable(disk: Disk): Promise<void> {
  const target = await linkTargetOf(disk, DISK_DIRECTORY);
  if (target === undefined) return;
  const names = await list(disk, DISK_DIRECTORY);
  const other = names.find((name) => !IS_OWN_FILE[DISK_DIRECTORY](name) && name !== UNFINISHED_ENVIRONMENT);
  if (other === undefined) return;
  throw new MinikeyError(
    "BAD_CONFIG",
    `${DISK_DIRECTORY} is a link to ${target}, which holds ${other}: that is not this node's, and the disk engine ` +
      "needs a directory of its own; move it away, or link to an empty directory",
  );
}

/** Removes the log and what the engines have stored. Rejects as `requireRemovable` does, or with `DISK_FAILED`. */
export async function removeDataFiles(disk: Disk): Promise<void> {
  await requireRemovable(disk);
  for (const directory of DATA_DIRECTORIES) {
    if ((await linkTargetOf(disk, directory)) === undefined) {
      await onDisk("empty", directory, disk.removeTree(directory));
    } else await removeOwnFiles(disk, directory);
  }
}

async function removeOwnFiles(disk: Disk, directory: DataDirectory): Promise<void> {
  const names = await list(disk, directory);
  for (const name of names.filter(IS_OWN_FILE[directory])) {
    const path = `${directory}/${name}`;
    await onDisk("remove", path, disk.remove(path));
  }
  // Also when there were none: the process that removed them may have been killed before this.
  await onDisk("sync", directory, disk.syncDirectory(directory));
}

async function linkTargetOf(disk: Disk, directory: DataDirectory): Promise<string | undefined> {
  if (disk.linkTarget === undefined) return undefined;
  return await onDisk("look at", directory, disk.linkTarget(directory));
}

const list = (disk: Disk, directory: DataDirectory): Promise<string[]> =>
  onDisk("list", directory, disk.list(directory));
