/** A node without peers and ports, when its start or its stop fails. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { GroupManager } from "../../../src/node/cluster/group-manager.js";
import { Checkpoints } from "../../../src/node/replication/checkpoints.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { type EmbeddedSettings, openEmbeddedNode } from "../../../src/server/embedded.js";
import { makeTempDir } from "../../support/temp-dir.js";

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

test("a stop that fails closes the storage and frees the directory", async (t) => {
  const settings = settingsFor(t);
  const opened = await openEmbeddedNode(settings);
  const checkpoint = t.mock.method(Checkpoints.prototype, "now", () => Promise.reject(new Error("broken")));
  await assert.rejects(opened.stop(), /broken/);
  checkpoint.mock.restore();
  await (await openEmbeddedNode(settings)).stop();
});
