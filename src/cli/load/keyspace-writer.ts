/**
 * Writes records where they belong: into one keyspace, or, of a file that has databases by number, each into the
 * keyspace of its number. One is written to at a time.
 */
import { MinikeyError } from "../../core/errors.js";
import { ExitError } from "../failure.js";
import { Fills } from "./fills.js";
import type { BadLine, LoadRecord } from "./formats/records.js";
import { type LoadCounts, Loader, type LoaderOptions } from "./loader.js";
import { Target, type TargetOptions } from "./target.js";

/** Several batches for each of a dozen partitions. */
const BYTES_ON_THEIR_WAY_MAX = 8 * 1024 * 1024;

export interface WriterOptions extends TargetOptions {
  /** Name or number; undefined for the default, and the others by number. */
  readonly keyspace: string | undefined;
  readonly onRefused: LoaderOptions["onRefused"];
}

export class KeyspaceWriter {
  readonly #options: WriterOptions;
  #target: Target;
  #loader: Loader;
  #database = 0;
  readonly #fills = new Fills();
  readonly #missing = new Set<number>();
  /** Of the loaders before this one. */
  #before = { created: 0, replaced: 0 };

  private constructor(options: WriterOptions, target: Target) {
    this.#options = options;
    this.#target = target;
    this.#loader = this.#loaderTo(target);
  }

  static async open(options: WriterOptions): Promise<KeyspaceWriter> {
    return new KeyspaceWriter(options, await Target.open(options, options.keyspace));
  }

  get counts(): Pick<LoadCounts, "created" | "replaced"> {
    const { created, replaced } = this.#loader.counts;
    return { created: this.#before.created + created, replaced: this.#before.replaced + replaced };
  }

  /** Why the load cannot go on, and the first line whose record may not be stored. */
  get failure(): Loader["failure"] {
    return this.#loader.failure;
  }

  get hasRoom(): boolean {
    return this.#loader.hasRoom && !this.#loader.isOutdated;
  }

  /** The database that records go to. */
  get database(): number {
    return this.#database;
  }

  add(record: LoadRecord): void {
    this.#loader.add(record);
  }

  /** A line could not be read: the collection that it may belong to is not continued. */
  noteGap({ partOf }: BadLine): void {
    this.#loader.noteGap(partOf);
  }

  async room(): Promise<void> {
    if (!this.#loader.isOutdated) {
      await this.#loader.room();
      return;
    }
    await this.idle();
    if (this.failure !== undefined) return;
    try {
      await this.#open(this.#target.keyspace);
    } catch (error) {
      if (!(error instanceof MinikeyError || error instanceof ExitError)) throw error;
      // The nodes that were named may be gone, while others take the records.
      this.#use(this.#target);
    }
  }

  async idle(): Promise<void> {
    await this.#loader.idle();
  }

  async close(): Promise<void> {
    await this.#target.close();
  }

  /**
   * Writes a record of another database, and goes on with that; everything before it is stored then. False when the
   * cluster has no keyspace of this number, and makes none.
   */
  async goTo(database: number, record: LoadRecord): Promise<boolean> {
    if (this.#missing.has(database)) return false;
    await this.idle();
    if (this.failure !== undefined) return true;
    try {
      await this.#open(String(database));
    } catch (error) {
      if (!(error instanceof MinikeyError) || error.retryable) throw error;
      this.#missing.add(database);
      return false;
    }
    this.#database = database;
    this.add(record);
    if (this.#target.routes.isKnown) return true;
    // The first write makes the keyspace, and only then its partitions are known.
    await this.idle();
    if (this.failure === undefined) await this.#open(String(database));
    return true;
  }

  /** Nothing is under way. */
  async #open(keyspace: string | undefined): Promise<void> {
    const target = await Target.open(this.#options, keyspace);
    await this.close();
    this.#use(target);
  }

  #use(target: Target): void {
    this.#before = this.counts;
    this.#target = target;
    this.#loader = this.#loaderTo(target);
  }

  #loaderTo(target: Target): Loader {
    const { routes } = target;
    return new Loader({
      bytesMax: BYTES_ON_THEIR_WAY_MAX,
      timeoutMs: this.#options.timeoutMs,
      isEventual: routes.isEventual,
      partitionOfSlot: routes.partitionOfSlot,
      partitionsNow: () => target.partitionsNow(),
      channels: routes.channels,
      fills: this.#fills,
      onRefused: this.#options.onRefused,
    });
  }
}
