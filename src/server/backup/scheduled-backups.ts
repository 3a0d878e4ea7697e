/**
 * Takes the backups that the cluster wants by the clock. The node that leads the cluster map does it: there is one, and when
 * it dies another. Each knows from the shared schedule when the last one was taken.
 */
import { readdir, stat, unlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { MinikeyError } from "../../core/errors.js";
import { within } from "../../core/within.js";
import type { BackupControl, BackupReading } from "../../node/protocol/backup-control.js";
import type { Database } from "../../node/protocol/database.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { BackupFileWriter } from "./file-blocks.js";
import { NewFile } from "./new-file.js";
import {
  type BackupSchedule,
  isRetryWanted,
  type LastBackup,
  notePruneFailure,
  noteResult,
  scheduleIn,
} from "./schedule.js";

export interface ScheduledBackupsParts {
  readonly database: Pick<Database, "nowMs" | "status"> & {
    readonly backups: Pick<BackupControl, "schedule" | "isKeeper" | "take">;
  };
  readonly clock: Clock;
  readonly logger: Logger;
}

const LOOK_MS = 1_000;
/** After a failure; less often where backups are rare. */
const RETRY_PART = 1 / 10;
const RETRY_MS_MIN = 30_000;
const NAME = /^minikey-\d{8}T\d{6}Z\.backup$/;
/** What a process left behind that died while it wrote. */
const PART_NAME = /^\.minikey-\d{8}T\d{6}Z\.backup\.[0-9a-f]+\.part$/;
/** Another node may still write one: it waits under three minutes for a piece. The rest is for clocks that differ. */
const PART_OLD_MS = 15 * 60_000;
/** A call to a file system cannot be cancelled, and one to NFS without its server never returns. */
const STOP_WAIT_MS = 2_000;

export class ScheduledBackups {
  readonly #parts: ScheduledBackupsParts;
  #cancel: CancelTimer | undefined;
  #running: Promise<void> | undefined;
  /** What the backup under way holds of the cluster's data. */
  #reading: BackupReading | undefined;
  #isStopped = false;
  /** The node has stopped without waiting for the backup under way. */
  #isAbandoned = false;
  /** Ends what waits for other nodes: a node that stops does not wait for them. */
  #onStop: () => void = () => undefined;

  constructor(parts: ScheduledBackupsParts) {
    this.#parts = parts;
  }

  start(): void {
    this.#cancel = this.#parts.clock.every(LOOK_MS, () => this.#look());
  }

  /** Resolves when nothing is written any more, or after `STOP_WAIT_MS`. The database is left alone from then on. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel?.();
    this.#onStop();
    if (this.#running === undefined || this.#isAbandoned) return;
    const { clock, database, logger } = this.#parts;
    const ending = this.#running.then(() => true);
    if ((await within(clock, STOP_WAIT_MS, ending)) === true) return;
    this.#isAbandoned = true;
    this.#reading?.close();
    const directory = scheduleIn(database.backups.schedule)?.directory;
    logger.warn("stops without waiting for a backup: its directory may hang", { directory });
  }

  #look(): void {
    const { backups, nowMs } = this.#parts.database;
    if (this.#running !== undefined || this.#isStopped || !backups.isKeeper) return;
    const schedule = scheduleIn(backups.schedule);
    if (schedule === undefined) return;
    if (nowMs() < dueMs(schedule, nowMs()) && !isRetryWanted(backups.schedule)) return;
    this.#running = this.#run(schedule).finally(() => {
      this.#running = undefined;
    });
  }

  async #run(schedule: BackupSchedule): Promise<void> {
    const { database, logger } = this.#parts;
    const node = database.status().nodeId;
    const { directory } = schedule;
    try {
      // First: this backup may need their room.
      await this.#removeParts(directory);
      if (this.#isStopped) return;
      const last = { ...(await this.#write(directory)), node };
      // A backup takes long: what is to be kept may have changed since it began.
      const current = this.#isAbandoned
        ? undefined
        : await noteResult(database.backups.schedule, schedule, { last });
      if (current !== undefined) await this.#prune(current, last);
      logger.info("a backup is taken", last);
    } catch (error) {
      if (this.#isStopped) return;
      const message = error instanceof Error ? error.message : String(error);
      logger.error("a backup failed", { directory, error: message });
      const failure = { atMs: database.nowMs(), node, message };
      // Without a majority nobody can be told: the next try will say it.
      await noteResult(database.backups.schedule, schedule, { failure }).catch(() => undefined);
    }
  }

  /** Never rejects: the backup `own` is whole, whatever becomes of the old ones. */
  async #prune({ directory, keep }: BackupSchedule, own: LastBackup): Promise<void> {
    const { database, logger } = this.#parts;
    const pruneFailure = await removeOld(own.file, keep);
    if (pruneFailure === undefined) return;
    logger.warn("cannot remove old backups", { directory, error: pruneFailure });
    if (this.#isAbandoned) return;
    // Without a majority only the log has it, until the next backup.
    await notePruneFailure(database.backups.schedule, own.file, pruneFailure).catch(() => undefined);
  }

  /** Never rejects: the write says what is wrong with the directory. */
  async #removeParts(directory: string): Promise<void> {
    const names = await readdir(directory).catch(() => []);
    const parts = names.filter((name) => PART_NAME.test(name)).map((name) => join(directory, name));
    for (const file of parts) {
      try {
        if (Date.now() - (await stat(file)).mtimeMs > PART_OLD_MS) await unlink(file);
      } catch (error) {
        this.#parts.logger.warn("cannot remove an unfinished backup", { file, error: String(error) });
      }
    }
  }

  /** Rejects as soon as this is stopped. */
  async #untilStop<T>(work: Promise<T>): Promise<T> {
    return await new Promise((resolve, reject) => {
      this.#onStop = () => reject(stopping());
      if (this.#isStopped) this.#onStop();
      work.then(resolve, reject);
    });
  }

  async #write(directory: string): Promise<Omit<LastBackup, "node">> {
    const taking = this.#parts.database.backups.take(undefined);
    const closeLate = (late: BackupReading) => (this.#isStopped ? late.close() : undefined);
    taking.then(closeLate, () => undefined);
    const reading = await this.#untilStop(taking);
    this.#reading = reading;
    const { takenAtMs } = reading.manifest;
    const stamp = new Date(takenAtMs).toISOString().replaceAll(/[-:]|\.\d+/g, "");
    const path = join(directory, `minikey-${stamp}.backup`);
    let sizeBytes = 0;
    try {
      const output = await NewFile.create(path);
      try {
        const file = new BackupFileWriter(reading);
        const next = async () => {
          // A directory may answer long after the stop, when the reading is closed.
          if (this.#isStopped) throw stopping();
          return await this.#untilStop(file.next());
        };
        for (let piece = await next(); piece !== undefined; piece = await next()) {
          await output.write(piece);
          sizeBytes += piece.length;
        }
        await output.finish();
        return { takenAtMs, file: path, sizeBytes, keys: file.keys };
      } finally {
        await output.discard();
      }
    } finally {
      this.#reading = undefined;
      reading.close();
    }
  }
}

const stopping = (): MinikeyError => new MinikeyError("STOPPING", "the node is stopping");

/** When the next one is to be taken. A time more than an interval ahead is that of a wrong clock, and is not waited for. */
export function dueMs({ everySeconds, last, failure }: BackupSchedule, nowMs: number): number {
  const everyMs = 1_000 * everySeconds;
  const retryMs = Math.max(RETRY_MS_MIN, RETRY_PART * everyMs);
  const after = (thenMs: number | undefined, waitMs: number): number =>
    thenMs === undefined || thenMs > nowMs + everyMs ? 0 : thenMs + waitMs;
  return Math.max(after(last?.takenAtMs, everyMs), after(failure?.atMs, retryMs));
}

/**
 * All but `keep`, up to the file `newest`. Their names tell their age: one that a wrong clock has named later counts for nothing.
 * Returns what went wrong, if anything did; a file that stays does not keep the others.
 */
async function removeOld(newest: string, keep: number): Promise<string | undefined> {
  const directory = dirname(newest);
  const problems: string[] = [];
  const onError = ({ code, message }: NodeJS.ErrnoException): void => {
    // Somebody else was faster.
    if (code !== "ENOENT") problems.push(message);
  };
  const names = (await readdir(directory).catch(onError)) ?? [];
  const old = names
    .filter((name) => NAME.test(name) && name <= basename(newest))
    .toSorted()
    .slice(0, -keep);
  for (const name of old) await unlink(join(directory, name)).catch(onError);
  return problems.length > 1 ? `${problems[0]}, and ${problems.length - 1} more` : problems[0];
}
