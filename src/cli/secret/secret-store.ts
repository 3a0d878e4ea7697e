/** Where the secret lies that is to be changed: in a file, which is then written anew, or in a variable. */
import { existsSync } from "node:fs";
import { chown, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { MinikeyError } from "../../core/errors.js";
import { lockDirectory, SECRET_FILE, syncDirectoryAt } from "../../server/directory-files.js";
import { expandHome } from "../../server/home-path.js";
import { formatSecret } from "../../server/peer-security/cluster-secret.js";
import { readSecrets } from "../../server/peer-security/configured-secrets.js";
import { ExitError, usageError } from "../failure.js";
import { printSecret } from "./secret-command.js";

export interface SecretStore {
  /** For people. */
  readonly place: string;
  readonly secrets: readonly Buffer[];
  /** The newest first. */
  save(secrets: readonly Buffer[]): Promise<void>;
  close(): Promise<void>;
}

/** Where `minikey cluster` keeps it, unless told otherwise. */
const LOCAL_FILE = join("data", SECRET_FILE);
/** Beside the file, while it is being changed. */
const LOCK_FILE = "rotation.lock";

/** @param given the file on the command line, or of the environment */
export async function openStore(given = ""): Promise<SecretStore> {
  const { MINIKEY_CLUSTER_SECRET: secret = "" } = process.env;
  if (given === "" && secret !== "") return await openVariable(secret);
  const file = given === "" ? LOCAL_FILE : expandHome(given);
  if (given === "" && !existsSync(file)) {
    throw usageError("--rotate needs the secret that the cluster has: --cluster-secret-file FILE");
  }
  const read = () => readSecrets({ clusterSecretFile: file, clusterSecret: undefined });
  // What is wrong with the file is said first; what counts is what it holds under the lock.
  await read();
  const close = await lockBeside(file);
  return { place: file, secrets: await read(), save: (next) => replaceFile(file, next), close };
}

/** Of two changes at once, the refused one would write the other's secret out of the file. Resolves with the release. */
async function lockBeside(file: string): Promise<() => Promise<void>> {
  try {
    const directory = dirname(await realpath(file));
    const lock = await lockDirectory(directory, LOCK_FILE);
    return async () => {
      await rm(join(directory, LOCK_FILE), { force: true });
      await lock.release();
    };
  } catch (error) {
    const isHeld = error instanceof MinikeyError && error.code === "DATA_IN_USE";
    throw isHeld
      ? new ExitError(`another --rotate is at work in the directory of ${file}`)
      : cannotWrite(file, error);
  }
}

async function openVariable(clusterSecret: string): Promise<SecretStore> {
  const secrets = await readSecrets({ clusterSecret, clusterSecretFile: undefined });
  let isPrinted = false;
  const save = async ([newest]: readonly Buffer[]): Promise<void> => {
    if (!isPrinted) printSecret(formatSecret(newest));
    isPrinted = true;
  };
  return { place: "MINIKEY_CLUSTER_SECRET", secrets, save, close: async () => undefined };
}

async function replaceFile(path: string, secrets: readonly Buffer[]): Promise<void> {
  try {
    const target = await realpath(path);
    const text = secrets.map((secret) => `${formatSecret(secret)}\n`).join("");
    const { uid, gid } = await stat(target);
    await rm(`${target}.new`, { force: true });
    await writeFile(`${target}.new`, text, { mode: 0o600, flush: true });
    // Else a node that does not run as root could not read it at its next start.
    if (process.getuid?.() === 0) await chown(`${target}.new`, uid, gid);
    await rename(`${target}.new`, target);
    // The cluster is told next, and then accepts the old secret no more.
    await syncWherePossible(dirname(target));
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

/** A directory that may not be read, or whose file system syncs none, must not keep a secret from ever being changed. */
async function syncWherePossible(directory: string): Promise<void> {
  try {
    await syncDirectoryAt(directory);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EACCES" && code !== "EINVAL") throw error;
  }
}

const cannotWrite = (path: string, error: unknown): ExitError =>
  new ExitError(`cannot write ${path}: ${(error as Error).message}`);
