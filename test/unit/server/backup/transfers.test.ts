import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupManifest } from "../../../../src/codec/backup-file.js";
import { type Bytes, concatBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import type { BackupControl, BackupReading } from "../../../../src/node/protocol/backup-control.js";
import { BackupFileWriter } from "../../../../src/server/backup/file-blocks.js";
import type { ChosenKeyspace } from "../../../../src/server/backup/restore-file.js";
import { restoreUsers } from "../../../../src/server/backup/restored-users.js";
import { Transfers } from "../../../../src/server/backup/transfers.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDocument, MemoryNotifications } from "../../../support/memory-document.js";

const USERS = JSON.stringify({ nextId: 2, users: [{ id: 1, name: "boss", rules: ["+@all"] }] });
const MANIFEST: BackupManifest = { takenAtMs: 1, clusterId: "c", version: "0", keyspaces: [], users: USERS };

const WRITING = { id: "r", put: async () => {}, finish: async () => {}, abort: async () => {} };

const lost = (): MinikeyError => new MinikeyError("NO_QUORUM", "n2 does not answer");

const emptyReading = (): BackupReading => ({
  manifest: MANIFEST,
  next: async () => undefined,
  close: () => undefined,
});

async function fileOf(reading: BackupReading): Promise<Bytes[]> {
  const writer = new BackupFileWriter(reading);
  const pieces: Bytes[] = [];
  for (let piece = await writer.next(); piece !== undefined; piece = await writer.next()) pieces.push(piece);
  return pieces;
}

function newTransfers(control: Partial<BackupControl>) {
  const unasked = async (): Promise<never> => assert.fail("not asked for");
  const backups = {
    ...{ schedule: new MemoryDocument(), isKeeper: false, take: unasked, restore: unasked },
    requireKnown: () => undefined,
    ...control,
  };
  const users = new MemoryDocument();
  const notifications = new MemoryNotifications();
  return {
    users,
    notifications,
    transfers: new Transfers(
      { backups, users, notifications, keyspaceByName: () => undefined },
      new HandClock(),
    ),
  };
}

test("a backup has no end behind a piece that could not be read", async () => {
  let asked = 0;
  const next = async () => {
    asked += 1;
    // As a generator that has thrown: it is at its end then.
    if (asked === 1) throw lost();
    return undefined;
  };
  const { transfers } = newTransfers({ take: async () => ({ ...emptyReading(), next }) });
  const id = await transfers.beginBackup(undefined);
  assert(await transfers.read(id, 0));
  for (const number of [1, 1, 2, 3]) await assert.rejects(transfers.read(id, number), lost());
});

test("a restore does not go on behind a piece that could not be taken", async () => {
  const restore = async () => await Promise.reject(lost());
  const { transfers, users } = newTransfers({ restore });
  const id = transfers.beginRestore(undefined, true);
  const pieces = await fileOf(emptyReading());
  for (const [number, piece] of pieces.entries())
    await assert.rejects(transfers.write(id, number, piece), lost());
  await assert.rejects(transfers.finish(id), lost());
  assert.equal(users.text, undefined);
});

test("only who may add users brings back those of a backup", async () => {
  const { transfers, users } = newTransfers({ restore: async () => WRITING });
  const file = concatBytes(await fileOf(emptyReading()));
  const denied = transfers.beginRestore(undefined, false);
  await assert.rejects(transfers.write(denied, 0, file), { code: "NO_PERMISSION" });
  assert.equal(users.text, undefined);
  const allowed = transfers.beginRestore(undefined, true);
  await transfers.write(allowed, 0, file);
  assert.deepEqual((await transfers.finish(allowed)).users, ["boss"]);
  assert.equal(users.text, USERS);
});

test("users are added although the cluster does not answer at once", async () => {
  const users = new MemoryDocument();
  const update = users.update.bind(users);
  let tries = 0;
  users.update = async (make) => {
    tries += 1;
    await update(make);
    if (tries === 1) throw new MinikeyError("OUTCOME_UNKNOWN", "not seen in time");
  };
  assert.deepEqual(await restoreUsers(users, USERS), ["boss"]);
  assert.equal(tries, 2);
  users.update = async () => await Promise.reject(lost());
  await assert.rejects(restoreUsers(users, USERS), /all keys are restored, but perhaps not the users: n2/);
});

/** Of a backup with an empty keyspace `carts`, users, and these classes. */
async function restoreClasses(
  transfers: Transfers,
  notifyKeyspaceEvents: string,
  chosen?: ChosenKeyspace,
): Promise<void> {
  const carts = { name: "carts", number: 1, consistency: "strong", storage: "disk" } as const;
  const keyspaces = [{ ...carts, replicas: 1, partitions: 1, revision: 0 }];
  const manifest = { ...MANIFEST, keyspaces, notifyKeyspaceEvents };
  const id = transfers.beginRestore(chosen, true);
  await transfers.write(id, 0, concatBytes(await fileOf({ ...emptyReading(), manifest })));
  await transfers.finish(id);
}

test("notify-keyspace-events comes back with a whole restore, where the cluster has none", async () => {
  const { transfers, notifications } = newTransfers({ restore: async () => WRITING });
  await restoreClasses(transfers, "g$K", { name: "carts", newName: "old" });
  assert.equal(notifications.classes, "");
  await restoreClasses(transfers, "g$K");
  assert.equal(notifications.classes, "g$K");
  await restoreClasses(transfers, "xE");
  assert.equal(notifications.classes, "g$K");
});

test("unknown classes of notify-keyspace-events are refused before a restore begins", async () => {
  const { transfers } = newTransfers({});
  for (const classes of ["gK?", "Km"])
    await assert.rejects(restoreClasses(transfers, classes), { code: "DATA_NEWER" });
});

test("a restore names all settings that it could not bring back", async () => {
  const { transfers, users, notifications } = newTransfers({ restore: async () => WRITING });
  users.update = async () => await Promise.reject(lost());
  notifications.setIfOff = async () => await Promise.reject(lost());
  await assert.rejects(
    restoreClasses(transfers, "g$K"),
    /not the users: .* not notify-keyspace-events: .*'g\$K'/,
  );
});
