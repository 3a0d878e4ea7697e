/** A checkpoint may come in the moment in which a group is opened for the first time. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { EMPTY_BYTES } from "../../src/core/bytes.js";
import { groupId } from "../../src/core/ids.js";
import type { StorageEngine } from "../../src/ports/storage-engine.js";
import { appliedState } from "../support/engine-model.js";
import { makeTempDir } from "../support/temp-dir.js";

const GROUP = groupId(7);

export function newGroupsContract(open: (directory: string) => Promise<StorageEngine>): void {
  it("saves nothing of one before it is said what its state is", async (t) => {
    const engine = await open(makeTempDir(t));
    await engine.openGroup(GROUP);
    await engine.checkpoint();
    const saved = await engine.listGroups();
    await engine.close();
    assert.deepEqual(saved, []);
  });

  it("takes one that 0.1.0 has saved at such a moment for new", async (t) => {
    const directory = makeTempDir(t);
    const engine = await open(directory);
    const store = await engine.openGroup(GROUP);
    store.onCheckpoint(() => ({ ...appliedState(0), state: EMPTY_BYTES }));
    await engine.checkpoint();
    await engine.close();
    const again = await open(directory);
    const { restored } = await again.openGroup(GROUP);
    await again.close();
    assert.equal(restored, undefined);
  });
}
