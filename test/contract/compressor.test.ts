/** What every `Compressor` does. */
import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { RunLengths } from "../../sim/cluster/run-lengths.js";
import { asBytes, base64ToBytes, concatBytes, latin1ToBytes } from "../../src/core/bytes.js";
import { listOf } from "../../src/core/lists.js";
import { systemClock } from "../../src/platform/clock.js";
import { DeflateCompressor } from "../../src/platform/deflate.js";
import type { Compressor } from "../../src/ports/compressor.js";

const COMPRESSORS: Readonly<Record<string, Compressor>> = {
  Deflate: new DeflateCompressor(),
  simulated: new RunLengths(systemClock()),
};
const TEXT = latin1ToBytes(`{"name":"${"a".repeat(100_000)}"}`);

const runs = fc
  .array(fc.tuple(fc.nat(255), fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 400 }))), {
    minLength: 1,
    maxLength: 300,
    size: "max",
  })
  .map((all) => concatBytes(all.map(([byte, count]) => Buffer.alloc(count, byte))));

for (const [name, compressor] of Object.entries(COMPRESSORS)) {
  describe(`the compressor ${name}`, () => {
    it("gives back what it was given", async () => {
      const bytes = fc.oneof(
        runs,
        fc.integer({ min: 1, max: 70_000 }).map((sizeBytes) => asBytes(randomBytes(sizeBytes))),
      );
      const comesBack = fc.asyncProperty(bytes, async (given) => {
        assert.deepEqual(compressor.expand(await compressor.compress(given), given.length), given);
      });
      await fc.assert(comesBack, { numRuns: 50 });
    });

    it("makes short what repeats itself", async () => {
      assert((await compressor.compress(TEXT)).length < TEXT.length / 20);
    });

    it("expands nothing to another size than its own, and nothing that ends early", async () => {
      const compressed = await compressor.compress(TEXT);
      for (const sizeBytes of [1, TEXT.length - 1, TEXT.length + 1])
        assert.equal(compressor.expand(compressed, sizeBytes), undefined);
      for (const end of [0, 1, compressed.length - 2])
        assert.equal(compressor.expand(compressed.subarray(0, end), TEXT.length), undefined);
    });

    it("takes any bytes for malformed, or for something of the size that is asked for", () => {
      const isHarmless = fc.property(fc.uint8Array(), fc.integer({ min: 1, max: 300 }), (bytes, sizeBytes) =>
        [undefined, sizeBytes].includes(compressor.expand(asBytes(bytes), sizeBytes)?.length),
      );
      fc.assert(isHarmless, { numRuns: 1_000 });
    });
  });
}

describe("Deflate", () => {
  it("is that of RFC 1951, without a header: logs hold it", () => {
    assert.equal(
      new DeflateCompressor().expand(base64ToBytes("y06tVMhGYAA="), 15)?.latin1Slice(),
      "key key key key",
    );
  });

  it("takes one thread at a time, so that the log's writes find one", async () => {
    const compressor = new DeflateCompressor();
    let [begun, ended, mostAtOnce] = [0, 0, 0];
    const init = (_id: number, type: string): void => {
      if (type === "ZLIB") mostAtOnce = Math.max(mostAtOnce, (begun += 1) - ended);
    };
    const hook = createHook({ init }).enable();
    await Promise.all(listOf(12, () => compressor.compress(TEXT).then(() => (ended += 1))));
    hook.disable();
    assert.deepEqual([begun, mostAtOnce], [12, 1]);
  });
});
