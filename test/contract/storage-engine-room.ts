/** What every `StorageEngine` says of the room that its data take. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { groupId, groupOf, keyspaceId, partitionId } from "../../src/core/ids.js";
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
    assert.ok(engine.diskRoom(() => true).freeBytes > 0);
  });

  it("tells the sizes of groups, and takes no huge value for the rule", async (t) => {
    const engine = await open(makeTempDir(t));
    t.after(() => engine.close());
    const groups = [0, 1, 2].map((partition) => groupOf(keyspaceId(1), partitionId(partition)));
    for (const [i, group] of groups.entries()) {
      const store = await engine.openGroup(group);
      store.onCheckpoint(() => appliedState(1));
      if (i === 0) store.put("data", "a blob", storedValue("x".repeat(300_000)));
      for (let key = 0; key < 1_000 * 2 ** i; key += 1)
        store.put("data", `key ${key}`, storedValue("x".repeat(200)));
    }
    assert.ok((engine.sizes().ofGroups.get(groups[2]) ?? 0) > 700_000, "also what is not saved");
    await engine.checkpoint();
    const { ofGroups, freeBytes } = engine.sizes();
    const shares = groups.map((group, i) => (ofGroups.get(group) ?? 0) / (200_000 * 2 ** i));
    assert.ok(shares.every((share) => share > 0.9 && share < 1.2) && freeBytes > 0, shares.join());
  });

  it("counts the pages of large collections, too", async (t) => {
    const engine = await open(makeTempDir(t));
    t.after(() => engine.close());
    const store = await engine.openGroup(groupId(1));
    for (let i = 0; i < 100; i += 1) store.put("meta", `page ${i}`, storedValue("x".repeat(1000)));
    assert.ok(engine.diskRoom(() => true).usedBytes > 90_000);
  });
}
