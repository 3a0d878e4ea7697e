/** What every `StorageEngine` says of the room that its data take. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { groupId } from "../../src/core/ids.js";
import type { StorageEngine } from "../../src/ports/storage-engine.js";
import { appliedState, storedValue } from "../support/engine-model.js";
import { makeTempDir } from "../support/temp-dir.js";

export function diskRoomContract(open: (directory: string) => Promise<StorageEngine>): void {
  it("tells about how much some groups take, saved or not, and that there is room", async (t) => {
    const engine = await open(makeTempDir(t));
    t.after(() => engine.close());
    for (const [group, entries] of [
      [1, 100],
      [2, 900],
    ]) {
      const store = await engine.openGroup(groupId(group));
      store.onCheckpoint(() => appliedState(1));
      for (let i = 0; i < entries; i += 1) store.put("data", `key ${i}`, storedValue("x".repeat(1000)));
    }
    const sizeOf = (...meant: readonly number[]) =>
      engine.diskRoom((group) => meant.includes(group)).usedBytes;
    const look = () => {
      assert.ok(sizeOf(1) > 90_000 && sizeOf(1) < 250_000, `${sizeOf(1)}`);
      assert.ok(Math.abs(sizeOf(2) / sizeOf(1) - 9) < 0.5, `${sizeOf(2)}`);
      assert.ok(Math.abs(sizeOf(1, 2) - sizeOf(1) - sizeOf(2)) < 1);
      assert.equal(sizeOf(3), 0);
    };
    look();
    await engine.checkpoint();
    look();
    assert.ok(engine.diskRoom(() => true).freeBytes > 0 && engine.roomBytes() > 0);
  });

  it("counts the pages of large collections, too", async (t) => {
    const engine = await open(makeTempDir(t));
    t.after(() => engine.close());
    const store = await engine.openGroup(groupId(1));
    for (let i = 0; i < 100; i += 1) store.put("meta", `page ${i}`, storedValue("x".repeat(1000)));
    assert.ok(engine.diskRoom(() => true).usedBytes > 90_000);
  });
}
