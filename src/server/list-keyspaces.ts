/** All keyspaces, as `KEYSPACE LIST` and `GET /keyspaces` tell them. */
import { MinikeyError } from "../core/errors.js";
import { within } from "../core/within.js";
import type { Database, KeyspaceInfo } from "../node/protocol/database.js";
import type { Clock } from "../ports/clock.js";

/** Clients list keyspaces as they connect, also to a node that is cut off: this is well within their patience. */
const CATCH_UP_MS = 250;

/** By the newest map; by the node's own where that is not to be had at once, as eventual keyspaces need no majority. */
export async function listKeyspaces(database: Database, clock: Clock): Promise<readonly KeyspaceInfo[]> {
  try {
    await within(clock, CATCH_UP_MS, database.catchUpWithMap());
  } catch (error) {
    if (!(error instanceof MinikeyError)) throw error;
  }
  return database.status().keyspaces;
}
