import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GroupSize } from "../../../../src/cli/export/group-size.js";
import { GLANCE_BYTES, UNSEEN, valuesInOrder } from "../../../../src/cli/export/values-in-order.js";

const MIB = 1024 * 1024;
/** Of a value, unless a node is told otherwise. */
const VALUE_BYTES_MAX = 8 * MIB;

test("a group is a few megabytes, and fits into memory also where large values follow small ones", () => {
  const size = new GroupSize();
  for (let i = 0; i < 50_000; i += 1) size.note(10);
  const { keys } = size;
  assert.ok(keys * VALUE_BYTES_MAX <= 128 * MIB, `${keys} keys`);
  size.note(VALUE_BYTES_MAX);
  assert.equal(size.keys, 1);
  size.note(MIB);
  assert.equal(size.keys, 1);
  for (let i = 0; i < 1_000; i += 1) size.note(10);
  assert.equal(size.keys, keys);
});

test("small values are read by the thousand, large ones a few at a time, and all come in order", async () => {
  const keys = Array.from({ length: 12_000 }, (_, i) => i);
  const bytesOf = (key: number): number =>
    key % 997 === 0 || (key >= 9_000 && key < 9_500) ? VALUE_BYTES_MAX : 10;
  const groupSize = new GroupSize();
  const [glanced, read] = [new Set<number>(), new Set<number>()];
  const most = { glanced: 0, read: 0 };
  const groups = valuesInOrder([keys.slice(0, 5_001), keys.slice(5_001)], {
    groupSize,
    async glance(key) {
      most.glanced = Math.max(most.glanced, glanced.add(key).size);
      await nextTurn();
      return bytesOf(key) > GLANCE_BYTES ? UNSEEN : key;
    },
    async read(key) {
      assert.equal(bytesOf(key), VALUE_BYTES_MAX);
      most.read = Math.max(most.read, read.add(key).size);
      await nextTurn();
      groupSize.note(bytesOf(key));
      return key;
    },
  });
  const found: number[] = [];
  for await (const values of groups) {
    for (const key of values) for (const held of [glanced, read]) held.delete(key);
    found.push(...values);
  }
  assert.deepEqual(found, keys);
  assert.ok(most.glanced >= 1_000 && most.glanced * GLANCE_BYTES <= 48 * MIB, `${most.glanced} small ones`);
  assert.ok(most.read * VALUE_BYTES_MAX <= 128 * MIB, `${most.read} large ones`);
});
