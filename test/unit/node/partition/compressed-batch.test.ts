/** The compressed form of a batch, as logs hold it and peers send it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { encodeCommand } from "../../../../src/commands/encoding.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { type Bytes, concatBytes } from "../../../../src/core/bytes.js";
import { listOf } from "../../../../src/core/lists.js";
import {
  budgetBatch,
  firstOpcode,
  makeBatch,
  readBatchHeader,
  stampBatch,
  tagBatch,
} from "../../../../src/node/partition/batch.js";
import {
  bodyOf,
  COMPRESSED_BYTES_MAX,
  compressedBatch,
  expandedBatch,
} from "../../../../src/node/partition/compressed-batch.js";
import { ApplyQueue } from "../../../../src/node/replication/apply-queue.js";
import { DeflateCompressor } from "../../../../src/platform/deflate.js";
import { commandEntry } from "./partition-fixture.js";

const OPCODE = 200;
const deflate = new DeflateCompressor();

function batchOf(value: string): Bytes {
  const commands = new ByteWriter();
  encodeCommand(commands, OPCODE, makeArgs(["", "key", value]));
  return makeBatch("all", commands.bytes, 0, commands.length);
}

const compress = async (batch: Bytes): Promise<Bytes> =>
  compressedBatch(batch, bodyOf(batch, await deflate.compress(batch)));

test("it has the header and the first opcode of its batch, with what was set after compressing", async () => {
  const batch = batchOf(listOf(3_000, String).join());
  const body = bodyOf(batch, await deflate.compress(batch));
  tagBatch(batch, 7, 8, 6);
  budgetBatch(batch, 1024);
  const compressed = compressedBatch(batch, body);
  for (const form of [batch, compressed]) stampBatch(form, 12_345);
  assert(compressed.length < batch.length / 2);
  assert.deepEqual(readBatchHeader(compressed), readBatchHeader(batch));
  assert.equal(firstOpcode(compressed), OPCODE);
  assert.deepEqual(expandedBatch(compressed, deflate, "PROTOCOL"), batch);
});

test("one that is cut, damaged, or stands for too much is refused", async () => {
  const compressed = await compress(batchOf("v".repeat(800_000)));
  const damaged = concatBytes([compressed]).fill(0xff, 40, 60);
  const tooLarge = await compress(batchOf("v".repeat(COMPRESSED_BYTES_MAX)));
  for (const [bad, message] of [
    [compressed.subarray(0, 23), /no possible size/],
    [concatBytes([compressed.subarray(0, 500), compressed.subarray(-4)]), /does not stand for 800/],
    [tooLarge, /no possible size/],
    [damaged, /does not stand for 800/],
  ] as const)
    assert.throws(() => expandedBatch(bad, deflate, "PROTOCOL"), { code: "PROTOCOL", message });
});

test("entries are expanded one at a time, and count as expanded while they wait", async (t) => {
  const batch = batchOf("v".repeat(8 * 1024 * 1024 - 100));
  const compressed = await compress(batch);
  const { mock } = t.mock.method(deflate, "expand");
  let applied = 0;
  const queue = new ApplyQueue({
    expander: deflate,
    monotonicMs: () => 1,
    precompute: () => undefined,
    apply: ({ data }) => (applied += Number(data.equals(batch))),
  });
  queue.add(listOf(11, (i) => commandEntry(i + 1, compressed)));
  const afterWork = () => {
    queue.work(0);
    return [mock.callCount(), applied];
  };
  // Eight may wait behind the next: 64 MiB.
  assert.deepEqual(listOf(3, afterWork), [
    [2, 2],
    [3, 2],
    [3, 3],
  ]);
});
