/**
 * One copy of another database into a keyspace. Everything is read, and compared with what the keyspace has, unless that is
 * empty; only what differs is written. So the same command, given again, brings the target up to date, whatever happened
 * to either in between, and an import that was interrupted goes on.
 */

import { RECORD_JSON, RECORD_STRING } from "../../codec/record-batch.js";
import { cutLeaf } from "../../collections/items.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { isCollection } from "../../core/value-types.js";
import { PART_BYTES } from "../export/collection-parts.js";
import { type Beginning, type Entry, KeyspaceReader } from "../export/keyspace-reader.js";
import { mapInOrder, readAhead } from "../export/streams.js";
import { ExitError } from "../failure.js";
import { keyProblem, type LoadRecord, recordOf } from "../load/formats/records.js";
import { KeyspaceWriter } from "../load/keyspace-writer.js";
import type { TargetOptions } from "../load/target.js";
import { FailedKeys } from "./failed-keys.js";
import type { Source, SourcePage } from "./source.js";

export interface ImportOptions extends TargetOptions {
  /** Name or number; undefined for the source's database. */
  readonly keyspace: string | undefined;
  readonly prefix: Bytes;
  /** Keys that the source does not have are removed. */
  readonly isMirror: boolean;
  /** For people. */
  readonly note: (line: string) => void;
}

export interface ImportCounts {
  readonly created: number;
  readonly replaced: number;
  readonly unchanged: number;
  readonly deleted: number;
  readonly failed: number;
}

const PAGES_AT_ONCE = 4;
const WALKS_MAX = 5;

interface Compared {
  readonly page: SourcePage;
  readonly changed: readonly Entry[];
}

export class ImportRun {
  readonly #source: Source;
  readonly #options: ImportOptions;
  readonly #writer: KeyspaceWriter;
  readonly #reader: KeyspaceReader;
  readonly #failedKeys: FailedKeys;
  /** There is something to compare with. */
  #isCompared: boolean;
  #seen = 0;
  #unchanged = 0;
  #deleted = 0;
  #isInterrupted = false;

  private constructor(
    source: Source,
    options: ImportOptions,
    writer: KeyspaceWriter,
    reader: KeyspaceReader,
    failedKeys: FailedKeys,
    isCompared: boolean,
  ) {
    this.#source = source;
    this.#options = options;
    this.#writer = writer;
    this.#reader = reader;
    this.#failedKeys = failedKeys;
    this.#isCompared = isCompared;
  }

