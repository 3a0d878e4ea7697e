/**
 * The thread that writes: it alone opens write transactions, so that neither the B-tree work nor waiting for
 * the disk ever holds up the event loop. Started by writer.ts with the environment's path.
 */

import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { assert } from "../../core/assert.js";
import { asBytes, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import { groupId } from "../../core/ids.js";
import type { RecordBlock } from "../../storage/overlay/records.js";
import { type LmdbModule, type LmdbRange, type LmdbStore, loadLmdb, openStore } from "./binding.js";
import { DeadTrees } from "./dead-trees.js";
import { describeFailure, endPrintedLine, freeBytesAt } from "./full-disk.js";
import { passGate, passGateSlowly, waitersAt } from "./gate.js";
import { GentleWork, restsAt } from "./gentle-work.js";
import { JobWrites } from "./job-writes.js";
import { addToCounts, garbageKey, groupKey } from "./layout.js";
import {
  type BlocksMessage,
  type CollectMessage,
  type CommitMessage,
  PROGRESS_WHOLE,
  type WriterData,
  type WriterMessage,
  type WriterReply,
} from "./messages.js";
import { DataFile } from "./preload/data-file.js";
import { ExactReads } from "./preload/exact-reads.js";
import { newScope, scopedKeyEncoder } from "./reader.js";
import { SlicedCommits } from "./sliced-commits.js";

const EMPTY_DELTAS: ReadonlyMap<number, number> = new Map();
/** To free a large value, LMDB looks at its first page. */
const VALUE_PAGES = 1;
const clock = { monotonicMs: () => performance.now() };

class WriterThread {
  readonly #exact: ExactReads;
  readonly #store: LmdbStore;
  readonly #waiters: Int32Array;
  readonly #file: DataFile;
  readonly #slices: SlicedCommits;
  readonly #dead: DeadTrees;
  readonly #scope = newScope();
  /** By job and tree. */
  readonly #writes = new Map<number, Map<number, RecordBlock[]>>();

  constructor(lmdb: LmdbModule, { path, mapBytes, cache, gate, progress }: WriterData) {
    this.#waiters = waitersAt(gate);
    this.#exact = new ExactReads(path, cache);
    this.#store = openStore(lmdb, path, scopedKeyEncoder(this.#scope), mapBytes);
    this.#file = new DataFile(path);
    this.#dead = new DeadTrees({ store: this.#store, clock, keysIn: (range) => this.#keysIn(range) });
    this.#slices = new SlicedCommits({
      store: this.#store,
      file: this.#file,
      clock,
      rests: restsAt(this.#waiters),
      onProgress: (share) => Atomics.store(progress, 0, share * PROGRESS_WHOLE),
    });
  }

  addBlocks({ job, tree, blocks }: BlocksMessage): void {
    const trees = this.#writes.get(job) ?? new Map<number, RecordBlock[]>();
    const known = trees.get(tree) ?? [];
    for (const block of blocks) known.push(block);
    this.#writes.set(job, trees.set(tree, known));
  }

  commit(message: CommitMessage): WriterReply {
    const writes = this.#takeWrites(message);
    this.#dead.noteJob(writes.weight);
    this.#exact.refresh();
    if (message.slicedOverMs !== undefined) this.#slices.run(writes, message.slicedOverMs);
    else this.#store.transactionSync(() => writes.writeNext(Number.POSITIVE_INFINITY));
    return { job: message.job, deltas: writes.deltas, emptied: 0, error: undefined };
  }

  #takeWrites(message: CommitMessage): JobWrites {
    const { job, isGentle } = message;
    const byTree = this.#writes.get(job) ?? [];
    this.#writes.delete(job);
    const work = isGentle === true ? new GentleWork(this.#waiters) : undefined;
    const beforeWrite = (tree: number, key: Key, isDelete: boolean): void => {
      work?.step();
      this.#exact.beforeLookup(tree, key, VALUE_PAGES);
      if (isDelete) this.#exact.beforeDelete(tree, key);
    };
    const afterAll = (deltas: ReadonlyMap<number, number>) => this.#writeRecords(message, deltas);
    return new JobWrites({ store: this.#store, scope: this.#scope, beforeWrite, afterAll }, byTree);
  }

  #writeRecords(message: CommitMessage, deltas: ReadonlyMap<number, number>): void {
    const store = this.#store;
    for (const { group, record } of message.groups) {
      const bytes = asBytes(record);
      addToCounts(bytes, deltas);
      store.put(groupKey(groupId(group)), bytes);
    }
    for (const group of message.removedGroups) store.remove(groupKey(groupId(group)));
    for (const tree of message.adopted) store.remove(garbageKey(tree));
    for (const tree of message.discarded) store.put(garbageKey(tree), EMPTY_BYTES);
  }

  collect({ job, trees }: CollectMessage): WriterReply {
    const emptied = this.#dead.collect(trees, new GentleWork(this.#waiters));
    return { job, deltas: EMPTY_DELTAS, emptied, error: undefined };
  }

  #keysIn(range: LmdbRange): Key[] {
    this.#exact.refresh();
    const beforeStep = this.#exact.forCursor(VALUE_PAGES);
    beforeStep(range.start, false);
    return Array.from(this.#store.getKeys(range), (key) => {
      beforeStep(key, true);
      return key;
    });
  }

  close(): Promise<void> {
    this.#exact.close();
    this.#file.close();
    return this.#store.close();
  }
}

function serve(port: MessagePort, writer: WriterThread, { path, gate }: WriterData): void {
  /** Jobs that were sent before the engine heard of it fail as well: they would overwrite a savepoint. */
  let failure: string | undefined;
  const run = (job: number, work: () => WriterReply): WriterReply => {
    try {
      if (failure === undefined) return work();
    } catch (error) {
      endPrintedLine(error);
      failure = describeFailure(error, freeBytesAt(path));
    }
    return { job, deltas: EMPTY_DELTAS, emptied: 0, error: failure };
  };
  const answer = (job: number, work: () => WriterReply): void =>
    passGate(gate, () => port.postMessage(run(job, work)));

  port.on("message", (message: WriterMessage) => {
    switch (message.kind) {
      case "blocks":
        writer.addBlocks(message);
        break;
      case "commit":
        answer(message.job, () => writer.commit(message));
        break;
      case "collect":
        answer(message.job, () => writer.collect(message));
        break;
      case "close":
        // The thread ends by itself once nothing keeps it busy; an error ends it too, and is reported.
        passGateSlowly(gate, () => writer.close()).then(
          () => port.close(),
          (error: unknown) => {
            throw error;
          },
        );
        break;
    }
  });
}

const port = parentPort;
assert(port !== null, "the writer runs in a worker thread");
const data = workerData as WriterData;
await passGateSlowly(data.gate, async () => serve(port, new WriterThread(await loadLmdb(), data), data));
