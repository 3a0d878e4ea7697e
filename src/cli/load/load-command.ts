/** `minikey load FILE`: reads records, writes them to the cluster, and says what became of them. */
import { createWriteStream, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable, type Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type EndpointFlags, type Endpoints, readEndpoints } from "../endpoints.js";
import { ExitError } from "../failure.js";
import { onStopSignals } from "../stop-signals.js";
import { BadLines } from "./bad-lines.js";
import { type FormatName, RefusedFile } from "./formats/recognition.js";
import { openSource, type Source } from "./input/source.js";
import { LoadRun, readerByChunk } from "./load-run.js";
import { type Input, type InputWishes, openInput } from "./open-input.js";
import { PartCheck } from "./part-check.js";
import { describeInput, type LoadResult, refusedResult, resultOf, summaryOf } from "./summary.js";

export interface LoadOptions {
  /** `auto` unless said otherwise. */
  readonly format?: FormatName | "auto";
  readonly encoding?: string;
  /** The column or field that is the key. */
  readonly key?: string;
  readonly numbers?: readonly string[];
  readonly keyspace?: string;
  readonly strict?: boolean;
  readonly json?: boolean;
  readonly fromLine: number;
  /** How long one record may take: longer than an election, or a node's restart. */
  readonly timeout: number;
  /** Where the summary goes; stdout unless said otherwise. */
  readonly summaryTo?: Writable;
}

export type LoadFlags = LoadOptions & EndpointFlags;

const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

const endNow = (): never => process.exit(1);

const note = (line: string): void => void process.stderr.write(`${line}\n`);

/** What the first signal does. Until there is a run to interrupt, nothing has been written: the command ends. */
interface Stopping {
  stop: () => void;
}

export async function runLoad(path: string, flags: LoadFlags): Promise<void> {
  await loadInto(await readEndpoints(flags), path, flags);
}

export async function loadInto(endpoints: Endpoints, path: string, flags: LoadOptions): Promise<void> {
  const source = await openSource(path, process.stdin);
  const stopping: Stopping = { stop: endNow };
  // Before there is anything that a killed command would leave behind, and until that is removed.
  const noMoreSignals = onStopSignals({
    signals: STOP_SIGNALS,
    stop: () => stopping.stop(),
    stopAtOnce: endNow,
  });
  const startMs = performance.now();
  try {
    if (flags.strict !== true) await load(endpoints, source, flags, stopping);
    else {
      await withReadableTwice(source, async (twice) => {
        await checkAll(twice, flags);
        await load(endpoints, twice, flags, stopping);
      });
    }
  } catch (error) {
    if (error instanceof RefusedFile) {
      source.stop();
      if (flags.json === true) print(refusedResult(error.format, performance.now() - startMs), flags);
    }
    throw error;
  } finally {
    noMoreSignals();
  }
}

const wishesOf = ({ format, encoding, key, numbers = [] }: LoadOptions): InputWishes => ({
  format: format === "auto" ? undefined : format,
  encoding,
  key,
  numbers,
});

/** Standard input is kept in a temporary file meanwhile: it can be read only once. */
async function withReadableTwice(source: Source, use: (source: Source) => Promise<void>): Promise<void> {
  if (source.totalBytes !== undefined) {
    await use(source);
    return;
  }
  // At once, so that no signal is handled between the directory and what removes it.
  const directory = mkdtempSync(join(tmpdir(), "minikey-load-"));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  process.once("exit", remove);
  try {
    const copy = join(directory, "input");
    await pipeline(Readable.from(source.chunks()), createWriteStream(copy, { mode: 0o600 }));
    await use(await openSource(copy, process.stdin, source.name));
  } finally {
    process.off("exit", remove);
    remove();
  }
}

/** Fails when any line is no record, or a part of a collection out of its place; nothing has been written then. */
async function checkAll(source: Source, flags: LoadOptions): Promise<void> {
  const startMs = performance.now();
  const input = await openInput(source, wishesOf(flags));
  const badLines = new BadLines(source.name, note);
  const reader = input.recognition.openReader();
  const parts = new PartCheck();
  let lastLine = 0;
  for await (const _ of readerByChunk(reader, input.chunks)) {
    while (reader.next()) {
      const found = reader.read();
      if (found === "bad") badLines.report(reader.bad);
      // The load sees no part before its first line.
      const gap =
        found === "record" && reader.line >= flags.fromLine ? parts.check(reader.record) : undefined;
      if (gap !== undefined) badLines.report(gap);
      lastLine = reader.line;
    }
  }
  badLines.summarize();
  if (badLines.count === 0) return;
  const counts = { created: 0, replaced: 0, failed: badLines.count, lastLine };
  if (flags.json === true) print(resultOf(input, counts, performance.now() - startMs), flags);
  throw new ExitError("nothing was written");
}

async function load(
  endpoints: Endpoints,
  source: Source,
  flags: LoadOptions,
  stopping: Stopping,
): Promise<void> {
  const input = await openInput(source, wishesOf(flags));
  sayWhatItIs(input, source.name);
  const { keyspace = endpoints.keyspace, fromLine, timeout: timeoutMs } = flags;
  const run = await LoadRun.open(source, input, { endpoints, keyspace, fromLine, timeoutMs, note });
  stopping.stop = () => run.interrupt();
  try {
    const { result, stopped } = await run.run();
    print(result, flags);
    if (result.failed > 0) process.exitCode = 1;
    if (stopped !== undefined) throw new ExitError(stopped);
  } finally {
    await run.close();
  }
}

function sayWhatItIs(input: Input, name: string): void {
  const description = describeInput(input, name);
  if (description !== undefined) note(`minikey: ${description}`);
}

function print(result: LoadResult, { json, summaryTo = process.stdout }: LoadOptions): void {
  summaryTo.write(`${json === true ? JSON.stringify(result) : summaryOf(result)}\n`);
}
