/**
 * What a text is, told by its first lines: the formats that are read, and common ones that are not, by name. What could
 * be several is taken for what is more likely, and `--format` settles it.
 */
import { asBytes, type Bytes } from "../../../core/bytes.js";
import { RecordTextParser } from "../../../document/record-parser.js";
import { usageError } from "../../failure.js";
import type { Head } from "../input/chunk-stream.js";
import { ENV_LINE, EnvReader } from "./env-reader.js";
import { beginsRecord, detectFormat } from "./line-formats.js";
import { LineReader, TextPairReader } from "./line-reader.js";
import { refuseOtherText } from "./other-texts.js";
import { type FormatName, type Recognition, RefusedFile, type Wishes } from "./recognition.js";
import { findTable, recognizeTable } from "./recognize-csv.js";
import { recognizeJson } from "./recognize-json.js";

/** As much of a file as tells its format. */
export const HEAD_BYTES = 64 * 1024;
const LINES_SEEN_MAX = 100;

/** Lines that people and programs put before records. */
const COMMENT = /^\s*(?:#|\/\/|--(?!-)|;|```)/;
const JSON_START = /^\s*(?:\{\s*(?:"|\}\s*$|$)|\[\s*(?:[[{\]"\d-]|true|false|null|$))/;

/** A line with anything in it, and where it is in the head. */
interface HeadLine {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** @param name of the file, for messages */
export function recognizeText(name: string, head: Head, wishes: Wishes): Recognition {
  const lines = linesOf(head);
  if (lines.length === 0 && head.isWhole) return EMPTY;
  const found =
    wishes.format === undefined
      ? tell(name, head, lines, wishes)
      : asNamed(name, head, lines, wishes.format, wishes);
  const isTable = found.format === "csv" || found.format === "tsv";
  if (wishes.numbers.length > 0 && !isTable)
    throw usageError(`--numbers is for CSV, and ${name} is ${found.what}`);
  if (wishes.key !== undefined && !isTable && !found.format.startsWith("json")) {
    throw usageError(`--key is for CSV and JSON, and ${name} is ${found.what}`);
  }
  return found;
}

function tell(name: string, head: Head, lines: readonly HeadLine[], wishes: Wishes): Recognition {
  const first = lines.findIndex(({ text }) => !COMMENT.test(text));
  if (first < 0) return PAIRS;
  const { text, start, end } = lines[first];
  if (JSON_START.test(text)) {
    const found = recognizeJson(name, head, start, wishes);
    if (first === 0 || found.format === "jsonl") return found;
    throw new RefusedFile(name, "json", `${found.what} behind comments`, "remove what stands before it");
  }
  const bytes = asBytes(head.bytes);
  const isCut = end === bytes.length && !head.isWhole;
  const format =
    isCut && isBegunRecord(bytes, start, end)
      ? "records"
      : detectFormat({ bytes, start, end, number: 1, isTooLong: false });
  // `key:{…}` is a pair, too: the other lines tell.
  if (format === "records" && (beginsRecord(text) || areRecords(head, lines.slice(first + 1))))
    return RECORDS;
  const texts = lines.slice(first).map((line) => line.text);
  const entries = texts.filter((line) => !COMMENT.test(line));
  if (entries.filter((line) => ENV_LINE.test(line)).length * 2 > entries.length && ENV_LINE.test(text))
    return ENV;
  // Of pairs, the first has its colon before anything that could be a quoted cell.
  const isPair = /^[^"]+:/.test(text);
  const table = isPair && wishes.key === undefined ? undefined : findTable(head);
  if (table !== undefined) return recognizeTable(name, table, wishes);
  refuseOtherText(name, texts);
  return PAIRS;
}

function asNamed(
  name: string,
  head: Head,
  lines: readonly HeadLine[],
  format: FormatName,
  wishes: Wishes,
): Recognition {
  switch (format) {
    case "records":
      return RECORDS;
    case "lines":
      return { format, what: "key:value lines", openReader: () => new LineReader(format) };
    case "env":
      return ENV;
    case "jsonl":
    case "json":
      return lines.length > 0 && JSON_START.test(lines[0].text)
        ? recognizeJson(name, head, lines[0].start, wishes)
        : { format: "jsonl", what: "JSON lines", openReader: () => new LineReader("jsonl") };
    case "csv":
    case "tsv": {
      const table = findTable(head, format === "csv" ? undefined : ["\t"]);
      if (table !== undefined) return recognizeTable(name, table, wishes);
      throw new RefusedFile(
        name,
        format,
        `no ${format.toUpperCase()}`,
        "its rows have no common number of columns",
      );
    }
    // Those are told by their first bytes.
    case "rdb":
    case "aof":
      throw new RefusedFile(name, "text", `no ${format.toUpperCase()} file of Redis`, "it is a text");
  }
}

const RECORDS: Recognition = {
  format: "records",
  what: "the record format",
  openReader: () => new LineReader("records"),
};
const EMPTY: Recognition = { format: "lines", what: "empty", openReader: () => new TextPairReader() };
const PAIRS: Recognition = {
  format: "lines",
  what: "key:value lines",
  openReader: () => new TextPairReader(),
};
const ENV: Recognition = { format: "env", what: "NAME=value lines", openReader: () => new EnvReader() };

/** The lines of the head with anything in them; one that the head cuts off only when there is no other. */
function linesOf({ bytes, isWhole }: Head): HeadLine[] {
  const lines: HeadLine[] = [];
  for (let start = 0; start < bytes.length && lines.length < LINES_SEEN_MAX; ) {
    const lineFeed = bytes.indexOf(0x0a, start);
    if (lineFeed < 0 && !isWhole && lines.length > 0) break;
    const end = lineFeed < 0 ? bytes.length : lineFeed;
    const text = bytes.toString("utf8", start, end).trimEnd();
    const indent = text.search(/\S/);
    if (indent >= 0) lines.push({ text, start: start + Buffer.byteLength(text.slice(0, indent)), end });
    start = end + 1;
  }
  return lines;
}

/** Whether a line that is cut off is a record as far as it goes, and has come to its set. */
function isBegunRecord(bytes: Bytes, start: number, end: number): boolean {
  const parser = new RecordTextParser();
  return (
    !parser.parse(bytes, start, end) && parser.errorAt >= end && /[[{]/.test(bytes.utf8Slice(start, end))
  );
}

/** Whether at least half of the lines are whole records; so when there are none. */
function areRecords({ bytes }: Head, lines: readonly HeadLine[]): boolean {
  const parser = new RecordTextParser();
  const records = lines.filter(({ start, end }) => parser.parse(asBytes(bytes), start, end));
  return records.length * 2 >= lines.length;
}
