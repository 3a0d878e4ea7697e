import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { logIndex, term } from "../../../src/core/ids.js";
import { RaftLog } from "../../../src/raft/log.js";
import { patternBytes } from "../../support/pattern.js";

const configuration = { voters: [], votersOutgoing: [], learners: [] };
const startAt = (index: number) => ({ index: logIndex(index), term: term(1), configuration });

/** Its data lies in a block of 8 KiB. */
function append(log: RaftLog, sizeBytes: number): void {
  const index = logIndex(log.lastIndex + 1);
  log.append({
    index,
    term: term(1),
    kind: "command",
    data: patternBytes(8_192, index).subarray(0, sizeBytes),
  });
}

test("a log knows the sizes of its parts, while it grows and is cut at both ends", () => {
  const random = new SeededRandom(1);
  const log = new RaftLog(startAt(0), []);
  const anyIndex = () => logIndex(log.startIndex + random.below(log.lastIndex - log.startIndex + 1));
  for (let step = 0; step < 2_000; step += 1) {
    append(log, random.below(500));
    if (random.chance(0.05)) log.truncateFrom(logIndex(anyIndex() + 1));
    if (random.chance(0.05)) log.compact(anyIndex());
    if (random.chance(0.01)) log.restore(startAt(log.lastIndex + 7));
    const [after, to] = [anyIndex(), anyIndex()];
    const from = logIndex(after + 1);
    assert.equal(
      log.bytesBetween(from, to),
      log.slice(from, to).reduce((sum, { data }) => sum + data.length, 0),
    );
    assert.equal(log.indexBefore(log.memoryAfter(after)), after);
    assert.equal(log.indexBefore(log.memoryAfter(after) + 1), Math.max(log.startIndex, after - 1));
  }
});

test("packed entries are the same, and keep no other memory alive", () => {
  const log = new RaftLog(startAt(5), []);
  for (const sizeBytes of [10, 0, 5_000, 20, 40, 50]) append(log, sizeBytes);
  const before = log.slice(log.firstIndex, log.lastIndex);
  for (const index of [9, 7, 10]) log.pack(logIndex(index));
  const after = log.slice(log.firstIndex, log.lastIndex);
  assert.deepEqual(after, before);
  assert.deepEqual(
    after.map(({ data }) => data.buffer.byteLength),
    [30, 30, 8_192, 30, 40, 8_192],
  );
});
