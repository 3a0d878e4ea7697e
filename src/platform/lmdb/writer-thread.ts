/**
 * The thread that writes: it alone opens write transactions, so that neither the B-tree work nor waiting for
 * the disk ever holds up the event loop. Started by writer.ts with the environment's path.
 */

import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { assert } from "../../core/assert.js";
import { copyBytes, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import { groupId } from "../../core/ids.js";
import type { RecordBlock } from "../../storage/overlay/records.js";
import { type LmdbModule, type LmdbRange, type LmdbStore, loadLmdb, openStore } from "./binding.js";
import { describeFailure, endPrintedLine, freeBytesAt } from "./full-disk.js";
import { passGate, passGateSlowly, waitersAt } from "./gate.js";
import { GentleWork } from "./gentle-work.js";
import { addToCounts, garbageKey, groupKey, treeEnd, treeKey } from "./layout.js";
import type {
  BlocksMessage,
  CollectMessage,
  CommitMessage,
  WriterData,
  WriterMessage,
  WriterReply,
} from "./messages.js";
import { ExactReads } from "./preload/exact-reads.js";
import { COMPLETE, newScope, scopedKeyEncoder } from "./reader.js";
import { NESTED_PAGES_MAX, transact } from "./transaction.js";

const EMPTY_DELTAS: ReadonlyMap<number, number> = new Map();
/** To free a large value, LMDB looks at its first page. */
const VALUE_PAGES = 1;

class WriterThread {
  readonly #exact: ExactReads;
  readonly #store: LmdbStore;
  readonly #waiters: Int32Array;
  readonly #nestedPagesMax: number;
  readonly #scope = newScope();
  /** By job and tree. */
  readonly #writes = new Map<number, Map<number, RecordBlock[]>>();

  constructor(lmdb: LmdbModule, { path, mapBytes, mayNest, cache, gate }: WriterData) {
    this.#nestedPagesMax = mayNest ? NESTED_PAGES_MAX : 0;
    this.#waiters = waitersAt(gate);
    this.#exact = new ExactReads(path, cache);
    this.#store = openStore(lmdb, path, scopedKeyEncoder(this.#scope), mapBytes);
  }

  addBlocks({ job, tree, blocks }: BlocksMessage): void {
    const trees = this.#writes.get(job) ?? new Map<number, RecordBlock[]>();
    const known = trees.get(tree) ?? [];
    for (const block of blocks) known.push(block);
    this.#writes.set(job, trees.set(tree, known));
  }

  commit(message: CommitMessage): WriterReply {
    const writes = this.#writes.get(message.job) ?? [];
    this.#writes.delete(message.job);
    const store = this.#store;
    const work = message.isGentle === true ? new GentleWork(this.#waiters) : undefined;
    const beforeWrite = (key: Key, isDelete: boolean): void => {
      work?.step();
      this.#exact.beforeLookup(this.#scope.tree, key, VALUE_PAGES);
      if (isDelete) this.#exact.beforeDelete(this.#scope.tree, key);
    };
    this.#exact.refresh();
    const deltas = transact(store, this.#nestedPagesMax, (transaction) => {
      const deltas = new Map<number, number>();
      try {
        for (const [tree, blocks] of writes) {
          this.#scope.tree = tree;
          deltas.set(tree, transaction.apply(blocks, beforeWrite));
        }
      } finally {
        this.#scope.tree = COMPLETE;
      }
      for (const { group, record } of message.groups) {
        // A copy, as this may run again.
        const bytes = copyBytes(record);
        addToCounts(bytes, deltas);
        store.put(groupKey(groupId(group)), bytes);
      }
      for (const group of message.removedGroups) store.remove(groupKey(groupId(group)));
      for (const tree of message.adopted) store.remove(garbageKey(tree));
      for (const tree of message.discarded) store.put(garbageKey(tree), EMPTY_BYTES);
      return deltas;
    });
    return { job: message.job, deltas, done: true, error: undefined };
  }

  collect(message: CollectMessage): WriterReply {
    const store = this.#store;
    const range = { start: treeKey(message.tree, ""), end: treeEnd(message.tree), limit: message.limit };
    const work = new GentleWork(this.#waiters);
    const done = store.transactionSync(() => {
      const keys = this.#keysIn(range);
      for (const key of keys) {
        store.remove(key);
        work.step();
      }
      if (keys.length === message.limit) return false;
      store.remove(garbageKey(message.tree));
      return true;
    });
    return { job: message.job, deltas: EMPTY_DELTAS, done, error: undefined };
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
    return this.#store.close();
  }
}

function serve(port: MessagePort, writer: WriterThread, { path, gate }: WriterData): void {
  const run = (job: number, work: () => WriterReply): WriterReply => {
    try {
      return work();
    } catch (error) {
      endPrintedLine(error);
      return { job, deltas: EMPTY_DELTAS, done: false, error: describeFailure(error, freeBytesAt(path)) };
    }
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
