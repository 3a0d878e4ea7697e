import assert from "node:assert/strict";
import { test } from "node:test";
import type { StorageEngine } from "../../../../src/ports/storage-engine.js";
import { NODE_METRICS } from "../../../../src/server/metrics/node-metrics.js";
import type { Scrape } from "../../../../src/server/metrics/scrape.js";
import { StorageMeasures } from "../../../../src/server/metrics/storage-measures.js";
import type { WriteAheadLog } from "../../../../src/storage/log/types.js";

test("a gauge tells whether the disk store is cold", () => {
  const metric = NODE_METRICS.find(({ name }) => name === "disk_store_cold") ?? assert.fail();
  const values = [undefined, { isCold: false }, { isCold: true }].map((preloader) => {
    const storage = new StorageMeasures("data");
    storage.watch({} as WriteAheadLog, [{ kind: "disk", preloader }, { kind: "memory" }] as StorageEngine[]);
    return [...metric.read({ measures: { storage } } as Scrape)][0][1];
  });
  assert.deepEqual(values, [0, 0, 1]);
});
