import { ByteReader } from "../../src/codec/byte-reader.js";
import { ByteWriter } from "../../src/codec/byte-writer.js";
import type { StagedWrite } from "../../src/commands/transactions/draft.js";
import { EncodedWrites, encodeWrites } from "../../src/node/partition/staged-writes.js";

/** As a partition gets them. */
export function encodedWrites(writes: readonly StagedWrite[] = []): EncodedWrites {
  const writer = new ByteWriter();
  encodeWrites(writes, writer);
  return EncodedWrites.read(new ByteReader(writer.toBytes(), "writes"));
}
