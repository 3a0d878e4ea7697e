import assert from "node:assert/strict";
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from "node:fs";
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { MinikeyError } from "../../../../src/core/errors.js";
import type { BackupReading } from "../../../../src/node/protocol/backup-control.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { silentLogger } from "../../../../src/platform/logger.js";
import {
  isRetryWanted,
  notePruneFailure,
  noteResult,
  scheduleIn,
  setSchedule,
} from "../../../../src/server/backup/schedule.js";
import { dueMs, ScheduledBackups } from "../../../../src/server/backup/scheduled-backups.js";
import { HandClock } from "../../../support/hand-clock.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { MemoryDocument } from "../../../support/memory-document.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { runMinikey } from "../../../support/run-minikey.js";
import { makeTempDir } from "../../../support/temp-dir.js";
import { waitFor } from "../../../support/wait.js";

const EMPTY = { clusterId: "c", version: "0", keyspaces: [] };

test("the node whose turn it is takes a backup, keeps the newest, and says what went wrong", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const directory = makeTempDir(t);
  const old = ["20200101T000000Z", "20210101T000000Z"].map((stamp) => `minikey-${stamp}.backup`);
  const ofWrongClock = ["20370101T000000Z", "20380101T000000Z"].map((stamp) => `minikey-${stamp}.backup`);
  for (const name of [...old, ...ofWrongClock, "notes"]) writeFileSync(join(directory, name), "");
  const schedule = new MemoryDocument();
  let isKeeper = false;
  const backups = {
    schedule,
    get isKeeper() {
      return isKeeper;
    },
    take: async () => ({
      manifest: { ...EMPTY, takenAtMs: Date.UTC(2026, 0, 2, 3, 4, 5, 6) },
      next: async () => undefined,
      close: () => undefined,
    }),
  };
  const database = new MemoryDatabase({ clock: systemClock() });
  const parts = { backups, nowMs: () => Date.now(), status: () => database.status() };
  const runner = new ScheduledBackups({ database: parts, clock: systemClock(), logger: silentLogger });
  runner.start();
  t.after(async () => await runner.stop());
  await setSchedule(schedule, { directory: join(directory, "none"), everySeconds: 60, keep: 2 });
  isKeeper = true;
  await waitFor("the failure is known", () => scheduleIn(schedule)?.failure !== undefined);
  assert.match(scheduleIn(schedule)?.failure?.message ?? "", /no such directory/);

  const mended = join(directory, "none");
  mkdirSync(mended);
  await setSchedule(schedule, { directory: mended, everySeconds: 60, keep: 2 });
  await waitFor("the next try has come early", () => scheduleIn(schedule)?.failure === undefined);

  await setSchedule(schedule, { directory, everySeconds: 60, keep: 2 });
  await waitFor("a backup is there", () => scheduleIn(schedule)?.last !== undefined);
  assert.equal(scheduleIn(schedule)?.last?.file, join(directory, "minikey-20260102T030405Z.backup"));
  await waitFor("the oldest is gone", () => readdirSync(directory).length === 6);
  assert.deepEqual(readdirSync(directory).toSorted(), [
    old[1],
    "minikey-20260102T030405Z.backup",
    ...ofWrongClock,
    "none",
    "notes",
  ]);
});

test("a node that stops does not wait for a backup that waits for others", async () => {
  const schedule = new MemoryDocument();
  await setSchedule(schedule, { directory: "/b", everySeconds: 60, keep: 2 });
  let isClosed = false;
  let giveReading: (reading: BackupReading) => void = () => undefined;
  const taking = new Promise<BackupReading>((resolve) => {
    giveReading = resolve;
  });
  let isAsked = false;
  const take = async () => {
    isAsked = true;
    return await taking;
  };
  const clock = new HandClock();
  const status = () => new MemoryDatabase({ clock }).status();
  const parts = { backups: { schedule, isKeeper: true, take }, nowMs: () => Date.now(), status };
  const runner = new ScheduledBackups({ database: parts, clock, logger: silentLogger });
  runner.start();
  clock.advance(1_000);
  await waitFor("the backup has begun", () => isAsked);
  await runner.stop();
  giveReading({
    manifest: { ...EMPTY, takenAtMs: 1 },
    next: async () => undefined,
    close: () => {
      isClosed = true;
    },
  });
  await waitFor("what came too late is let go of", () => isClosed);
});

