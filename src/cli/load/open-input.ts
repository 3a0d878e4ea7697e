/**
 * From a file to its records, layer by layer, each told by the first bytes of what the last one gives:
 *
 *     bytes → compression → encoding → format → records
 *
 * What is not known is refused by name here, before anything is written.
 */
import { markedEncodingOf } from "../../server/text-file.js";
import { usageError } from "../failure.js";
import { AofReader } from "./formats/aof-reader.js";
import { type Recognition, RefusedFile, type Wishes } from "./formats/recognition.js";
import { HEAD_BYTES, recognizeText } from "./formats/recognize.js";
import { ChunkStream, type Head } from "./input/chunk-stream.js";
import { decompressed } from "./input/compression.js";
import { type Encoding, encodingNamed, encodingOf, isBinary, toUtf8 } from "./input/encoding.js";
import { type Compression, fileKindOf, KIND_BYTES } from "./input/file-kinds.js";
import type { Source } from "./input/source.js";

export interface InputWishes extends Wishes {
  /** As `--encoding` names it. */
  readonly encoding: string | undefined;
}

export interface Input {
  readonly recognition: Recognition;
  readonly compression: Compression | undefined;
  /** Undefined for what is no text. */
  readonly encoding: Encoding | undefined;
  /** Once. */
  readonly chunks: AsyncIterable<Buffer>;
}

const CR = 0x0d;
const LF = 0x0a;
/** A compressed archive of something compressed is none that people make. */
const LAYERS_MAX = 2;

/** Fails with `RefusedFile` for what is not loaded. */
export async function openInput(source: Source, wishes: InputWishes): Promise<Input> {
  const { name } = source;
  let stream = new ChunkStream(source.chunks());
  let compression: Compression | undefined;
  for (let layer = 0; ; layer += 1) {
    const found = fileKindOf((await stream.peek(KIND_BYTES)).bytes);
    if (found === undefined) break;
    if (found.kind === "refused") throw new RefusedFile(name, found.id, found.what, found.cure);
    if (found.kind === "redis") return redisInput(name, found.format, stream, compression, wishes);
    if (layer === LAYERS_MAX)
      throw new RefusedFile(name, found.compression, "compressed several times", "unpack it");
    compression ??= found.compression;
    stream = new ChunkStream(decompressed(stream, found.compression, name));
  }
  const head = await stream.peek(HEAD_BYTES);
  const encoding = chooseEncoding(head, wishes);
  if (encoding === "utf-8" && wishes.format === undefined && isBinary(head.bytes)) {
    throw new RefusedFile(
      name,
      "binary",
      "no text, nor a binary file of a known kind",
      "export its data as JSON or CSV",
    );
  }
  const text = new ChunkStream(encoding === "utf-8" ? withoutMark(stream) : toUtf8(stream, encoding, name));
  const textHead = await text.peek(HEAD_BYTES);
  if (!hasOldLineEnds(textHead)) {
    return { recognition: recognizeText(name, textHead, wishes), compression, encoding, chunks: text };
  }
  const lines = new ChunkStream(withLineFeeds(text));
  const recognition = recognizeText(name, await lines.peek(HEAD_BYTES), wishes);
  return { recognition, compression, encoding, chunks: lines };
}

/** Either may go on as the other: an append-only file mostly begins with a snapshot. */
function redisInput(
  name: string,
  format: "rdb" | "aof",
  chunks: AsyncIterable<Buffer>,
  compression: Compression | undefined,
  { key, numbers }: InputWishes,
): Input {
  const what = format === "rdb" ? "a snapshot of Redis" : "an append-only file of Redis";
  if (key !== undefined || numbers.length > 0) {
    throw usageError(`--key and --numbers are for CSV and JSON, and ${name} is ${what}`);
  }
  const recognition = { format, what, openReader: () => new AofReader() };
  return { recognition, compression, encoding: undefined, chunks };
}

/** Key:value lines that the user names as such are stored as they are, whatever their bytes mean. */
function chooseEncoding(head: Head, { encoding, format }: InputWishes): Encoding {
  if (encoding !== undefined) return encodingNamed(encoding);
  return format === "lines" ? (markedEncodingOf(head.bytes) ?? "utf-8") : encodingOf(head);
}

async function* withoutMark(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  let isFirst = true;
  for await (const chunk of chunks) {
    // The stream was looked at: its first chunk is longer than a mark, unless it is whole.
    const hasMark = isFirst && chunk.toString("latin1", 0, 3) === "\xef\xbb\xbf";
    isFirst = false;
    yield hasMark ? chunk.subarray(3) : chunk;
  }
}

/** Lines that end in a carriage return alone, as some spreadsheets still write them. */
const hasOldLineEnds = ({ bytes }: Head): boolean => bytes.includes(CR) && !bytes.includes(LF);

async function* withLineFeeds(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  for await (const chunk of chunks) {
    const copy = Buffer.from(chunk);
    for (let at = copy.indexOf(CR); at >= 0; at = copy.indexOf(CR, at + 1)) copy[at] = LF;
    yield copy;
  }
}
