import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  type BackedUpRecord,
  readBackupRecords,
  writeBackupRecord,
} from "../../../../src/codec/backup-records.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { itemsOf, LeafWriter } from "../../../../src/collections/items.js";
import { spanOf } from "../../../../src/collections/node.js";
import { OK } from "../../../../src/commands/reply.js";
import { type Args, makeArgs } from "../../../../src/commands/types.js";
import { allocBytes, allocOwnBytes, type Bytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { nodeId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { Restore } from "../../../../src/node/backup/restore.js";
import { type ClusterMap, foundingMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { withoutRestores } from "../../../../src/node/cluster/map/restore-map.js";
import { RESTORE_PUT } from "../../../../src/node/partition/restore-command.js";
import type { ReplySink } from "../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../src/platform/clock.js";
import type { Clock } from "../../../../src/ports/clock.js";
import { HandClock } from "../../../support/hand-clock.js";
import { ScriptedHost } from "../requests/writes/writer-fixture.js";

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
  clock: Clock = systemClock(),
  byOthers = (map: ClusterMap): ClusterMap => map,
): Promise<Restore> {
  let map: ClusterMap = MAP;
  const restore = new Restore(
    {
      self: SELF,
      clock,
      random: { id48: () => 1 },
      map: () => map,
      changeMap: async (make) => {
        map = byOthers(make(map));
      },
      awayNodes: () => [],
      olderNodes: () => [],
      writeOwn: (_group, _command, args, _level, sink) => write(args, sink),
      submit: (args, _context, sink) => write(args, sink),
      memoryLimit: { refusalIn: () => undefined },
      holdWrites: async () => assert.fail("it replaces no keyspace"),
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

test("a restore that another has ended before its node has looked says so at once", async () => {
  const ended = (map: ClusterMap) => withoutRestores(map, () => true);
  await assert.rejects(
    begunRestore("strong", () => assert.fail(), new HandClock(), ended),
    /was given up/,
  );
});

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

const UNKNOWN = new MinikeyError("OUTCOME_UNKNOWN", "no answer in time");

async function pass(clock: HandClock, durationMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
    await nextTurn();
    clock.advance(50);
  }
  await nextTurn();
}

/** A restore whose only step is overdue at once, as a partition's writer tells it. */
async function overdueRestore(clock: HandClock): Promise<{ restore: Restore; sinks: ReplySink[] }> {
  const sinks: ReplySink[] = [];
  const write = (args: Args, sink: ReplySink): void => {
    if (args.end(2) === args.start(2)) sink.onReply(OK);
    else {
      sinks.push(sink);
      if (sink.onOverdue === undefined) sink.onReply(UNKNOWN);
      else sink.onOverdue(UNKNOWN);
    }
  };
  const restore = await begunRestore("strong", write, clock);
  await restore.put(0, recordOf("key"));
  return { restore, sinks };
}

test("a step that is still under way is waited for, and not sent again", async () => {
  const clock = new HandClock();
  const { restore, sinks } = await overdueRestore(clock);
  await pass(clock, 30_000);
  assert.equal(sinks.length, 1);
  sinks[0].onReply(OK);
  await restore.finish();
  assert.equal(clock.pendingTimers, 0);
});

test("a restore fails when a step stays under way for minutes", async () => {
  const clock = new HandClock();
  const { restore } = await overdueRestore(clock);
  const failed = assert.rejects(restore.finish(), UNKNOWN);
  await pass(clock, 120_000);
  await failed;
});

test("a large step whose outcome is unknown is sent again after longer and longer pauses", async () => {
  const clock = new HandClock();
  const sentMs: number[] = [];
  const write = (_: Args, sink: ReplySink): void => {
    sentMs.push(clock.monotonicMs());
    sink.onReply(sentMs.length < 4 ? UNKNOWN : OK);
  };
  const restore = await begunRestore("eventual", write, clock);
  await restore.put(0, recordOf("key"));
  await pass(clock, 10_000);
  const pausesMs = sentMs.slice(1).map((atMs, i) => atMs - sentMs[i]);
  assert.deepEqual(pausesMs, [850, 1_700, 2_550]);
  await restore.finish();
});

/** The steps that are sent for these records, but for the last, which waits for more. */
async function stepsOf(records: readonly BackedUpRecord[]): Promise<BackedUpRecord[][]> {
  const steps: BackedUpRecord[][] = [];
  const restore = await begunRestore("strong", (args, sink) => {
    steps.push([...readBackupRecords(args.bytes, args.start(2), args.end(2))]);
    sink.onReply(OK);
  });
  const writer = new ByteWriter();
  for (const record of records) writeBackupRecord(writer, record.key, record);
  await restore.put(0, writer.toBytes());
  return steps;
}

function members(key: string, after: number, count: number): BackedUpRecord {
  const leaf = new LeafWriter("zset");
  for (let score = after; score < after + count; score += 1)
    leaf.add({ name: spanOf(latin1ToBytes(`${score}`)), score });
  return { key, type: "zset", version: 1, expiresAtMs: 0, after, ...spanOf(leaf.take()) };
}

test("a step has about a thousand keys, or members of sorted sets with pages", async () => {
  const lengthsOf = async (keys: number, count: number) =>
    (await stepsOf(listOf(keys, (i) => members(`key${i}`, 0, count)))).map(({ length }) => length);
  assert.deepEqual(await lengthsOf(3_000, 3), [1_024, 1_024]);
  assert.deepEqual(await lengthsOf(7, 400), [3, 3]);
});

test("further parts of a sorted set are cut into such steps", async () => {
  const [[first], ...steps] = await stepsOf([0, 10_000, 20_000].map((after) => members("z", after, 10_000)));
  let next = [...itemsOf("zset", first)].length;
  assert.equal(next, 10_000);
  for (const step of steps) {
    const before = next;
    for (const piece of step) {
      assert.equal(piece.after, next);
      for (const { score } of itemsOf("zset", piece)) assert.equal(score, next++);
    }
    assert(next - before < 1_300, `${next - before} members`);
  }
  assert(next > 30_000 - 1_024, `${next}`);
});

test("each step is an entry of its own in the log", () => {
  const { writer, sent } = new ScriptedHost();
  for (const revision of ["1", "2"]) {
    writer.submit(
      RESTORE_PUT.opcode,
      makeArgs([RESTORE_PUT.name, revision, ""]),
      "majority",
      { onReply: () => undefined },
      undefined,
    );
  }
  writer.flush();
  assert.deepEqual(
    sent.map(({ keys }) => keys),
    [["1"], ["2"]],
  );
});
