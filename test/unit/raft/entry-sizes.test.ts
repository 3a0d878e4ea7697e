/** An entry may count for more than its data (`RaftOptions.sizeOf`), as a compressed one does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes } from "../../../src/core/bytes.js";
import { logIndex, replicaId, term } from "../../../src/core/ids.js";
import { listOf } from "../../../src/core/lists.js";
import { RaftLog } from "../../../src/raft/log.js";
import { Raft } from "../../../src/raft/raft.js";
import type { EntrySize } from "../../../src/raft/types.js";
import { OPTIONS } from "./first-of-three.js";

const START = {
  index: logIndex(0),
  term: term(0),
  configuration: { voters: [OPTIONS.id], votersOutgoing: [], learners: [] },
};
/** Three fit into 1,024 bytes. */
const DATA = allocBytes(3);
const sizeOf: EntrySize = ({ data }) => 100 * data.length;

test("a leader takes as many proposals as fit by that size, and as many again when these are committed", () => {
  const hardState = { term: term(0), vote: replicaId(0), commit: logIndex(0) };
  const raft = new Raft(
    { ...OPTIONS, sizeOf },
    { hardState, snapshot: START, entries: [], appliedIndex: logIndex(0) },
  );
  raft.campaign();
  for (let round = 0; round < 3; round += 1) {
    while (raft.hasReady()) {
      const { append } = raft.ready();
      if (append !== undefined) raft.appended(append.number);
    }
    assert.deepEqual(
      listOf(4, () => raft.propose(DATA).ok),
      [true, true, true, false],
    );
  }
});

test("a message carries as many entries as fit by it", () => {
  const entries = listOf(
    9,
    (i) => ({ index: logIndex(i + 1), term: term(1), kind: "command", data: DATA }) as const,
  );
  assert.equal(new RaftLog(START, entries, sizeOf).sliceBytes(logIndex(1), 1_024).length, 3);
});
