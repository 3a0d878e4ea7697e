import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes, concatBytes } from "../../../../src/core/bytes.js";
import { groupId, logIndex, META_GROUP, nodeId, replicaId, term } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import { BulkMessages } from "../../../../src/node/replication/bulk-messages.js";

const COMMIT = 10;

/** Two entries are a round, and one is small. */
function startSending(isWide = false) {
  const sent: string[] = [];
  const drains: (() => void)[] = [];
  const send = (_: unknown, parts: readonly Uint8Array[]): boolean => {
    const frame = decodeFrame(concatBytes(parts));
    assert(frame.type === "raft" && frame.message.type === "append");
    sent.push(`${frame.group}: ${frame.message.prevIndex}+${frame.message.entries.length}`);
    return true;
  };
  const drain = (_: unknown, onDrained: () => void): boolean => isWide || drains.push(onDrained) === 0;
  const after = (_: number, run: () => void) => {
    drains.push(run);
    return () => undefined;
  };
  const bulk = new BulkMessages({
    transport: { send, drain },
    clock: { after },
    bulkRoundBytes: 200,
    smallBytesMax: () => 100,
  });
  const append = (group: number, after: number, count: number): boolean =>
    bulk.take(nodeId("n2"), groupId(group), {
      type: "append",
      from: replicaId(1),
      to: replicaId(2),
      term: term(1),
      prevIndex: logIndex(after),
      prevTerm: term(1),
      commit: logIndex(COMMIT),
      entries: listOf(count, (i) => ({
        index: logIndex(after + 1 + i),
        term: term(1),
        kind: "command",
        data: allocBytes(100),
      })),
    });
  const drainAll = (): string[] => {
    while (drains.length > 0) drains.shift()?.();
    return sent;
  };
  return { bulk, sent, append, drainAll };
}

test("entries that a majority may need, and a few that it does not, pass what others have waiting", () => {
  const { append } = startSending();
  assert.deepEqual(
    [
      append(1, 2, 2),
      append(1, 4, 2),
      append(2, COMMIT, 5),
      append(2, COMMIT - 1, 5),
      append(META_GROUP, 2, 5),
    ],
    [true, true, false, false, false],
  );
});

test("groups take turns, each in its order, and appends without entries do not pile up", () => {
  const { append, drainAll } = startSending();
  for (const [after, count] of [
    [4, 2],
    [6, 2],
    [8, 0],
    [8, 2],
    [10, 1],
    [11, 0],
    [11, 0],
  ])
    append(1, after, count);
  append(2, 2, 2);
  assert.deepEqual(drainAll(), ["1: 4+2", "1: 6+2", "2: 2+2", "1: 8+2", "1: 10+1", "1: 11+0"]);
  assert.equal(append(1, 11, 1), false);
});

test("when the leader goes back, what waits is dropped", () => {
  const { append, drainAll } = startSending();
  for (const after of [2, 4, 6, 2]) append(1, after, 2);
  assert.deepEqual(drainAll(), ["1: 2+2", "1: 2+2"]);
});

test("a wide line gets one round in a turn", () => {
  const { append, drainAll, sent } = startSending(true);
  for (const after of [2, 4]) append(1, after, 2);
  assert.equal(sent.length, 1);
  assert.equal(drainAll().length, 2);
});

test("nothing more is sent for a group that is forgotten, until it is led here again", () => {
  const { bulk, append, drainAll } = startSending();
  for (const group of [1, 2, 3, 4]) append(group, 2, 2);
  for (const group of [2, 3]) bulk.forget(groupId(group));
  append(3, 4, 2);
  assert.deepEqual(drainAll(), ["1: 2+2", "3: 4+2", "4: 2+2"]);
});
