import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../sim/cluster/client.js";
import { makeArgs } from "../../src/commands/types.js";
import { CacheWatch } from "../../src/platform/lmdb/preload/cache-watch.js";
import { PreloadQueue } from "../../src/platform/lmdb/preload/preload-queue.js";
import { openEmbeddedNode } from "../../src/server/embedded.js";
import { LogRecorder } from "../support/log-recorder.js";
import { makeTempDir } from "../support/temp-dir.js";

test("a real node asks its disk engine to preload", async (t) => {
  const settings = { dataDir: makeTempDir(t), partitions: 1, valueBytesMax: 2 ** 20 };
  const opened = await openEmbeddedNode({ ...settings, logger: new LogRecorder(), onFatal: assert.ifError });
  t.mock.getter(CacheWatch.prototype, "isCold", () => true);
  const preloads = t.mock.method(PreloadQueue.prototype, "preload").mock;
  await new Promise((onReply) => opened.node.submit(makeArgs(["GET", "key"]), newContext(), { onReply }));
  await opened.stop();
  assert.equal(preloads.calls[0].arguments[0][0].key, "key");
});
