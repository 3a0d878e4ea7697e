/**
 * How large the document of the users may get. Each change writes all of it as one entry of the metadata group's log: from some
 * 90 MiB on that is not committed in time, and then not even a user can be deleted.
 */
import type { StoredUser, UsersDocument } from "../../access/users-document.js";
import { MinikeyError } from "../../core/errors.js";

const USERS_MIB_MAX = 16;
const USERS_BYTES_MAX = USERS_MIB_MAX * 1024 * 1024;
/** A full document must not keep an operator from locking a user out: even `off` is a byte longer than `on`. */
const RESTRICTED_BYTES_MAX = 2 * USERS_BYTES_MAX;
/** Stored rules that give no right: passwords, and what takes rights away. */
const RESTRICTING_RULE = /^(?:[#-]|(?:off|resetdbs|resetchannels|sanitize-payload)$)/;

/** Follows a document through its changes, and looks only at the users that each has touched. */
export class UsersSize {
  #document: UsersDocument;
  #sizeBytes: number;

  /** `text`: the document as it is stored, if it is. */
  constructor(document: UsersDocument, text = JSON.stringify(document)) {
    this.#document = document;
    this.#sizeBytes = Buffer.byteLength(text);
  }

  /** Throws `BAD_REQUEST` for a change that grows beyond the limit, and then stays with the document before it. */
  admit(changed: UsersDocument): UsersDocument {
    const { users } = this.#document;
    const addedBytes = bytesOfOthers(changed.users, users) - bytesOfOthers(users, changed.users);
    const isBeyond = (bytesMax: number) => addedBytes > 0 && this.#sizeBytes + addedBytes > bytesMax;
    if (
      isBeyond(USERS_BYTES_MAX) &&
      (isBeyond(RESTRICTED_BYTES_MAX) || !onlyRestricts(users, changed.users))
    ) {
      throw new MinikeyError(
        "BAD_REQUEST",
        `The rules and tokens of all users would take more than ${USERS_MIB_MAX} MiB: delete some first`,
      );
    }
    this.#document = changed;
    this.#sizeBytes += addedBytes;
    return changed;
  }
}

/** Whether there is no more user or token than before, and no new rule but those that give no right. */
function onlyRestricts(before: readonly StoredUser[], after: readonly StoredUser[]): boolean {
  const byId = new Map(before.map((user) => [user.id, user]));
  return after.every((user) => {
    const known = byId.get(user.id);
    if (known === user) return true;
    if (known === undefined || (user.tokens?.length ?? 0) > (known.tokens?.length ?? 0)) return false;
    const rules = new Set(known.rules);
    return user.rules.every((rule) => rules.has(rule) || RESTRICTING_RULE.test(rule));
  });
}

/** Of the users that are not among `known`, each with its comma. A change keeps the objects of those that it leaves alone. */
function bytesOfOthers(users: readonly StoredUser[], known: readonly StoredUser[]): number {
  const same = new Set(known);
  return users.reduce(
    (sum, user) => (same.has(user) ? sum : sum + Buffer.byteLength(JSON.stringify(user)) + 1),
    0,
  );
}
