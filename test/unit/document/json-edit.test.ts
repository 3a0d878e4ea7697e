import assert from "node:assert/strict";
import { test } from "node:test";
import { printedInNewProcess } from "../../support/in-new-process.js";

test("an edit keeps little more of each place than the path does", () => {
  const source = `
    const heapBytes = () => (gc(), process.memoryUsage().heapUsed);
    const count = 200_000;
    const path = { steps: [{ selector: { kind: "all" }, isRecursive: false }] };
    const heaps = [];
    let edited = 0;
    product.editPlaces(product.wholeText(Buffer.from("[" + "1,".repeat(count - 1) + "1]")), path, () => {
      edited += 1;
      if (edited === 1 || edited === count) heaps.push(heapBytes());
      return { text: Buffer.from("2"), result: null };
    });
    console.log((heaps[1] - heaps[0]) / count);`;
  const placeBytes = Number(printedInNewProcess(["--expose-gc"], "document/json-edit", source));
  assert.ok(placeBytes < 16, `${placeBytes} bytes of heap for each edit`);
});
