import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { SeededRandom } from "../../../../sim/world/random.js";
import { BlockCopies } from "../../../../src/core/block-copies.js";
import { type Key, latin1ToBytes } from "../../../../src/core/bytes.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { BlockPool } from "../../../../src/storage/overlay/block-pool.js";
import { KeyHash } from "../../../../src/storage/overlay/key-hash.js";
import {
  BELOW_ABSENT,
  BELOW_PRESENT,
  BELOW_UNKNOWN,
  type Below,
  Overlay,
  TOMBSTONE,
} from "../../../../src/storage/overlay/overlay.js";
import { DELETED, OUTDATED, RecordWalk } from "../../../../src/storage/overlay/records.js";
import { layOut, spansOf, storedValue, valueText } from "../../../support/engine-model.js";

type Call =
  | { do: "put" | "delete"; key: Key; tells: boolean; sizeBytes: number }
  | { do: "read"; from: Key; exclusive: boolean }
  | { do: "count" }
  | { do: "prefetch"; keys: Key[] }
  | { do: "clear" };

const keys = fc.string({ unit: fc.constantFrom("a", "b", "c", "d", "e"), minLength: 1, maxLength: 3 });

const calls = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom("put", "delete"),
      key: keys,
      tells: fc.boolean(),
      sizeBytes: fc.constantFrom(0, 1, 8, 20, 1000, 1160, 5000, 300_000),
    }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("read"), from: keys, exclusive: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("count") }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("prefetch"), keys: fc.array(keys, { maxLength: 64 }) }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("clear") }) },
) as fc.Arbitrary<Call>;

const newOverlay = (): Overlay =>
  new Overlay({ hash: new KeyHash(1, 2), copies: new BlockCopies(), pool: new BlockPool(systemClock()) });

const textOf = ({ key, sizeBytes }: { key: Key; sizeBytes: number }): string => key.padEnd(sizeBytes, "·");

/** What a checkpoint would save. */
function savedBy(overlay: Overlay): Map<Key, string | undefined> {
  const saved = new Map<Key, string | undefined>();
  const walk = new RecordWalk(overlay.blocks);
  while (walk.next()) {
    if ((walk.flags & OUTDATED) !== 0) continue;
    assert.equal(saved.has(walk.key), false, "a key is saved once");
    const text = walk.bytes.latin1Slice(walk.keyEnd, walk.valueEnd);
    saved.set(walk.key, (walk.flags & DELETED) !== 0 ? undefined : text);
  }
  return saved;
}

function put(overlay: Overlay, key: Key, text: string, below: Below = BELOW_UNKNOWN): void {
  const value = storedValue(text);
  const sizeBytes = value.end - value.start;
  layOut(overlay.replace(key, sizeBytes) ?? overlay.add(key, sizeBytes, below), value);
}

function prefetch(overlay: Overlay, keys: readonly Key[]): void {
  overlay.prefetch(latin1ToBytes(keys.join("")), spansOf(keys), 0, keys.length);
}

/** Writes as a table does: `tells` says whether the writer knows what lies below. */
function write(overlay: Overlay, below: ReadonlySet<Key>, call: Call & { do: "put" | "delete" }): void {
  const known = below.has(call.key) ? BELOW_PRESENT : BELOW_ABSENT;
  const told = call.tells ? known : BELOW_UNKNOWN;
  if (call.do === "put") put(overlay, call.key, textOf(call), told);
  else if (!overlay.bury(call.key)) overlay.addTombstone(call.key, told);
}

function readKeys(overlay: Overlay, from: Key, exclusive: boolean): Key[] {
  const found: Key[] = [];
  const cursor = overlay.keysFrom(from, exclusive);
  for (let key = cursor.key; key !== undefined; key = cursor.key) {
    found.push(key);
    cursor.advance();
  }
  return found;
}

