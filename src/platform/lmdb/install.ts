/**
 * Builds new trees for a group out of snapshot chunks, then names them in the group's record in one
 * transaction. Until then they are marked as garbage, so that a crash leaves the old content and no rest.
 */
import { assert } from "../../core/assert.js";
import { type Bytes, copyInto } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { AppliedState, GroupInstall } from "../../ports/storage-engine.js";
import type { BlockPool } from "../../storage/overlay/block-pool.js";
import { Records } from "../../storage/overlay/records.js";
import { ChunkReader } from "../../storage/snapshot-chunk.js";
import { TurnSlices } from "../../storage/turn-slices.js";
import type { ChunkCommits, FilledTree } from "./chunk-commits.js";
import type { TreeState } from "./layout.js";

/** What an installation asks of its engine. */
export interface InstallHost {
  /** Names `trees` as the group's content, in place of what it has, once their chunks are written. */
  commitInstall(applied: AppliedState, trees: readonly FilledTree[]): Promise<void>;
  /** The trees are garbage, already marked as such. */
  abandonTrees(trees: readonly TreeState[]): void;
}

const RECORDS_A_LOOK = 64;

export class LmdbInstall implements GroupInstall {
  readonly #host: InstallHost;
  readonly #commits: ChunkCommits;
  readonly #clock: Clock;
  readonly #pool: BlockPool;
  readonly #trees: readonly FilledTree[];
  #ended = false;

  constructor(
    host: InstallHost,
    commits: ChunkCommits,
    clock: Clock,
    pool: BlockPool,
    emptyTrees: readonly TreeState[],
  ) {
    this.#host = host;
    this.#pool = pool;
    this.#commits = commits;
    this.#clock = clock;
    this.#trees = emptyTrees.map((state) => ({ ...state, isMarked: false }));
  }

  get isOpen(): boolean {
    return !this.#ended;
  }

  async write(chunk: Bytes): Promise<void> {
    assert(!this.#ended, "an installation that has ended takes no chunk");
    const tables = await this.#readChunk(chunk);
    await this.#commits.add(tables.map((records, i) => [this.#trees[i], records]));
  }

  async commit(applied: AppliedState): Promise<void> {
    assert(!this.#ended, "an installation ends once");
    this.#ended = true;
    await this.#host.commitInstall(applied, this.#trees);
  }

  async abort(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    // Nothing is written to a tree that is being collected. The writer tells of a failure by itself.
    await Promise.allSettled([this.#commits.flush()]);
    if (this.#trees[0].isMarked) this.#host.abandonTrees(this.#trees);
  }

  /** The whole chunk is looked at before anything of it is sent. */
  async #readChunk(chunk: Bytes): Promise<Records[]> {
    const slices = new TurnSlices(this.#clock);
    const tables = this.#trees.map(() => new Records(this.#pool));
    const reader = new ChunkReader(chunk);
    let records = 0;
    while (reader.advance()) {
      const { key, valueStart, valueEnd } = reader;
      const table = tables[reader.table];
      const sizeBytes = valueEnd - valueStart;
      const room = table.reserve(table.add(key, sizeBytes, 0), sizeBytes);
      copyInto(room.bytes, room.start, chunk, valueStart, valueEnd);
      records += 1;
      if (records % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
    }
    return tables;
  }
}