test("the next backup is due one interval after the last, and sooner after a failure", () => {
  const wanted = { directory: "/b", everySeconds: 3_600, keep: 1 };
  const last = { takenAtMs: 1_000, node: "n1", file: "f", sizeBytes: 1, keys: 1 };
  assert.equal(dueMs(wanted, 0), 0);
  assert.equal(dueMs({ ...wanted, last }, 0), 3_601_000);
  const failure = { atMs: 3_601_000, node: "n1", message: "" };
  assert.equal(dueMs({ ...wanted, last, failure }, 3_601_000), 3_601_000 + 360_000);
  const ofWrongClock = { ...last, takenAtMs: Date.UTC(2038, 0, 1) };
  assert.equal(dueMs({ ...wanted, last: ofWrongClock }, 3_601_000), 0);
  assert.equal(dueMs({ ...wanted, last: ofWrongClock, failure }, 3_601_000), 3_601_000 + 360_000);
});

test("a schedule that cannot be is refused", async () => {
  const document = new MemoryDocument();
  const wanted = { directory: "/b", everySeconds: 3_600, keep: 1 };
  for (const wrong of [{ directory: "b" }, { everySeconds: 1 }, { keep: 0 }]) {
    await assert.rejects(setSchedule(document, { ...wanted, ...wrong }), { code: "BAD_REQUEST" });
  }
  await setSchedule(document, wanted);
  assert.deepEqual(scheduleIn(document), wanted);
  await setSchedule(document, undefined);
  assert.equal(scheduleIn(document), undefined);
});

test("a schedule is refused while a node knows no backups, but can be ended", async (t) => {
  const server = await startMemoryServer();
  t.after(async () => await server.stop());
  const { database, address } = server;
  t.mock.method(database.backups, "requireKnown", () => {
    throw new MinikeyError("UNSUPPORTED", "upgrade n1 first");
  });
  const every = async (interval: string) =>
    await runMinikey(["backup", "/b", "--every", interval, "--connect", address]);
  const [refused, ended] = await Promise.all([every("1h"), every("off")]);
  assert.match(refused.err, /upgrade n1 first/);
  assert.deepEqual([refused.out, ended.status], ["", 0]);
});

const HOURLY = { directory: "/b", everySeconds: 3_600, keep: 24 };
const LAST = { takenAtMs: 1_000, node: "n1", file: "f", sizeBytes: 1, keys: 1 };

test("a schedule keeps its last backup as long as its directory is the same", async () => {
  const document = new MemoryDocument();
  await setSchedule(document, HOURLY);
  await noteResult(document, HOURLY, { last: LAST });
  for (const wanted of [HOURLY, { ...HOURLY, everySeconds: 60, keep: 2 }, { ...HOURLY, directory: "/b/" }]) {
    await setSchedule(document, wanted);
    assert.deepEqual(scheduleIn(document), { ...wanted, last: LAST });
    assert(!isRetryWanted(document));
  }
  await setSchedule(document, { ...HOURLY, directory: "/c" });
  assert.deepEqual(scheduleIn(document), { ...HOURLY, directory: "/c" });
});

test("a schedule that is given again after a failure still shows it, and gets one try at once", async () => {
  const document = new MemoryDocument();
  const failure = { atMs: 3_601_000, node: "n1", message: "the disk is full" };
  await setSchedule(document, HOURLY);
  await noteResult(document, HOURLY, { last: LAST });
  await noteResult(document, { ...HOURLY, last: LAST }, { failure });
  assert(!isRetryWanted(document));
  await setSchedule(document, HOURLY);
  assert.deepEqual(scheduleIn(document), { ...HOURLY, last: LAST, failure });
  assert(isRetryWanted(document));
  await noteResult(document, { ...HOURLY, last: LAST }, { failure });
  assert(!isRetryWanted(document));
});

test("a backup counts when the interval has changed meanwhile, but not for another directory", async () => {
  const document = new MemoryDocument();
  await setSchedule(document, { ...HOURLY, directory: "/c" });
  await noteResult(document, HOURLY, { last: LAST });
  assert.equal(scheduleIn(document)?.last, undefined);
  await setSchedule(document, { ...HOURLY, everySeconds: 60 });
  await noteResult(document, HOURLY, { last: LAST });
  assert.deepEqual(scheduleIn(document)?.last, LAST);
});

const nameOf = (year: number): string => `minikey-${year}0101T000000Z.backup`;

/** It keeps two, and its directory has a backup of each of these years. */
async function scheduleWith(t: TestContext, years: readonly number[]) {
  const directory = makeTempDir(t);
  for (const year of years) writeFileSync(join(directory, nameOf(year)), "");
  const schedule = new MemoryDocument();
  const wanted = { directory, everySeconds: 60, keep: 2 };
  await setSchedule(schedule, wanted);
  return { directory, schedule, wanted };
}