describe("overlay", () => {
  it("behaves like a map over a set of keys below it, in order and in number", () => {
    fc.assert(
      fc.property(
        fc.array(calls, { maxLength: 200, size: "max" }),
        fc.uniqueArray(keys),
        (sequence, keysBelow) => {
          const overlay = newOverlay();
          let below = new Set(keysBelow);
          const written = new Map<Key, string | undefined>();
          /** Known not to be below when they were put: these leave no tombstone. */
          const unsaved = new Set<Key>();
          for (const call of sequence) {
            switch (call.do) {
              case "put":
                write(overlay, below, call);
                if (call.tells && !below.has(call.key) && !written.has(call.key)) unsaved.add(call.key);
                written.set(call.key, textOf(call));
                break;
              case "delete":
                write(overlay, below, call);
                if (unsaved.delete(call.key)) written.delete(call.key);
                else written.set(call.key, undefined);
                break;
              case "read": {
                const expected = [...written.keys()].filter((key) => {
                  return key > call.from || (key === call.from && !call.exclusive);
                });
                assert.deepEqual(readKeys(overlay, call.from, call.exclusive), expected.sort());
                break;
              }
              case "count": {
                const visible = new Set(below);
                for (const [key, text] of written) {
                  if (text !== undefined) visible.add(key);
                  else visible.delete(key);
                }
                assert.equal(overlay.count(below.size, below), visible.size);
                break;
              }
              case "prefetch":
                prefetch(overlay, call.keys);
                break;
              case "clear":
                overlay.clear();
                written.clear();
                unsaved.clear();
                below = new Set();
                break;
            }
          }
          for (const [key, text] of written) {
            assert.equal(valueText(overlay.get(key)), text ?? "");
            assert.equal(overlay.get(key) === TOMBSTONE, text === undefined);
            assert.equal(overlay.has(key), text !== undefined);
          }
          assert.deepEqual(savedBy(overlay), written);
        },
      ),
    );
  });

  it("asks about a key in doubt once, and about no other", () => {
    const overlay = newOverlay();
    put(overlay, "known", "1", BELOW_PRESENT);
    put(overlay, "new", "1", BELOW_ABSENT);
    put(overlay, "in doubt", "1", BELOW_UNKNOWN);
    const asked: Key[] = [];
    const below = {
      has: (key: Key): boolean => {
        asked.push(key);
        return true;
      },
    };
    assert.equal(overlay.count(10, below), 11);
    assert.equal(overlay.count(10, below), 11);
    assert.deepEqual(asked, ["in doubt"]);
  });

  it("takes no more memory for a small key written again and again", () => {
    const overlay = newOverlay();
    put(overlay, "key", "0".repeat(64));
    const sizeBytes = overlay.sizeBytes;
    for (let i = 0; i < 10_000; i += 1) put(overlay, "key", String(i).padStart(64));
    assert.equal(overlay.sizeBytes, sizeBytes);
    assert.equal(valueText(overlay.get("key")), "9999".padStart(64));
  });

  it("holds many keys of many sizes, each once, in order", () => {
    const overlay = newOverlay();
    const keyOf = (i: number): Key => `key ${(i * 7919) % 20_000}`;
    for (let i = 0; i < 20_000; i += 1) put(overlay, keyOf(i), `${i}`.repeat(i % 50));
    for (let i = 0; i < 20_000; i += 1) {
      assert.equal(valueText(overlay.get(keyOf(i))), `${i}`.repeat(i % 50));
      assert.equal(overlay.has(`no ${keyOf(i)}`), undefined);
    }
    const keysInOrder = Array.from({ length: 20_000 }, (_, i) => keyOf(i)).sort();
    assert.deepEqual(readKeys(overlay, "", false), keysInOrder);
    assert.deepEqual([...savedBy(overlay).keys()].sort(), keysInOrder);
  });
});

