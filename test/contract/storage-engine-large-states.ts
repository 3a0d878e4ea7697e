/** Applied states of megabytes, as those with unacknowledged replies are. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { allocBytes } from "../../src/core/bytes.js";
import { groupId } from "../../src/core/ids.js";
import { listOf } from "../../src/core/lists.js";
import type { StorageEngine } from "../../src/ports/storage-engine.js";
import { appliedState, storedValue, valueText } from "../support/engine-model.js";
import { makeTempDir } from "../support/temp-dir.js";

const GROUPS = listOf(4, (i) => groupId(7 + i));
const STATE_BYTES = 2 * 1024 * 1024;

export function largeStatesContract(open: (directory: string) => Promise<StorageEngine>): void {
  it("captures and saves each by itself, with the writes up to that moment", async (t) => {
    const directory = makeTempDir(t);
    const engine = await open(directory);
    const stores = await Promise.all(GROUPS.map((group) => engine.openGroup(group)));
    const captured: number[] = [];
    let index = 0;
    for (const [i, store] of stores.entries()) {
      store.onCheckpoint(() => {
        captured[i] = index;
        return appliedState(index, allocBytes(STATE_BYTES).fill(index));
      });
    }
    let nextTurn: NodeJS.Immediate | undefined;
    const savedCounts = new Set<number>();
    const writeToAll = (): void => {
      savedCounts.add(stores.filter((store) => store.durableIndex() > 0).length);
      index += 1;
      for (const store of stores) store.put("data", "index", storedValue(`${index}`));
      nextTurn = setImmediate(writeToAll);
    };
    writeToAll();
    await engine.checkpoint();
    clearImmediate(nextTurn);
    await engine.close();
    assert.equal(new Set(captured).size, GROUPS.length, `captured at ${captured.join()}`);
    assert.ok(
      [1, 2, 3].some((count) => savedCounts.has(count)),
      "all were saved at once",
    );

    const again = await open(directory);
    const reopened = await Promise.all(GROUPS.map((group) => again.openGroup(group)));
    const found = reopened.map((store) => [
      store.restored?.index,
      store.restored?.state[STATE_BYTES - 1],
      valueText(store.get("data", "index")),
    ]);
    await again.close();
    assert.deepEqual(
      found,
      captured.map((at) => [at, at % 256, `${at}`]),
    );
  });

  it("captures those that have not changed in turns of their own, too, and counts nothing as new meanwhile", async (t) => {
    const engine = await open(makeTempDir(t));
    const stores = await Promise.all(GROUPS.map((group) => engine.openGroup(group)));
    let turn = 0;
    let captured: [turn: number, newBytes: number][] = [];
    for (const store of stores) {
      store.put("data", "key", storedValue("value"));
      store.onCheckpoint(() => {
        captured.push([turn, engine.uncheckpointedBytes()]);
        setImmediate(() => (turn += 1));
        return appliedState(1, allocBytes(STATE_BYTES));
      });
    }
    await engine.checkpoint();
    const ofFirst = captured;
    [turn, captured] = [0, []];
    await engine.checkpoint();
    await engine.close();
    const expected = GROUPS.map((_, i) => [i, 0]);
    assert.deepEqual([ofFirst, captured], [expected, expected]);
  });
}
