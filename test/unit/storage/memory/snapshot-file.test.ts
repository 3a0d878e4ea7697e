import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes } from "../../../../src/core/bytes.js";
import type { DiskFile } from "../../../../src/ports/disk.js";
import { SnapshotFileWriter } from "../../../../src/storage/memory/snapshot-file.js";

test("a snapshot's file is synced after each 4 MiB, and at its end", async () => {
  let calls = "";
  const file = { write: async () => (calls += "w"), sync: async () => (calls += "S") };
  const writer = new SnapshotFileWriter(file as unknown as DiskFile);
  for (let i = 0; i < 9; i += 1) await writer.chunk(allocBytes(1024 * 1024));
  await writer.end(9);
  assert.equal(calls, "wwwwSwwwwSwwS");
});
