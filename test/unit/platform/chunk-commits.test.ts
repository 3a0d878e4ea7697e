import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { listOf } from "../../../src/core/lists.js";
import { ChunkCommits, type FilledTree } from "../../../src/platform/lmdb/chunk-commits.js";

/** Each chunk is one key of 1 MiB. */
function startCommits(commitMs: (number: number) => number) {
  let nowMs = 0;
  let released = 0;
  const sent: number[] = [];
  const chunksByCommit: number[] = [];
  const marked: number[] = [];
  const commits = new ChunkCommits(
    {
      newJob: () => 1,
      sendBlocks: async (_job, tree) => void sent.push(tree),
      async commit({ job, discarded }) {
        await nextTurn();
        assert.equal(
          released,
          chunksByCommit.reduce((a, b) => a + b, 0),
          "memory is in use until its commit",
        );
        nowMs += commitMs(chunksByCommit.push(sent.length));
        marked.push(...discarded);
        const deltas = new Map<number, number>();
        for (const tree of sent.splice(0)) deltas.set(tree, 1 + (deltas.get(tree) ?? 0));
        return { job, deltas, emptied: 0, error: undefined };
      },
    },
    { monotonicMs: () => nowMs },
  );
  const records = { blocks: [], sizeBytes: 1024 * 1024, release: () => (released += 1) };
  async function install(tree: number, chunks: number): Promise<void> {
    const filled: FilledTree = { tree, count: 0, isMarked: false };
    for (let i = 0; i < chunks; i += 1) await commits.add([[filled, records]]);
    await commits.flush();
    assert.deepEqual(filled, { tree, count: chunks, isMarked: true });
  }
  return { install, chunksByCommit, marked };
}

test("while commits are quick, but for one, each chunk waits for its own", async () => {
  const { install, chunksByCommit } = startCommits((number) => (number === 2 ? 900 : 10));
  await install(1, 5);
  assert.deepEqual(chunksByCommit, [1, 1, 1, 1, 1]);
});

test("while they are slow chunks gather, and no longer", async () => {
  const { install, chunksByCommit } = startCommits((number) => (number <= 5 ? 300 : 10));
  await install(1, 70);
  assert.deepEqual(chunksByCommit, [1, 1, 32, 1, 32, 1, 1, 1]);
});

test("several snapshots share commits and the bound, and each tree is marked once", async () => {
  const { install, chunksByCommit, marked } = startCommits(() => 300);
  await Promise.all(listOf(4, (tree) => install(tree, 50)));
  assert(chunksByCommit.length < 20 && Math.max(...chunksByCommit) <= 36, chunksByCommit.join());
  assert.deepEqual(marked, [0, 1, 2, 3]);
});
