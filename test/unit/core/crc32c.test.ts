import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { before, describe, it } from "node:test";
import * as fc from "fast-check";
import { crc32c, crc32cByTable, useFold, WORD_BYTES } from "../../../src/core/crc32c.js";
import { newFold } from "../../../src/platform/crc32c-fold.js";

/** The definition, one bit at a time. */
function slowCrc32c(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

describe("crc32c", () => {
  // RFC 3720, appendix B.4; each checksum is given there byte by byte, lowest first.
  const ascending = Buffer.from(Array.from({ length: 32 }, (_, i) => i));
  const readCommand = Buffer.from(
    "01c000000000000000000000000000001400000000000400000000140000001828000000000000000200000000000000",
    "hex",
  );
  const vectors: [name: string, bytes: Buffer, crc: number][] = [
    ["32 bytes of zeroes", Buffer.alloc(32), 0x8a9136aa],
    ["32 bytes of ones", Buffer.alloc(32, 0xff), 0x62a8ab43],
    ["32 bytes of incrementing 00..1f", ascending, 0x46dd794e],
    ["32 bytes of decrementing 1f..00", Buffer.from(ascending.toReversed()), 0x113fdb5c],
    ["an iSCSI SCSI Read (10) command PDU", readCommand, 0xd9963a56],
    ["the check value of the CRC catalogue", Buffer.from("123456789"), 0xe3069283],
  ];
  for (const [name, bytes, crc] of vectors) {
    it(`gives RFC 3720's value for ${name}`, () => assert.equal(crc32c(bytes), crc));
  }

  it("agrees with the bit-by-bit definition at every length and offset", () => {
    const bytes = Buffer.from(Array.from({ length: 130 }, (_, i) => (i * 167 + 13) & 0xff));
    for (let start = 0; start < 20; start += 1) {
      for (let end = start; end <= bytes.length; end += 1) {
        assert.equal(crc32c(bytes, start, end), slowCrc32c(bytes.subarray(start, end)), `${start}..${end}`);
      }
    }
  });

  it("continues from the checksum of the bytes before", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(200), (bytes, cut) => {
        const at = Math.min(cut, bytes.length);
        assert.equal(crc32c(bytes, at, bytes.length, crc32c(bytes, 0, at)), crc32c(bytes));
      }),
    );
  });

  it("changes with any single flipped bit", () => {
    const bytes = Buffer.from("a record of the write-ahead log, somewhat longer than two steps");
    const whole = crc32c(bytes);
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      bytes[bit >>> 3] ^= 1 << (bit & 7);
      assert.notEqual(crc32c(bytes), whole, `bit ${bit}`);
      bytes[bit >>> 3] ^= 1 << (bit & 7);
    }
  });
});

describe("crc32c of long inputs", () => {
  const noise = createHash("shake128", { outputLength: 200_000 }).digest();
  before(() => useFold(newFold));

  it("agrees with the bit-by-bit definition", () => {
    assert.equal(crc32c(noise), slowCrc32c(noise));
  });

  it("is the table's at any offset and length, with any seed", () => {
    const bytes = noise.subarray(3);
    fc.assert(
      fc.property(fc.nat(99), fc.nat(bytes.length - 99), fc.maxSafeNat(), (start, length, number) => {
        const args = [bytes, start, start + length, number >>> 0] as const;
        assert.equal(crc32c(...args), crc32cByTable(...args));
      }),
      { numRuns: 1_000 },
    );
  });

  it("is that of the 3,344 bytes to which any number of words is folded", () => {
    const fold = newFold();
    assert.ok(fold !== undefined);
    for (let length = 3_344; length < 60_000; length += WORD_BYTES) {
      const rest: Uint8Array = fold(noise.subarray(0, length), 0);
      assert.equal(rest.length, 3_344);
      assert.equal(crc32c(rest, 0, rest.length, ~0), crc32cByTable(noise, 0, length, ~0), `${length}`);
    }
  });

  it("is the same without WebAssembly", () => {
    const program = `import { readFileSync } from "node:fs";
      import { crc32c } from "${new URL("../../../src/core/crc32c.js", import.meta.url).href}";
      import { enableFolding } from "${new URL("../../../src/platform/crc32c-fold.js", import.meta.url).href}";
      await enableFolding();
      console.log(typeof WebAssembly, String(crc32c(readFileSync(0))));`;
    const args = ["--jitless", "--input-type=module", "--eval", program];
    const printed = execFileSync(process.execPath, args, { input: noise, encoding: "utf8", stdio: "pipe" });
    assert.equal(printed.trim(), `undefined ${slowCrc32c(noise)}`);
  });
});
