/** What `minikey load` says in the end: a line for people, an object for programs. */
import type { Input } from "./open-input.js";

export interface LoadCounts {
  readonly created: number;
  readonly replaced: number;
  readonly failed: number;
  readonly lastLine: number;
  /** Commands of an append-only file that were carried out; absent for other files. */
  readonly commands?: number;
}

export interface LoadResult extends LoadCounts {
  readonly loaded: number;
  readonly seconds: number;
  readonly recordsPerSecond: number;
  /** What the file was taken for; the other two are absent where there are none. */
  readonly format: string;
  readonly encoding?: string;
  readonly compression?: string;
}

const NOTHING: LoadCounts = { created: 0, replaced: 0, failed: 0, lastLine: 0 };

/** Of a file that was not loaded, and why. */
export const refusedResult = (format: string, tookMs: number): LoadResult => ({
  ...countsOf(NOTHING, tookMs),
  format,
});

export function resultOf(input: Input, counts: LoadCounts, tookMs: number): LoadResult {
  const { recognition, encoding, compression } = input;
  return {
    ...countsOf(counts, tookMs),
    format: recognition.format,
    ...(encoding === undefined ? {} : { encoding }),
    ...(compression === undefined ? {} : { compression }),
  };
}

function countsOf({ created, replaced, ...others }: LoadCounts, tookMs: number) {
  const loaded = created + replaced;
  const seconds = tookMs / 1_000;
  return {
    loaded,
    created,
    replaced,
    ...others,
    seconds: Math.round(seconds * 1_000) / 1_000,
    recordsPerSecond: Math.round(loaded / Math.max(seconds, 0.001)),
  };
}

const count = (value: number): string => value.toLocaleString("en");

export function summaryOf(result: LoadResult): string {
  const { commands } = result;
  return (
    `loaded ${count(result.loaded)} record${result.loaded === 1 ? "" : "s"} ` +
    `(${count(result.replaced)} replaced, ${count(result.failed)} failed) ` +
    `in ${result.seconds.toFixed(1)} s, ${count(result.recordsPerSecond)} a second` +
    (commands === undefined ? "" : `; carried out ${count(commands)} command${commands === 1 ? "" : "s"}`)
  );
}

/** What the file was taken for, in words; undefined for text in one of the formats that need no word. */
export function describeInput(
  { recognition, encoding, compression }: Input,
  name: string,
): string | undefined {
  const isPlain = PLAIN_FORMATS.has(recognition.format) && !/,|empty/.test(recognition.what);
  const isUsual = isPlain && encoding === "utf-8" && (compression === undefined || compression === "gzip");
  if (isUsual) return undefined;
  const parts = [
    recognition.what,
    ...(encoding === undefined || encoding === "utf-8" ? [] : [`in ${encoding}`]),
    ...(compression === undefined ? [] : [`compressed with ${compression}`]),
  ];
  return `${name}: ${parts.join(", ")}`;
}

const PLAIN_FORMATS: ReadonlySet<string> = new Set(["records", "jsonl", "lines"]);
