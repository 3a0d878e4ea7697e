/**
 * Backups of collections while these change. Whoever asks for them judges what each has. One is restored beside, and a backup
 * of that copy must have the same items.
 */
import assert from "node:assert/strict";
import { type BackedUpRecord, readBackupRecords } from "../../../src/codec/backup-records.js";
import { sortedLeaf } from "../../../src/collections/items.js";
import { LEVEL_BYTES } from "../../../src/collections/node.js";
import { type Bytes, concatBytes, type Key } from "../../../src/core/bytes.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { isCollection } from "../../../src/core/value-types.js";
import type { MinikeyNode } from "../../../src/node/node.js";
import type { BackupReading } from "../../../src/node/protocol/backup-control.js";
import type { SimLoad } from "../workload.js";

/** Each key's records: several of a large collection. */
export type BackedUpKeys = ReadonlyMap<Key, readonly BackedUpRecord[]>;

const EVERY_MS = 500;
const LAST_LIMIT_MS = 90_000;
const TRY_AGAIN_MS = 500;

export class CollectionBackups {
  readonly #load: SimLoad;
  readonly #onBackup: (backup: BackedUpKeys, invokedMs: number) => void;
  #restores = 0;
  #restored: { readonly name: string; readonly keys: BackedUpKeys } | undefined;

  constructor(load: SimLoad, onBackup: (backup: BackedUpKeys, invokedMs: number) => void) {
    this.#load = load;
    this.#onBackup = onBackup;
  }

  start(): void {
    const { world } = this.#load;
    world.schedule(world.random.below(2 * EVERY_MS), () => {
      if (this.#load.isOver()) return;
      this.#withBackup((reading, node, invokedMs) => this.#use(reading, node, invokedMs));
      this.start();
    });
  }

  /** On any node. It may be refused, or lose a part with a node: then nobody has a backup. */
  #withBackup(use: (reading: BackupReading, node: MinikeyNode, invokedMs: number) => Promise<void>): void {
    const { world, cluster } = this.#load;
    const { node, process } = world.random.pick(cluster.nodes);
    if (node === undefined) return;
    const take = async () => {
      const invokedMs = world.nowMs;
      const reading = await node.backups.take(undefined);
      await use(reading, node, invokedMs).finally(() => reading.close());
    };
    process?.deliver(() => {
      take().catch((error: unknown) => this.#load.expect(error instanceof MinikeyError, String(error)));
    });
  }

  async #use(reading: BackupReading, node: MinikeyNode, invokedMs: number): Promise<void> {
    const place = reading.manifest.keyspaces.findIndex(({ number }) => number === 0);
    const pieces = await piecesOf(reading, place);
    const keys = keysIn(pieces);
    this.#onBackup(keys, invokedMs);
    if (this.#restored !== undefined || !this.#load.world.random.chance(0.4)) return;
    this.#restores += 1;
    const name = `collections${this.#restores}`;
    const restore = await node.backups.restore([
      { ...reading.manifest.keyspaces[place], name, partitions: 2 },
    ]);
    try {
      for (const records of pieces) await restore.put(0, records);
      await restore.finish();
      this.#restored = { name, keys };
    } catch (error) {
      await restore.abort();
      throw error;
    }
  }

  async check(): Promise<void> {
    if (this.#restored === undefined) return;
    const { name, keys } = this.#restored;
    const { world } = this.#load;
    const copies: BackedUpKeys[] = [];
    for (const endMs = world.nowMs + LAST_LIMIT_MS; copies.length === 0; ) {
      assert(world.nowMs < endMs, `no backup can be taken of ${name} in a cluster that is whole`);
      this.#withBackup(async (reading) => {
        const place = reading.manifest.keyspaces.findIndex((keyspace) => keyspace.name === name);
        if (place !== -1) copies.push(keysIn(await piecesOf(reading, place)));
      });
      await world.run(TRY_AGAIN_MS, () => copies.length > 0);
    }
    for (const [key, records] of keys) {
      const copy = copies[0].get(key);
      if (copy === undefined && records[0].expiresAtMs !== 0) continue;
      assert(copy !== undefined, `${key} is missing from ${name}`);
      assert(wholeOf(copy).equals(wholeOf(records)), `${key} in ${name} is not as in its backup`);
    }
  }
}

async function piecesOf(reading: BackupReading, place: number): Promise<Bytes[]> {
  const pieces: Bytes[] = [];
  for (let piece = await reading.next(); piece !== undefined; piece = await reading.next()) {
    if (piece.keyspace === place) pieces.push(piece.records);
  }
  return pieces;
}

function keysIn(pieces: readonly Bytes[]): BackedUpKeys {
  const keys = new Map<Key, BackedUpRecord[]>();
  for (const record of pieces.flatMap((piece) => [...readBackupRecords(piece)])) {
    keys.set(record.key, [...(keys.get(record.key) ?? []), record]);
  }
  return keys;
}

/** The same bytes for the same value, however it was cut into records. */
function wholeOf(records: readonly BackedUpRecord[]): Bytes {
  const [{ type }] = records;
  const parts = records.map(({ bytes, start, end }, i) =>
    bytes.subarray(start + (i > 0 ? LEVEL_BYTES : 0), end),
  );
  return isCollection(type) ? sortedLeaf(type, concatBytes(parts)) : parts[0];
}
