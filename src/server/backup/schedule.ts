/** Backups that the cluster takes by itself, as all nodes know them: what is wanted, and how it went. */
import { isAbsolute, resolve } from "node:path";
import { MinikeyError } from "../../core/errors.js";
import type { SharedDocument } from "../../node/protocol/shared-document.js";

export interface LastBackup {
  readonly takenAtMs: number;
  readonly node: string;
  readonly file: string;
  readonly sizeBytes: number;
  readonly keys: number;
  /** Why older ones are still there that were to go after it. */
  readonly pruneFailure?: string;
}

export interface BackupSchedule {
  /** On each node's machine: the one that takes a backup writes it there. */
  readonly directory: string;
  readonly everySeconds: number;
  /** So many are kept. */
  readonly keep: number;
  /** The latest that is whole. */
  readonly last?: LastBackup;
  /** Since then; absent when all went well. */
  readonly failure?: { readonly atMs: number; readonly node: string; readonly message: string };
}

const EVERY_SECONDS_MIN = 60;
const EVERY_SECONDS_MAX = 366 * 86_400;
const KEEP_MAX = 10_000;
const DIRECTORY_LENGTH_MAX = 1_024;

/** The shared document. */
interface Stored {
  readonly schedule?: BackupSchedule;
  readonly isRetryWanted?: boolean;
}

const storedIn = (text: string | undefined): Stored =>
  text === undefined ? {} : (JSON.parse(text) as Stored);

export const scheduleIn = ({ text }: Pick<SharedDocument, "text">): BackupSchedule | undefined =>
  storedIn(text).schedule ?? undefined;

/** The schedule was given again since its last failure, whose cause may be mended: the next try does not wait. */
export const isRetryWanted = ({ text }: Pick<SharedDocument, "text">): boolean =>
  storedIn(text).isRetryWanted === true;

/** Undefined when there is none, or one for another directory. */
function scheduleFor(directory: string, text: string | undefined): BackupSchedule | undefined {
  const schedule = scheduleIn({ text });
  return schedule !== undefined && resolve(schedule.directory) === resolve(directory) ? schedule : undefined;
}

/**
 * Undefined: the cluster takes none from now on. `last` and `failure` stay as long as the directory is the same.
 * Rejects with `MinikeyError`.
 */
export async function setSchedule(
  document: SharedDocument,
  wanted: Pick<BackupSchedule, "directory" | "everySeconds" | "keep"> | undefined,
): Promise<void> {
  const problem = wanted && problemOf(wanted);
  if (problem !== undefined) throw new MinikeyError("BAD_REQUEST", problem);
  await document.update(async (text) => {
    if (wanted === undefined) return "{}";
    const schedule = { ...scheduleFor(wanted.directory, text), ...wanted };
    return JSON.stringify({ schedule, isRetryWanted: schedule.failure !== undefined } satisfies Stored);
  });
}

function problemOf({ directory, everySeconds, keep }: BackupSchedule): string | undefined {
  if (!isAbsolute(directory) || directory.length > DIRECTORY_LENGTH_MAX) {
    return "backups by the clock need an absolute path of a directory, which is there on every node's machine";
  }
  if (everySeconds < EVERY_SECONDS_MIN || everySeconds > EVERY_SECONDS_MAX) {
    return `a backup can be taken every ${EVERY_SECONDS_MIN} s to 366 days, not every ${everySeconds} s`;
  }
  return keep >= 1 && keep <= KEEP_MAX ? undefined : `1 to ${KEEP_MAX} backups can be kept, not ${keep}`;
}

/**
 * Notes what became of a backup, and returns the schedule as it is by now. Undefined: it has ended meanwhile, or has another
 * directory, and nothing is noted.
 * @param begun the schedule as it was when the backup began
 */
export async function noteResult(
  document: SharedDocument,
  begun: Pick<BackupSchedule, "directory" | "last">,
  result: Pick<BackupSchedule, "last" | "failure">,
): Promise<BackupSchedule | undefined> {
  let now: BackupSchedule | undefined;
  await document.update(async (text) => {
    now = scheduleFor(begun.directory, text);
    if (now === undefined || isOvertaken(result.last, begun.last, now.last)) return undefined;
    const { failure: _, ...rest } = now;
    now = { ...rest, ...result };
    return JSON.stringify({ schedule: now } satisfies Stored);
  });
  return now;
}

/** Only while `file` is the last backup. Nothing else changes: a later try may have failed meanwhile. */
export async function notePruneFailure(
  document: SharedDocument,
  file: string,
  pruneFailure: string,
): Promise<void> {
  await document.update(async (text) => {
    const stored = storedIn(text);
    const { schedule } = stored;
    if (schedule?.last?.file !== file) return undefined;
    const last = { ...schedule.last, pruneFailure };
    return JSON.stringify({ ...stored, schedule: { ...schedule, last } } satisfies Stored);
  });
}

/**
 * Whether another node has noted a backup since this one began, and this one (undefined: it failed) is no later. Times count
 * only then: a backup that was there `before` is the older one, whatever a wrong clock has said of it.
 */
function isOvertaken(
  own: LastBackup | undefined,
  before: LastBackup | undefined,
  now: LastBackup | undefined,
): boolean {
  if (now === undefined || now.file === before?.file) return false;
  return own === undefined || own.takenAtMs <= now.takenAtMs;
}
