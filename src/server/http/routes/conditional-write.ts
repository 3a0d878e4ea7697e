/**
 * Writes under the preconditions of a request. One version, or any, or none, is checked by the command that writes. For
 * all else (a list, "not this version") the version is read first, and the write then happens at that version only.
 */
import type { IncomingMessage } from "node:http";
import type { Reply } from "../../../commands/reply.js";
import type { Word } from "../../../commands/words.js";
import { MinikeyError } from "../../../core/errors.js";
import type { KeyspaceInfo, RequestContext } from "../../../node/protocol/database.js";
import {
  allowsWrite,
  type Preconditions,
  unchangedSince,
  type WriteCondition,
  writeCondition,
} from "../conditions.js";
import { itemsOf } from "../replies.js";
import { ask, type HttpServices } from "../services.js";

/** How often a write tries again that another one overtook. */
const ATTEMPTS_MAX = 10;

export interface ConditionalWrite {
  readonly request: IncomingMessage;
  readonly keyspace: KeyspaceInfo;
  readonly context: RequestContext;
  readonly key: Word;
  readonly preconditions: Preconditions;
  readonly write: (condition: WriteCondition) => Promise<Reply>;
  /** The answer when there is no key, whatever the preconditions; undefined for a write that may create one. */
  readonly ofMissing?: Reply;
}

/** Rejects with `VERSION_MISMATCH` when the preconditions do not hold, `KEY_EXISTS` for `If-None-Match: *`. */
export async function writeWhen(services: HttpServices, wanted: ConditionalWrite): Promise<Reply> {
  const { request, keyspace, context, key, preconditions, write, ofMissing } = wanted;
  const condition = writeCondition(preconditions);
  if (condition !== undefined) return await write(condition);
  // Refused by the command itself, in its words: there no version is the only one.
  if (keyspace.consistency === "eventual") return await write(unchangedSince(1));
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const found = await ask(services, request, context, ["KV.GET", key]);
    const version = found === null ? 0 : (itemsOf(found)[1] as number);
    if (version === 0 && ofMissing !== undefined) return ofMissing;
    if (!allowsWrite(preconditions, version)) throw preconditionFailed(version);
    try {
      return await write(unchangedSince(version));
    } catch (error) {
      if (!isOvertaken(error)) throw error;
    }
  }
  throw new MinikeyError("CONFLICT", "other writes of the key came first again and again; try again");
}

export const preconditionFailed = (version: number): MinikeyError =>
  new MinikeyError(
    "VERSION_MISMATCH",
    version === 0 ? "the key does not exist" : `the key has version ${version}`,
  );

const isOvertaken = (error: unknown): boolean =>
  error instanceof MinikeyError && (error.code === "VERSION_MISMATCH" || error.code === "KEY_EXISTS");
