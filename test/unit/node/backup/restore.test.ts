import assert from "node:assert/strict";
import { test } from "node:test";
import { readBackupRecords, writeBackupRecord } from "../../../../src/codec/backup-records.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { LeafWriter } from "../../../../src/collections/items.js";
import { spanOf } from "../../../../src/collections/node.js";
import { OK } from "../../../../src/commands/reply.js";
import type { Args } from "../../../../src/commands/types.js";
import { allocBytes, allocOwnBytes, type Bytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { nodeId } from "../../../../src/core/ids.js";
import { Restore } from "../../../../src/node/backup/restore.js";
import { type ClusterMap, foundingMap } from "../../../../src/node/cluster/cluster-map.js";
import type { ReplySink } from "../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../src/platform/clock.js";

const SELF = nodeId("n1");
const VALUE_BYTES = 4 * 1024 * 1024;
const KEYS = 12;
const MAP = foundingMap({
  members: [{ id: SELF, peerAddress: "n1:1" }],
  replicas: 1,
  partitions: 1,
  valueBytesMax: VALUE_BYTES,
});

function recordOf(key: string): Bytes {
  const writer = new ByteWriter();
  const bytes = allocOwnBytes(VALUE_BYTES);
  const value = { bytes, start: 0, end: bytes.length };
  writeBackupRecord(writer, key, { type: "string", version: 0, expiresAtMs: 0, ...value });
  return writer.toBytes();
}

/** A restore of one keyspace with one partition; `write` takes its steps. */
async function begunRestore(
  consistency: "strong" | "eventual",
  write: (args: Args, sink: ReplySink) => void,
): Promise<Restore> {
  let map: ClusterMap = MAP;
  const restore = new Restore(
    {
      self: SELF,
      clock: systemClock(),
      random: { id48: () => 1 },
      map: () => map,
      changeMap: async (make) => {
        map = make(map);
      },
      awayNodes: () => [],
      olderNodes: () => [],
      writeOwn: (_group, _command, args, _level, sink) => write(args, sink),
      submit: (args, _context, sink) => write(args, sink),
      isPressed: () => false,
      nowMs: () => 1,
    },
    () => undefined,
  );
  await restore.begin([
    { name: "carts", number: 5, consistency, storage: "disk", replicas: 1, partitions: 1, revision: 1 },
  ]);
  return restore;
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`large values of a restore wait for each other in ${consistency} keyspaces`, async () => {
    const underWay: ReplySink[] = [];
    let most = 0;
    let written = 0;
    const restore = await begunRestore(consistency, (_args, sink) => {
      underWay.push(sink);
      most = Math.max(most, underWay.length);
      setTimeout(() => {
        written += 1;
        underWay.shift()?.onReply(OK);
      }, 1);
    });
    for (let i = 0; i < KEYS; i += 1) await restore.put(0, recordOf(`key ${i}`));
    await restore.finish();
    assert(written >= KEYS);
    assert(most > 1 && most <= 4, `${most} values of 4 MiB were under way at once`);
  });
}

const PARTS = 4;

/** One element of a list, large enough to be a step by itself. */
function partOf(after: number): Bytes {
  const leaf = new LeafWriter("list");
  leaf.add({ value: spanOf(allocBytes(512 * 1024)) });
  const writer = new ByteWriter();
  const value = spanOf(leaf.take());
  writeBackupRecord(writer, "list", { type: "list", version: 1, expiresAtMs: 0, after, ...value });
  return writer.toBytes();
}

for (const lost of [0, 1]) {
  test(`the parts of a collection arrive in order when part ${lost} has to be sent again`, async () => {
    const arrived: (number | undefined)[] = [];
    let wasLost = false;
    const restore = await begunRestore("strong", (args, sink) => {
      const parts = Array.from(
        readBackupRecords(args.bytes, args.start(2), args.end(2)),
        ({ after }) => after,
      );
      if (parts.includes(lost) && !wasLost) {
        wasLost = true;
        sink.onReply(new MinikeyError("OUTCOME_UNKNOWN", "no answer in time"));
        return;
      }
      arrived.push(...parts);
      sink.onReply(OK);
    });
    for (let after = 0; after < PARTS; after += 1) await restore.put(0, partOf(after));
    await restore.finish();
    assert.deepEqual(arrived, [0, 1, 2, 3]);
  });
}
