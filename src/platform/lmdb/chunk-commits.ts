/**
 * Group commit for the chunks of all snapshots that are being installed. A commit may cost a third of a second however little it
 * writes (docs/adr/0005), and no chunk needs to be durable before its snapshot is whole.
 *
 * While commits are quick a chunk waits for its own: the sender paces itself by that. While they are slow, chunks gather.
 */
import type { Clock } from "../../ports/clock.js";
import type { Records } from "../../storage/overlay/records.js";
import type { Writer } from "./writer.js";

const SLOW_MS = 100;
/** In a row. One may have waited for a checkpoint. */
const SLOW_COMMITS = 2;
const GATHERED_BYTES_MAX = 32 * 1024 * 1024;

/** A tree that is being filled. Its first commit marks it as garbage. */
export interface FilledTree {
  readonly tree: number;
  count: number;
  isMarked: boolean;
}

export type TreeRecords = readonly [FilledTree, Pick<Records, "blocks" | "sizeBytes" | "release">];

type ChunkWriter = Pick<Writer, "newJob" | "sendBlocks" | "commit">;

export class ChunkCommits {
  readonly #writer: ChunkWriter;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #gathered: TreeRecords[] = [];
  #gatheredBytes = 0;
  #slowCommits = 0;
  #last = Promise.resolve();

  constructor(writer: ChunkWriter, clock: Pick<Clock, "monotonicMs">) {
    this.#writer = writer;
    this.#clock = clock;
  }

  /** Resolves when there is room for the next. Takes the records over. */
  async add(chunk: readonly TreeRecords[]): Promise<void> {
    this.#gathered.push(...chunk);
    for (const [, records] of chunk) this.#gatheredBytes += records.sizeBytes;
    if (this.#isDue) await this.#enqueue(() => this.#isDue);
  }

  get #isDue(): boolean {
    return this.#slowCommits < SLOW_COMMITS || this.#gatheredBytes >= GATHERED_BYTES_MAX;
  }

  /** Resolves when all that was added is on disk, and counted. Rejects for good once the writer has failed. */
  flush(): Promise<void> {
    return this.#enqueue(() => true);
  }

  /** Behind the commit under way, which may turn out slow. */
  #enqueue(isStillDue: () => boolean): Promise<void> {
    this.#last = this.#last.then(() => (isStillDue() ? this.#commit() : undefined));
    return this.#last;
  }

  async #commit(): Promise<void> {
    const parts = this.#gathered.splice(0);
    if (parts.length === 0) return;
    this.#gatheredBytes = 0;
    const beganMs = this.#clock.monotonicMs();
    await this.#write(parts);
    const isSlow = this.#clock.monotonicMs() - beganMs >= SLOW_MS;
    // What has gathered is slow by its size: the next chunk goes alone, and tells.
    if (this.#slowCommits === SLOW_COMMITS) this.#slowCommits -= 1;
    else this.#slowCommits = isSlow ? this.#slowCommits + 1 : 0;
  }

  async #write(parts: readonly TreeRecords[]): Promise<void> {
    const job = this.#writer.newJob();
    for (const [{ tree }, { blocks }] of parts) await this.#writer.sendBlocks(job, tree, blocks);
    const trees = [...new Set(parts.map(([filled]) => filled))];
    const discarded = trees.filter(({ isMarked }) => !isMarked).map(({ tree }) => tree);
    const { deltas } = await this.#writer.commit({
      job,
      groups: [],
      removedGroups: [],
      discarded,
      adopted: [],
    });
    for (const [, records] of parts) records.release();
    for (const filled of trees) {
      filled.isMarked = true;
      filled.count += deltas.get(filled.tree) ?? 0;
    }
  }
}
