/** `minikey export FILE`: a keyspace as JSON lines, in the order of its keys. */
import { utf8ToBytes } from "../../core/bytes.js";
import { type EndpointFlags, readEndpoints } from "../endpoints.js";
import { Progress } from "../load/progress.js";
import { onStopSignals } from "../stop-signals.js";
import { type Beginning, KeyspaceReader } from "./keyspace-reader.js";
import { OutputFile } from "./output-file.js";
import { recordLine } from "./record-line.js";

export interface ExportFlags extends EndpointFlags {
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly json?: boolean;
  /** How long one answer may take: longer than an election, or a node's restart. */
  readonly timeout: number;
}

/** Short lines are written together. Long ones are not: a text has an end, and takes memory. */
const TEXT_CHARACTERS = 64 * 1024;

/** As a shell has it after Ctrl-C. What was written beside the file goes with the process. */
const endNow = (): never => process.exit(130);

export async function runExport(path: string, flags: ExportFlags): Promise<void> {
  const endpoints = await readEndpoints(flags);
  const { keyspace = endpoints.keyspace, timeout: timeoutMs, prefix = "" } = flags;
  const reader = await KeyspaceReader.open({ endpoints, timeoutMs }, keyspace);
  try {
    const output = await OutputFile.open(path);
    const noMoreSignals = onStopSignals({
      signals: ["SIGINT", "SIGTERM", "SIGHUP"],
      stop: endNow,
      stopAtOnce: endNow,
    });
    try {
      const startMs = performance.now();
      const count = await writeAll(reader, output, prefix);
      await output.finish();
      report(path, count, performance.now() - startMs, flags);
    } catch (error) {
      output.discard();
      throw error;
    } finally {
      noMoreSignals();
    }
  } finally {
    await reader.close();
  }
}

async function writeAll(reader: KeyspaceReader, output: OutputFile, prefix: string): Promise<number> {
  let count = 0;
  let text = "";
  const total = process.stderr.isTTY && prefix === "" ? await reader.count() : undefined;
  const progress = await Progress.start(
    {
      totalBytes: total,
      get readBytes() {
        return count;
      },
    },
    () => count,
    process.stderr,
  );
  try {
    for await (const entries of reader.all(utf8ToBytes(prefix))) {
      // Those that are gone since they were listed are left out.
      const found = entries.filter((entry): entry is Beginning => entry !== undefined);
      for (const beginning of found) {
        const parts = beginning.isCut ? await reader.whole(beginning) : [beginning];
        if (parts.length > 0) count += 1;
        for (const entry of parts) {
          text += recordLine(entry);
          if (text.length < TEXT_CHARACTERS) continue;
          await output.write(text);
          text = "";
        }
      }
    }
    await output.write(text);
  } finally {
    progress?.stop();
  }
  return count;
}

function report(path: string, exported: number, tookMs: number, { json }: ExportFlags): void {
  const seconds = Math.round(tookMs) / 1_000;
  const recordsPerSecond = Math.round(exported / Math.max(seconds, 0.001));
  const isPiped = path === "-";
  const summary =
    json === true
      ? JSON.stringify({ exported, seconds, recordsPerSecond })
      : `exported ${exported.toLocaleString("en")} record${exported === 1 ? "" : "s"} in ${seconds.toFixed(1)} s, ` +
        `${recordsPerSecond.toLocaleString("en")} a second`;
  (isPiped ? process.stderr : process.stdout).write(`${summary}\n`);
}
