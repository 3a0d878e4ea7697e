/**
 * Users out of a backup. Whom the cluster has stays as it is, so that nobody who runs it is locked out; the others are added.
 * Where nobody has changed a user yet, all are those of the backup, `default` included.
 */
import { parseDocument, type UsersDocument } from "../../access/users-document.js";
import { MinikeyError } from "../../core/errors.js";
import type { SharedDocument } from "../../node/protocol/shared-document.js";
import { UsersSize } from "../access/users-size.js";
import { restoreAfterKeys } from "./after-keys.js";

/** Resolves with the names of those that were added. */
export async function restoreUsers(document: SharedDocument, users: string): Promise<readonly string[]> {
  const backedUp = parseBackedUp(users);
  let added: readonly string[] = [];
  const add = async (text: string | undefined): Promise<string | undefined> => {
    if (text === undefined) {
      added = backedUp.users.map(({ name }) => name);
      return users;
    }
    const present = parseDocument(text);
    const names = new Set(present.users.map(({ name }) => name));
    const missing = backedUp.users.filter(({ name }) => !names.has(name));
    // Also when an earlier try has added them, and was not answered.
    if (missing.length === 0) return undefined;
    added = missing.map(({ name }) => name);
    const numbered = missing.map((user, i) => ({ ...user, id: present.nextId + i }));
    const all = {
      ...present,
      nextId: present.nextId + missing.length,
      users: [...present.users, ...numbered],
    };
    return JSON.stringify(new UsersSize(present, text).admit(all));
  };
  const advice = "see ACL LIST, and add who is missing by ACL SETUSER";
  await restoreAfterKeys("the users", advice, async () => await document.update(add));
  return added;
}

/** Throws `DATA_CORRUPT`: to be asked before anything is changed. */
export function parseBackedUp(text: string): UsersDocument {
  let document: Partial<UsersDocument> | undefined;
  try {
    document = parseDocument(text);
  } catch {
    document = undefined;
  }
  const areUsers =
    typeof document?.nextId === "number" &&
    Array.isArray(document.users) &&
    document.users.every(({ name, rules }) => typeof name === "string" && Array.isArray(rules));
  if (areUsers) return document as UsersDocument;
  throw new MinikeyError("DATA_CORRUPT", "the backup is damaged: its users cannot be read");
}
