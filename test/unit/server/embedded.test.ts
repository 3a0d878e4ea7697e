/** A node without peers and ports, when its start or its stop fails. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MinikeyError } from "../../../src/core/errors.js";
import { GroupManager } from "../../../src/node/cluster/group-manager.js";
import { Checkpoints } from "../../../src/node/replication/checkpoints.js";
import { lockDirectory } from "../../../src/platform/directory-lock.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { type EmbeddedSettings, openEmbeddedNode } from "../../../src/server/embedded.js";
import { SegmentedLog } from "../../../src/storage/log/segmented-log.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { waitFor } from "../../support/wait.js";

function settingsFor(t: TestContext): EmbeddedSettings {
  const shape = { partitions: 1, valueBytesMax: 1024 };
  return { ...shape, dataDir: makeTempDir(t), logger: silentLogger, onFatal: assert.ifError };
}

test("a failure during the start is told by the rejection alone", async (t) => {
  const onFatal = t.mock.fn();
  t.mock.method(GroupManager.prototype, "follow", () => Promise.reject(new Error("broken")));
  await assert.rejects(openEmbeddedNode({ ...settingsFor(t), onFatal }), /broken/);
  assert.equal(onFatal.mock.callCount(), 0);
});

test("a start that waits for a disk that has failed rejects", async (t) => {
  const settings = settingsFor(t);
  await (await openEmbeddedNode(settings)).stop();
  const logs = t.mock.method(SegmentedLog, "start").mock;
  let giveUp = (_error: Error): void => undefined;
  t.mock.method(GroupManager.prototype, "openMeta", () => {
    logs.calls[0].arguments[0].options.onFailure(new MinikeyError("DISK_FAILED", "broken"));
    return new Promise((_resolve, reject) => {
      giveUp = reject;
    });
  });
  await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED" });
  giveUp(new Error("the test is over"));
  const lock = await waitFor("it is free", () => lockDirectory(settings.dataDir).catch(() => undefined));
  await lock.release();
});

test("a stop that fails closes the storage and frees the directory", async (t) => {
  const settings = settingsFor(t);
  const opened = await openEmbeddedNode(settings);
  const checkpoint = t.mock.method(Checkpoints.prototype, "now", () => Promise.reject(new Error("broken")));
  await assert.rejects(opened.stop(), /broken/);
  checkpoint.mock.restore();
  await (await openEmbeddedNode(settings)).stop();
});
