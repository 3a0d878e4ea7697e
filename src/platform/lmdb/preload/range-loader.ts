/** Loads what snapshots of a cold store are about to read. All share one thread, and leave the rest of the disk to clients. */
import type { Key } from "../../../core/bytes.js";
import type { Logger } from "../../../ports/logger.js";
import { Exclusive } from "../../../storage/exclusive.js";
import type { MainTree } from "../meta-page.js";
import type { CacheWatch } from "./cache-watch.js";
import type { JobResult, PreloadThreads } from "./preload-threads.js";

export interface RangeParts {
  readonly logger: Logger;
  readonly watch: Pick<CacheWatch, "isCold" | "noteLookup" | "noteSlowReads">;
  readonly threads: Pick<PreloadThreads, "run">;
}

export class RangeLoader {
  readonly #parts: RangeParts;
  readonly #exclusive = new Exclusive();

  constructor(parts: RangeParts) {
    this.#parts = parts;
  }

  /**
   * For one cursor on the commit `tree`: is told its position, with the tree in front, before each step. Returns what that is to
   * wait for, which never ends once the threads are closed.
   */
  forCursor(tree: MainTree): (position: Key) => Promise<void> | undefined {
    const { watch } = this.#parts;
    let loadedUpTo: Key | undefined = "";
    return (position) => {
      if (loadedUpTo === undefined || position < loadedUpTo) return undefined;
      watch.noteLookup();
      if (!watch.isCold) return undefined;
      return this.#exclusive.run(async () => {
        loadedUpTo = await this.#load(tree, position);
      });
    };
  }

  /** Undefined after a failure. */
  async #load(tree: MainTree, after: Key): Promise<Key | undefined> {
    const { threads, watch, logger } = this.#parts;
    const result = await new Promise<JobResult | Error>((resolve) => threads.run({ tree, after }, resolve));
    if ("tookMs" in result) {
      watch.noteSlowReads(result.slowReads);
      return result.upTo;
    }
    logger.warn("a snapshot cannot be preloaded: all clients wait for its reads", { error: String(result) });
    return undefined;
  }
}
