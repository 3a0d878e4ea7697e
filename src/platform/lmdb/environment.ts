/**
 * Makes an environment, and looks at one before LMDB does.
 *
 * LMDB trusts its file, and the library behind it ends the process when it cannot open one. So what can be seen
 * from outside is checked first, to say what is wrong; and a new environment is built in a directory of its own,
 * and its file moved into place when it is complete, so that one that lacks anything is damaged, never half-made.
 */
import { readSync } from "node:fs";
import { chmod, type FileHandle, mkdir, open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { LOST_AND_FOUND } from "../disk.js";
import { COMPLETE_KEYS, type LmdbModule, openStore } from "./binding.js";
import { encodeFormat, FORMAT_KEY, FORMAT_VERSION } from "./layout.js";
import { commitOfRoots, findDamage, type ReadableFile, readRoots } from "./meta-page.js";

/** LMDB makes files that everybody can read, so nobody else gets into their directory. */
const OWNER_ONLY = 0o700;
const OWNER_ONLY_FILE = 0o600;
export const DATA_FILE = "data.mdb";
/** Within the environment's directory, which may be a mounted disk: no rename leads there from outside. */
const FRESH_DIRECTORY = `${DATA_FILE}.new`;
/** The lock file and the first pages, of the largest size. */
const NEW_ENVIRONMENT_BYTES_MAX = 512 * 1024;

/** Makes the environment at `path` unless there is one. */
export async function makeEnvironment(lmdb: LmdbModule, path: string): Promise<void> {
  const fresh = join(path, FRESH_DIRECTORY);
  await rm(fresh, { recursive: true, force: true });
  if (await exists(join(path, DATA_FILE))) return await keepPrivate(path);
  await mkdir(path, { recursive: true, mode: OWNER_ONLY });
  await requireEmpty(path);
  await keepPrivate(path);
  await mkdir(fresh, { mode: OWNER_ONLY });
  await requireRoom(fresh);
  const store = openStore(lmdb, fresh, COMPLETE_KEYS);
  store.transactionSync(() => {
    store.put(FORMAT_KEY, encodeFormat(FORMAT_VERSION));
  });
  await store.close();
  // The top of a mounted disk may have another owner, and stay open to all.
  await chmod(join(fresh, DATA_FILE), OWNER_ONLY_FILE).catch(() => undefined);
  await rename(join(fresh, DATA_FILE), join(path, DATA_FILE));
  await rm(fresh, { recursive: true });
  await syncDirectory(path);
  await syncDirectory(dirname(path));
}

/** Rejects with `DATA_CORRUPT`: what is there without a data file is the rest of an environment, or not ours. */
async function requireEmpty(path: string): Promise<void> {
  const other = (await readdir(path)).find((name) => name !== LOST_AND_FOUND);
  if (other === undefined) return;
  throw new MinikeyError("DATA_CORRUPT", `${path} holds ${other}, but no ${DATA_FILE}`);
}

/** Rejects as a write does on a full disk. LMDB would end the process with a signal, and without a word. */
async function requireRoom(directory: string): Promise<void> {
  const probe = join(directory, "room");
  try {
    await writeFile(probe, new Uint8Array(NEW_ENVIRONMENT_BYTES_MAX));
  } finally {
    await rm(probe, { force: true });
  }
}

/** Releases up to 0.1.0 let all users of the machine in. */
async function keepPrivate(path: string): Promise<void> {
  // Some file systems have no modes, and some directories another owner: then it stays as they made it.
  await chmod(path, OWNER_ONLY).catch(() => undefined);
}

/** Rejects with `DATA_CORRUPT` when the file at `path` cannot be an environment, or not all of one. */
export async function checkEnvironment(path: string): Promise<void> {
  const name = join(path, DATA_FILE);
  const file = await open(name, "r+");
  try {
    const damage = findDamage(readable(file), (await file.stat()).size);
    if (damage !== undefined) throw new MinikeyError("DATA_CORRUPT", `${name} is damaged: ${damage}`);
  } finally {
    await file.close();
  }
}

/** Makes these roots the newest commit of an environment that nobody has open. The file does not grow. */
export async function commitRoots(path: string, roots: Bytes): Promise<void> {
  // A process that is killed before a later sync would leave the next to build on what a power cut takes back.
  const file = await open(join(path, DATA_FILE), "rs+");
  try {
    // Somebody has it open after all, and LMDB keeps to the commit that it knows: that one must keep its mark.
    if (readRoots(readable(file)).equals(roots)) return;
    const { bytes, positionBytes } = commitOfRoots(readable(file), roots);
    await file.write(bytes, 0, bytes.length, positionBytes);
    // On macOS only this empties the disk's own cache.
    await file.datasync();
  } finally {
    await file.close();
  }
}

const readable = ({ fd }: FileHandle): ReadableFile => ({
  read: (target, positionBytes) => readSync(fd, target, 0, target.length, positionBytes),
});

async function exists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  }
}

/** Windows cannot open directories, and needs no such sync. */
async function syncDirectory(path: string): Promise<void> {
  if (process.platform === "win32") return;
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
