/** A value that is changed, and given to another key, in each of the states that an engine may have it in. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { groupId } from "../../src/core/ids.js";
import type { GroupStore, StorageEngine } from "../../src/ports/storage-engine.js";
import { appliedState, contentOf, layOut, storedValue, valueText } from "../support/engine-model.js";
import { makeTempDir } from "../support/temp-dir.js";

const GROUP = groupId(7);

const putBrief = (store: GroupStore, key: string, text: string): void =>
  layOut(store.reserveBrief("meta", key, text.length), storedValue(text));

type State = (store: GroupStore, text: string, engine: StorageEngine) => Promise<void> | void;

/** Each leaves the key `old` with that text, and no other. */
const STATES: Readonly<Record<string, State>> = {
  "that is new": (store, text) => putBrief(store, "old", text),
  "that a range has passed": (store, text) => {
    putBrief(store, "old", text);
    contentOf(store);
  },
  "that is saved": (store, text, engine) => {
    putBrief(store, "old", text);
    return engine.checkpoint();
  },
  "that was written over a saved one": async (store, text, engine) => {
    putBrief(store, "old", "saved");
    await engine.checkpoint();
    store.put("meta", "old", storedValue(text));
  },
  "whose new key was saved, and deleted": async (store, text, engine) => {
    putBrief(store, "new", "saved");
    await engine.checkpoint();
    store.delete("meta", "new");
    putBrief(store, "old", text);
  },
};

/** Of the value, and of what takes the place of its bytes 10 to 20. */
const SIZES = [
  [100, 10],
  [100, 0],
  [101, 9],
  [102, 11],
  [103, 3],
  [103, 15],
  [100, 500],
  [1_100, 500],
  [1_155, 0],
  [1_150, 10],
] as const;

export function spliceContract(open: (directory: string) => Promise<StorageEngine>): void {
  for (const [state, prepare] of Object.entries(STATES)) {
    it(`changes a value ${state}, and leaves what was read of it`, async (t) => {
      const engine = await open(makeTempDir(t));
      t.after(() => engine.close());
      const store = await engine.openGroup(GROUP);
      let index = 0;
      store.onCheckpoint(() => appliedState((index += 1)));
      for (const newKey of ["old", "new", "a longer one"]) {
        for (const [valueBytes, sizeBytes] of SIZES) {
          const text = "".padEnd(valueBytes, "0123456789abcdefg");
          await prepare(store, text, engine);
          const read = store.get("meta", "old");
          const { bytes, start } = store.splice("meta", "old", { from: 10, to: 20, sizeBytes, newKey });
          bytes.fill(0x2a, start + 10, start + 10 + sizeBytes);
          assert.equal(valueText(read), text);
          const expected = [[newKey, text.slice(0, 10) + "*".repeat(sizeBytes) + text.slice(20)]];
          assert.deepEqual([contentOf(store).meta, store.count("meta")], [expected, 1]);
          await engine.checkpoint();
          assert.deepEqual([contentOf(store).meta, store.count("meta")], [expected, 1]);
          store.delete("meta", newKey);
          await engine.checkpoint();
        }
      }
    });
  }
}