for (const [kind, below] of [
  ["unsaved keys", BELOW_ABSENT],
  ["keys in doubt", BELOW_UNKNOWN],
] as const) {
  describe(`an overlay of ${kind}`, () => {
    for (const sizeBytes of [0, 10, 1000, 1152, 1160, 100_000]) {
      it(`leaves a value of ${sizeBytes} bytes that was read alone while its key is written`, () => {
        const overlay = newOverlay();
        const before = "b".repeat(sizeBytes);
        put(overlay, "key", before, below);
        const read = overlay.get("key");
        put(overlay, "key", "a".repeat(sizeBytes), below);
        overlay.bury("key");
        put(overlay, "key", "c".repeat(sizeBytes), below);
        assert.equal(valueText(read), before);
      });
    }

    it("finds keys prefetched in any order, repeated, missing, outgrown and deleted meanwhile", () => {
      const overlay = newOverlay();
      for (let i = 0; i < 1_000; i += 1) put(overlay, `key ${i}`, "before", below);
      prefetch(overlay, ["key 1", "key 1", "missing", "key 2", "key 3", "key 4", "key 5"]);
      put(overlay, "key 1", "x", below);
      put(overlay, "key 1", "y".repeat(2_000), below);
      put(overlay, "key 1", "z".repeat(3_000), below);
      put(overlay, "missing", "m", below);
      put(overlay, "key 3", "3", below);
      overlay.bury("key 2");
      put(overlay, "key 2", "2", below);
      put(overlay, "key 5", "5", below);
      const found = ["key 1", "missing", "key 2", "key 3", "key 4", "key 5"].map((key) =>
        valueText(overlay.get(key)),
      );
      assert.deepEqual(found, ["z".repeat(3_000), "m", "2", "3", "before", "5"]);
      assert.equal(overlay.count(0, new Set()), 1_001);
      overlay.clear();
      assert.equal(overlay.get("key 5"), undefined);
      put(overlay, "other", "o", below);
      assert.equal(overlay.get("key 5"), undefined);
    });
  });
}

describe("brief keys of an overlay", () => {
  const putBrief = (overlay: Overlay, key: Key, text: string): void =>
    layOut(overlay.replace(key, text.length) ?? overlay.addBrief(key, text.length), storedValue(text));

  it("are found, counted, listed and saved as others are, whichever have come and gone", () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const random = new SeededRandom(seed);
      const pick = (count: number): number => Math.floor(random.unit() * count);
      const overlay = newOverlay();
      const live = new Map<Key, string>();
      const names = Array.from({ length: 5 * seed }, (_, i) => `${i}`.padEnd(1 + (i % 9), "k"));
      for (let step = 0; step < 3_000; step += 1) {
        const key = names[pick(names.length)];
        if (pick(2) === 0) {
          overlay.bury(key);
          live.delete(key);
        } else {
          const text = `${step}`.padEnd([5, 100, 130, 1024, 2_000][pick(5)], "·");
          (live.has(key) || pick(50) === 0 ? put : putBrief)(overlay, key, text);
          live.set(key, text);
        }
        if (pick(50) === 0) prefetch(overlay, names.slice(0, 64));
        if (pick(500) > 0) continue;
        const listed = readKeys(overlay, "", false);
        assert.deepEqual(listed, [...savedBy(overlay).keys()].sort());
        for (const name of names) assert.equal(valueText(overlay.get(name)) ?? "", live.get(name) ?? "");
      }
      assert.equal(overlay.count(0, new Set()), live.size);
      assert.deepEqual(new Map([...savedBy(overlay)].filter(([, text]) => text !== undefined)), live);
    }
  });

  it("leave nothing to save, and their memory to the next", () => {
    const overlay = newOverlay();
    putBrief(overlay, "page 0", "p".repeat(1024));
    const { sizeBytes } = overlay;
    for (let i = 1; i <= 10_000; i += 1) {
      overlay.bury(`page ${i - 1}`);
      putBrief(overlay, `page ${i}`, "p".repeat(1024));
    }
    assert.deepEqual([overlay.sizeBytes, overlay.size], [sizeBytes, 1]);
    assert.deepEqual([...savedBy(overlay).keys()], ["page 10000"]);
  });

  for (const sizeBytes of [10, 1024, 1137, 1138, 1160, 100_000]) {
    it(`leave a value of ${sizeBytes} bytes that was read alone when the next key comes`, () => {
      const overlay = newOverlay();
      putBrief(overlay, "one", "1".repeat(sizeBytes));
      const deleted = overlay.get("one");
      overlay.bury("one");
      putBrief(overlay, "two", "2".repeat(sizeBytes));
      const outgrown = overlay.get("two");
      putBrief(overlay, "two", "2".repeat(sizeBytes + 200));
      putBrief(overlay, "six", "6".repeat(sizeBytes));
      assert.deepEqual([deleted, outgrown].map(valueText), ["1".repeat(sizeBytes), "2".repeat(sizeBytes)]);
    });
  }
});
