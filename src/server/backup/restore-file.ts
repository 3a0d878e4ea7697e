/** Restores from a backup's file, as it comes. Nothing is seen of it before all of it was read, and found to be whole. */
import type { BackedUpKeyspace, BackupManifest } from "../../codec/backup-file.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { RestoreWriting } from "../../node/protocol/backup-control.js";
import type { Database } from "../../node/protocol/database.js";
import { countRecords } from "./count-records.js";
import { BackupFileReader } from "./file-blocks.js";
import { checkClasses, restoreNotifications } from "./restored-notifications.js";
import { parseBackedUp, restoreUsers } from "./restored-users.js";

export type RestoreTarget = Pick<Database, "backups" | "keyspaceByName" | "users" | "notifications">;

/** One keyspace of the backup alone, and what it is to be called. */
export interface ChosenKeyspace {
  readonly name: string;
  readonly newName: string;
}

export interface RestoredKeys {
  readonly name: string;
  readonly keys: number;
  /** As `SELECT` takes it, here and where the backup was taken. */
  readonly number: number;
  readonly formerNumber: number;
}

export interface RestoreSummary {
  readonly keyspaces: readonly RestoredKeys[];
  /** Those that were added. */
  readonly users: readonly string[];
  readonly takenAtMs: number;
}

export class RestoreFile {
  readonly #database: RestoreTarget;
  readonly #chosen: ChosenKeyspace | undefined;
  readonly #maySetUsers: boolean;
  readonly #reader = new BackupFileReader(countRecords);
  #manifest: BackupManifest | undefined;
  #writing: RestoreWriting | undefined;
  /** By its place in the backup, the place of a keyspace among those that are restored. */
  #places: readonly (number | undefined)[] = [];

  constructor(database: RestoreTarget, chosen: ChosenKeyspace | undefined, maySetUsers: boolean) {
    this.#database = database;
    this.#chosen = chosen;
    this.#maySetUsers = maySetUsers;
  }

  /** Resolves when there is room for more. Rejects with `MinikeyError`; `abort` is to follow. */
  async take(bytes: Bytes): Promise<void> {
    for await (const part of this.#reader.take(bytes)) {
      if (part.kind === "manifest") await this.#begin(part.manifest);
      else {
        const place = this.#places[part.keyspace];
        if (place !== undefined) await this.#writing?.put(place, part.records);
      }
    }
  }

  /** The file has ended. */
  async finish(): Promise<RestoreSummary> {
    this.#reader.finish();
    const manifest = this.#manifest as BackupManifest;
    await this.#writing?.finish();
    const restored = restoredOf(manifest, this.#chosen);
    const added = await this.#restoreSettings(manifest);
    return {
      keyspaces: restored.map(({ place, keyspace }) => ({
        name: keyspace.name,
        keys: this.#reader.records[place],
        number: this.#database.keyspaceByName(keyspace.name)?.number ?? keyspace.number,
        formerNumber: keyspace.number,
      })),
      users: added,
      takenAtMs: manifest.takenAtMs,
    };
  }

  async abort(): Promise<void> {
    await this.#writing?.abort();
  }

  /** What belongs to the cluster is restored with all keyspaces, not with a chosen one. */
  #settingsIn(manifest: BackupManifest): Pick<BackupManifest, "users" | "notifyKeyspaceEvents"> {
    return this.#chosen === undefined ? manifest : {};
  }

  /** Resolves with the users that were added. Each setting is tried, and each failure is told. */
  async #restoreSettings(manifest: BackupManifest): Promise<readonly string[]> {
    const { users, notifyKeyspaceEvents: classes = "" } = this.#settingsIn(manifest);
    const failures: MinikeyError[] = [];
    const note = (error: unknown): readonly string[] => {
      if (!(error instanceof MinikeyError)) throw error;
      failures.push(error);
      return [];
    };
    const added = users === undefined ? [] : await restoreUsers(this.#database.users, users).catch(note);
    if (classes !== "") await restoreNotifications(this.#database.notifications, classes).catch(note);
    if (failures.length === 0) return added;
    throw new MinikeyError(failures[0].code, failures.map(({ message }) => message).join("; "));
  }

  async #begin(manifest: BackupManifest): Promise<void> {
    this.#manifest = manifest;
    const { users, notifyKeyspaceEvents = "" } = this.#settingsIn(manifest);
    checkClasses(notifyKeyspaceEvents);
    if (users !== undefined) parseBackedUp(users);
    if (users !== undefined && !this.#maySetUsers) {
      throw new MinikeyError(
        "NO_PERMISSION",
        "the backup holds users, and this user may not add any: give it +acl|setuser, or restore one keyspace after the other (--keyspace NAME)",
      );
    }
    const restored = restoredOf(manifest, this.#chosen);
    const places = manifest.keyspaces.map(() => undefined as number | undefined);
    restored.forEach(({ place }, i) => {
      places[place] = i;
    });
    this.#places = places;
    this.#writing = await this.#database.backups.restore(restored.map(({ keyspace }) => keyspace));
  }
}

/** With the names that they are to get. Throws `KEYSPACE_NOT_FOUND`. */
function restoredOf(
  { keyspaces }: BackupManifest,
  chosen: ChosenKeyspace | undefined,
): { readonly place: number; readonly keyspace: BackedUpKeyspace }[] {
  const all = keyspaces.map((keyspace, place) => ({ place, keyspace }));
  if (chosen === undefined) return all;
  const { name, newName } = chosen;
  const one = all.find(({ keyspace }) => keyspace.name === name);
  if (one !== undefined) return [{ ...one, keyspace: { ...one.keyspace, name: newName } }];
  const names = keyspaces.map((keyspace) => keyspace.name).join(", ");
  throw new MinikeyError("KEYSPACE_NOT_FOUND", `the backup has no keyspace '${name}', but ${names}`);
}
