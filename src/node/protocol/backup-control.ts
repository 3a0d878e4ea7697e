/** Backups and restores as the servers see them. All reject with `MinikeyError`. */
import type { BackedUpKeyspace, BackupManifest } from "../../codec/backup-file.js";
import type { Bytes } from "../../core/bytes.js";
import type { SharedDocument } from "./shared-document.js";

/** A backup that is being read. */
export interface BackupReading {
  readonly manifest: BackupManifest;
  /**
   * The next records, of the keyspace at that place in the manifest, as codec/backup-records.ts has them; undefined at the
   * end.
   */
  next(): Promise<{ readonly keyspace: number; readonly records: Bytes; readonly count: number } | undefined>;
  /** Lets go of what the nodes keep for it. */
  close(): void;
}

/** A restore that is being written: nothing of it is seen before `finish`. */
export interface RestoreWriting {
  readonly id: string;
  /** `keyspace`: its place among those that it was begun with. */
  put(keyspace: number, records: Bytes): Promise<void>;
  finish(): Promise<void>;
  /** Removes what is there of it; harmless when it is over. */
  abort(): Promise<void>;
}

export interface BackupControl {
  /** What the cluster keeps of the backups that it takes by itself. */
  readonly schedule: SharedDocument;
  /** This node is the one to take them. */
  readonly isKeeper: boolean;
  /** Throws while nodes run a version that knows no backups. */
  requireKnown(): void;
  /** Everything as of one moment, or one keyspace. */
  take(keyspace: string | undefined): Promise<BackupReading>;
  /** `keyspaces`: with the names that they are to get here. */
  restore(keyspaces: readonly BackedUpKeyspace[]): Promise<RestoreWriting>;
}
