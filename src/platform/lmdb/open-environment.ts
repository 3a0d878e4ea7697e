/** Opens an environment for a node's own thread, as its last whole checkpoint has left it. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { MinikeyError } from "../../core/errors.js";
import type { Logger } from "../../ports/logger.js";
import { isAddressSpaceLimited } from "../address-space.js";
import { type KeyEncoder, type LmdbStore, loadLmdb, openStore } from "./binding.js";
import { checkEnvironment, commitRoots, makeEnvironment } from "./environment.js";
import { describeFailure, endPrintedLine, freeBytesAt } from "./full-disk.js";
import { FORMAT_KEY, FORMAT_VERSION, UNFINISHED } from "./layout.js";
import { savedRootsOf } from "./savepoint.js";

/**
 * Address space reserved for the map; no memory and no disk. The library grows it when the data outgrows it,
 * but keeps the old map then, so one that is large from the start is cheaper.
 */
const MAP_BYTES = 64 * 1024 ** 3;

export interface OpenEnvironment {
  readonly store: LmdbStore;
  /** As for `openStore`. */
  readonly mapBytes: number | undefined;
}

/** Makes it when missing. Rejects with `DATA_NEWER`, `DATA_CORRUPT` or `DISK_FAILED`, naming the path. */
export async function openEnvironment(
  path: string,
  keys: KeyEncoder,
  logger: Logger,
): Promise<OpenEnvironment> {
  const lmdb = await loadLmdb();
  await makeEnvironment(lmdb, path).catch(failToOpen(path));
  await checkEnvironment(path).catch(failToOpen(path));
  const mapBytes = (await isAddressSpaceLimited()) ? undefined : MAP_BYTES;
  let store = openStore(lmdb, path, keys, mapBytes);
  const roots = savedRootsOf(store);
  if (roots !== undefined) {
    logger.info("undoing an unfinished checkpoint: the log has its writes", { path });
    await store.close();
    await commitRoots(path, roots).catch(failToOpen(path));
    store = openStore(lmdb, path, keys, mapBytes);
  }
  const version = store.getBinaryFast(FORMAT_KEY)?.readUInt32LE(0);
  if (version === FORMAT_VERSION) return { store, mapBytes };
  await store.close();
  throw wrongVersion(path, version);
}

const failToOpen =
  (path: string) =>
  (error: unknown): never => {
    if (error instanceof MinikeyError) throw error;
    endPrintedLine(error);
    const problem = describeFailure(error, freeBytesAt(existsSync(path) ? path : dirname(path)));
    throw new MinikeyError("DISK_FAILED", `opening ${path} failed: ${problem}`, { cause: error });
  };

function wrongVersion(path: string, version: number | undefined): MinikeyError {
  if (version === undefined) return new MinikeyError("DATA_CORRUPT", `${path} tells no format version`);
  if (version === UNFINISHED)
    return new MinikeyError(
      "DATA_CORRUPT",
      `${path} holds a part of a checkpoint, and is damaged or open in another program`,
    );
  return new MinikeyError(
    "DATA_NEWER",
    `${path} has format ${version}, this version of MinikeyDB reads up to ${FORMAT_VERSION}`,
  );
}