/** Has a node take one backup, of 2026, to its end. `meanwhile` runs before anything is written. */
async function runBackup(
  t: TestContext,
  schedule: MemoryDocument,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const takenAtMs = Date.UTC(2026, 0, 1);
  const take = async (): Promise<BackupReading> => {
    await meanwhile?.();
    return { manifest: { ...EMPTY, takenAtMs }, next: async () => undefined, close: () => undefined };
  };
  const clock = new HandClock();
  const status = () => new MemoryDatabase({ clock }).status();
  const database = { backups: { schedule, isKeeper: true, take }, nowMs: () => takenAtMs, status };
  const onEnd = t.mock.fn();
  const runner = new ScheduledBackups({
    database,
    clock,
    logger: { ...silentLogger, info: onEnd, error: onEnd },
  });
  runner.start();
  clock.advance(1_000);
  await waitFor("the backup is over", () => onEnd.mock.callCount() > 0);
  await runner.stop();
}

for (const [what, change, filesLeft] of [
  ["is told to keep more", { keep: 3 }, 3],
  ["is told to keep fewer", { keep: 1 }, 1],
  ["is given another directory", { directory: "/elsewhere" }, 4],
  ["is turned off", undefined, 4],
] as const) {
  test(`a schedule that ${what} during a backup leaves ${filesLeft} of 4 files`, async (t) => {
    const { directory, schedule, wanted } = await scheduleWith(t, [2020, 2021, 2022]);
    await runBackup(t, schedule, async () => await setSchedule(schedule, change && { ...wanted, ...change }));
    assert.equal(readdirSync(directory).length, filesLeft);
  });
}

test("what a killed writer has left goes before the next backup, but not what another may still write", async (t) => {
  const { directory, schedule } = await scheduleWith(t, []);
  const [stuck, dead, live] = [2020, 2021, 2022].map((year) => `.${nameOf(year)}.0a1b2c3d.part`);
  mkdirSync(join(directory, stuck));
  for (const name of [dead, live]) writeFileSync(join(directory, name), "");
  for (const [name, minutes] of [
    [stuck, 20],
    [dead, 20],
    [live, 5],
  ] as const) {
    const written = new Date(Date.now() - minutes * 60_000);
    utimesSync(join(directory, name), written, written);
  }
  let before: string[] = [];
  await runBackup(t, schedule, async () => {
    before = readdirSync(directory).toSorted();
  });
  assert.deepEqual(before, [stuck, live]);
  assert.equal(scheduleIn(schedule)?.last?.file, join(directory, nameOf(2026)));
});

test("a result that comes late does not replace a newer one, but any replaces what was there before it began", async () => {
  const document = new MemoryDocument();
  const at = (takenAtMs: number) => ({ last: { ...LAST, takenAtMs, file: `f${takenAtMs}` } });
  await setSchedule(document, HOURLY);
  await noteResult(document, HOURLY, at(5));
  for (const late of [at(4), { failure: { atMs: 9, node: "n2", message: "it was frozen" } }]) {
    await noteResult(document, HOURLY, late);
    assert.deepEqual(scheduleIn(document), { ...HOURLY, ...at(5) });
  }
  await noteResult(document, HOURLY, at(6));
  assert.deepEqual(scheduleIn(document), { ...HOURLY, ...at(6) });
  // The clock has been set back since.
  await noteResult(document, { ...HOURLY, ...at(6) }, at(1));
  assert.deepEqual(scheduleIn(document), { ...HOURLY, ...at(1) });
});

test("a former leader that ends its backup late does not prune by another's clock", async (t) => {
  const { directory, schedule, wanted } = await scheduleWith(t, [2020, 2025, 2037, 2038]);
  const last = { ...LAST, takenAtMs: Date.UTC(2038, 0, 1), file: join(directory, nameOf(2038)) };
  await runBackup(t, schedule, async () => await noteResult(schedule, wanted, { last }));
  assert.deepEqual(scheduleIn(schedule)?.last, last);
  assert.deepEqual(readdirSync(directory).toSorted(), [2025, 2026, 2037, 2038].map(nameOf));
});

test("that old backups cannot be removed hides no later failure, and is not said of another backup", async () => {
  const document = new MemoryDocument();
  const failure = { atMs: 3_601_000, node: "n2", message: "the disk is full" };
  await setSchedule(document, HOURLY);
  await noteResult(document, HOURLY, { last: LAST });
  await noteResult(document, { ...HOURLY, last: LAST }, { failure });
  await notePruneFailure(document, LAST.file, "EACCES");
  await notePruneFailure(document, "an earlier one", "EIO");
  assert.deepEqual(scheduleIn(document), { ...HOURLY, last: { ...LAST, pruneFailure: "EACCES" }, failure });
});