  /** Fails when there is no such cluster or keyspace. */
  static async open(source: Source, options: ImportOptions): Promise<ImportRun> {
    const failedKeys = new FailedKeys(options.note);
    const onRefused = (_: number, reason: string, key: Bytes): void => failedKeys.report({ key, reason });
    const writer = await KeyspaceWriter.open({ ...options, onRefused });
    try {
      const reader = await KeyspaceReader.open(options, options.keyspace ?? String(source.database));
      return new ImportRun(source, options, writer, reader, failedKeys, (await reader.count()) > 0);
    } catch (error) {
      await writer.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#writer.close(), this.#reader.close()]);
  }

  /** Keys of the source that have been dealt with. */
  get seen(): number {
    return this.#seen;
  }

  get counts(): ImportCounts {
    const { created, replaced } = this.#writer.counts;
    return {
      created,
      replaced,
      unchanged: this.#unchanged,
      deleted: this.#deleted,
      failed: this.#failedKeys.count,
    };
  }

  /** Reads no more, waits for what is on its way. */
  interrupt(): void {
    this.#isInterrupted = true;
  }

  /** Resolves with why not everything was copied, if so. */
  async run(): Promise<string | undefined> {
    try {
      return await this.#copy();
    } catch (error) {
      if (error instanceof ExitError || error instanceof MinikeyError) return `stopped: ${error.message}`;
      throw error;
    } finally {
      this.#failedKeys.summarize();
    }
  }

  async #copy(): Promise<string | undefined> {
    for (let walks = 1; ; walks += 1) {
      try {
        await this.#walk();
      } finally {
        await this.#writer.idle();
      }
      const { failure } = this.#writer;
      if (failure !== undefined) return `stopped: ${failure.error.message}`;
      if (this.#isInterrupted) return "interrupted";
      if (await this.#source.wasWhole()) break;
      if (walks === WALKS_MAX)
        return `${this.#source.name} was started anew or compacted, or its slots moved, ${WALKS_MAX} times`;
      this.#options.note(
        `minikey: ${this.#source.name} changed under the copy: looking at everything once more`,
      );
      this.#isCompared = true;
      this.#seen = 0;
      this.#unchanged = 0;
      this.#failedKeys.clear();
    }
    if (this.#options.isMirror) await this.#removeOthers();
    return this.#isInterrupted ? "interrupted" : undefined;
  }

  async #walk(): Promise<void> {
    const pages = readAhead(storablePages(this.#source.pages()));
    for await (const { page, changed } of mapInOrder(pages, PAGES_AT_ONCE, (one) => this.#compare(one))) {
      for (const one of page.leftOut) this.#failedKeys.report(one);
      for (const entry of changed) await this.#write(entry);
      this.#seen += page.entries.length + page.leftOut.length;
      this.#unchanged += page.entries.length - changed.length;
      if (this.#isInterrupted || this.#writer.failure !== undefined) return;
    }
  }

  async #compare(page: SourcePage): Promise<Compared> {
    if (!this.#isCompared) return { page, changed: page.entries };
    const changed: Entry[] = [];
    let at = 0;
    for await (const found of this.#reader.beginnings([page.entries.map(({ key }) => key)])) {
      for (const present of found) {
        const entry = page.entries[at++];
        if (!(await this.#isSame(entry, present))) changed.push(entry);
      }
    }
    return { page, changed };
  }

  async #isSame(entry: Entry, present: Beginning | undefined): Promise<boolean> {
    if (present === undefined || present.type !== entry.type) return false;
    const isLasting = entry.expiresAtMs === 0;
    return (
      isLasting === (present.expiresAtMs === 0) &&
      Math.abs(entry.expiresAtMs - present.expiresAtMs) <= this.#source.expiryToleranceMs &&
      (await this.#reader.hasValue(present, entry.value))
    );
  }

  async #write(entry: Entry): Promise<void> {
    for (const record of recordsOf(entry)) await this.#writeRecord(record);
  }

  async #writeRecord(record: LoadRecord): Promise<void> {
    const writer = this.#writer;
    const { database } = this.#source;
    const isElsewhere = this.#options.keyspace === undefined && database !== writer.database;
    if (!isElsewhere) writer.add(record);
    else if (!(await writer.goTo(database, record))) {
      throw new ExitError(`there is no keyspace with the number ${database}: --keyspace names another`);
    }
    if (!writer.hasRoom) await writer.room();
  }

  async #removeOthers(): Promise<void> {
    if (this.#seen === 0) {
      throw new ExitError(
        `${this.#source.name} has no keys there, so none were removed here; FLUSHDB empties a keyspace`,
      );
    }
    if (!this.#source.isRestartSeen) {
      throw new ExitError(
        `nothing was removed: without the right to INFO at ${this.#source.name}, a restart that lost keys is not noticed`,
      );
    }
    for await (const keys of readAhead(this.#reader.pages(this.#options.prefix))) {
      if (this.#isInterrupted) return;
      const isThere = await this.#source.has(keys);
      const gone = keys.filter((_, i) => !isThere[i]);
      // Asked after the answer: what a server that came back without its keys says must not empty the copy.
      if (gone.length > 0 && !(await this.#source.wasWhole())) {
        throw new ExitError(`${this.#source.name} was started anew, or its slots moved: no more was removed`);
      }
      this.#deleted += await this.#reader.remove(gone);
    }
  }
}

/** Of a large collection several. */
function* recordsOf({ key, type, value, expiresAtMs }: Entry): IterableIterator<LoadRecord> {
  if (!isCollection(type)) {
    yield recordOf(0, key, type === "json" ? RECORD_JSON : RECORD_STRING, value, expiresAtMs);
    return;
  }
  for (const { after, leaf } of cutLeaf(type, value, PART_BYTES)) {
    yield recordOf(0, key, RECORD_STRING, leaf, expiresAtMs, { type, after });
  }
}

/** The same pages, without keys that there cannot be here. */
async function* storablePages(pages: AsyncIterable<SourcePage>): AsyncGenerator<SourcePage, void, undefined> {
  for await (const { entries, leftOut } of pages) {
    const bad = entries.flatMap(({ key }) => {
      const reason = keyProblem(key.length);
      return reason === undefined ? [] : [{ key, reason }];
    });
    if (bad.length === 0) yield { entries, leftOut };
    else {
      const storable = entries.filter(({ key }) => keyProblem(key.length) === undefined);
      yield { entries: storable, leftOut: [...leftOut, ...bad] };
    }
  }
}
