import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { YoungMap } from "../../../src/core/young-map.js";
import { printedInNewProcess } from "../../support/in-new-process.js";

test("a young map holds what a map does, in the same order", () => {
  const random = new SeededRandom(1);
  const [young, plain] = [new YoungMap<number, number>(), new Map<number, number>()];
  for (let step = 1; step <= 5_000; step += 1) {
    const [added, deleted, asked] = [random.below(20), random.below(20), random.below(20)];
    const [ours, theirs] = [young, plain].map((map) => {
      map.set(added, step);
      map.delete(deleted);
      if (step % 1_000 === 0) map.clear();
      return [map.size, map.has(asked), map.get(asked), [...map.values()]];
    });
    assert.deepEqual(ours, theirs);
  }
});

for (const removal of ["map.delete(i - 10)", "if (i % 10 === 0) map.clear()"]) {
  test(`of 32 MB that pass through an old one, little becomes old: ${removal}`, () => {
    const source = `
      import { getHeapSpaceStatistics } from "node:v8";
      const oldBytes = () => getHeapSpaceStatistics().find((one) => one.space_name === "old_space").space_used_size;
      const map = new product.YoungMap();
      gc(), gc();
      const before = oldBytes();
      for (let i = 0; i < 40_000; i += 1) {
        map.set(i, new Array(100).fill(i));
        ${removal};
      }
      console.log(oldBytes() - before);`;
    const flags = ["--expose-gc", "--initial-old-space-size=512", "--max-semi-space-size=1"];
    const grownBytes = Number(printedInNewProcess(flags, "core/young-map", source));
    assert(grownBytes < 2_000_000, `${grownBytes} bytes`);
  });
}