test("a node that stops while it looks for unfinished backups begins none", async (t) => {
  const { schedule } = await scheduleWith(t, []);
  const take = t.mock.fn(async (): Promise<BackupReading> => assert.fail());
  const clock = new HandClock();
  const status = () => new MemoryDatabase({ clock }).status();
  const database = { backups: { schedule, isKeeper: true, take }, nowMs: () => 0, status };
  const runner = new ScheduledBackups({ database, clock, logger: silentLogger });
  runner.start();
  clock.advance(1_000);
  await runner.stop();
  assert.equal(take.mock.callCount(), 0);
});

test("an old backup that cannot be removed is named, keeps no other, and fails no backup", async (t) => {
  const { directory, schedule } = await scheduleWith(t, [2021, 2022, 2023]);
  mkdirSync(join(directory, nameOf(2020)));
  await runBackup(t, schedule);
  assert.deepEqual(readdirSync(directory).toSorted(), [2020, 2023, 2026].map(nameOf));
  const { last, failure } = scheduleIn(schedule) ?? assert.fail();
  assert.equal(failure, undefined);
  assert.match(String(last?.pruneFailure), /unlink .*minikey-2020/);
});

/** The first call of `method` waits until it is released. */
function hangAt(t: TestContext, method: "readdir" | "open" | "link") {
  const hang = { isReached: false, release: (): void => undefined };
  const original = files[method] as (...args: unknown[]) => Promise<unknown>;
  const { mock } = t.mock.method(files, method, async (...args: unknown[]) => {
    mock.restore();
    syncBuiltinESMExports();
    hang.isReached = true;
    await new Promise<void>((resolve) => {
      hang.release = resolve;
    });
    return await original(...args);
  });
  syncBuiltinESMExports();
  return hang;
}

/** A node that is told to stop while its backup waits in `method`. */
async function stopDuring(t: TestContext, method: Parameters<typeof hangAt>[1]) {
  const { directory, schedule } = await scheduleWith(t, [2020, 2021]);
  const takenAtMs = Date.UTC(2026, 0, 1);
  const close = t.mock.fn();
  const take = async () => ({ manifest: { ...EMPTY, takenAtMs }, next: async () => undefined, close });
  const clock = new HandClock();
  const status = () => new MemoryDatabase({ clock }).status();
  const database = { backups: { schedule, isKeeper: true, take }, nowMs: () => takenAtMs, status };
  const [warn, info, onStopped] = [t.mock.fn(), t.mock.fn(), t.mock.fn()];
  const runner = new ScheduledBackups({ database, clock, logger: { ...silentLogger, warn, info } });
  const hang = hangAt(t, method);
  runner.start();
  clock.advance(1_000);
  await waitFor("the directory hangs", () => hang.isReached);
  runner.stop().then(onStopped, assert.ifError);
  const untilStopped = () => waitFor("the stop is over", () => onStopped.mock.callCount() > 0);
  return { directory, schedule, clock, hang, close, warn, info, untilStopped };
}

for (const method of ["readdir", "open", "link"] as const) {
  test(`a node that stops gives up a backup whose directory hangs at ${method}, and lets go of its data`, async (t) => {
    const { clock, close, warn, untilStopped } = await stopDuring(t, method);
    clock.advance(2_000);
    await untilStopped();
    assert.match(String(warn.mock.calls[0].arguments[0]), /stops without waiting for a backup/);
    assert.equal(close.mock.callCount() > 0, method !== "readdir");
  });
}

test("a directory that answers after the stop gets its file, and the stopped node is left alone", async (t) => {
  const { directory, schedule, clock, hang, info, untilStopped } = await stopDuring(t, "link");
  clock.advance(2_000);
  await untilStopped();
  hang.release();
  await waitFor("the backup is over", () => info.mock.callCount() > 0);
  assert.deepEqual(readdirSync(directory).toSorted(), [2020, 2021, 2026].map(nameOf));
  assert.equal(scheduleIn(schedule)?.last, undefined);
});

test("a node that stops waits for a directory that is only slow, and leaves no unfinished file", async (t) => {
  const { directory, clock, hang, warn, untilStopped } = await stopDuring(t, "open");
  clock.advance(1_999);
  hang.release();
  await untilStopped();
  assert.deepEqual(readdirSync(directory).toSorted(), [2020, 2021].map(nameOf));
  assert.deepEqual([warn.mock.callCount(), clock.pendingTimers], [0, 0]);
});
