/** What the shell prints: a text, bytes, or chunks of something too long to be in memory as one. */
import type { Writable } from "node:stream";

export type Output = string | Buffer | LongOutput;

export class LongOutput {
  readonly chunks: () => Iterable<string | Buffer>;

  constructor(chunks: () => Iterable<string | Buffer>) {
    this.chunks = chunks;
  }

  /** The same with `head` before it. */
  behind(head: string): LongOutput {
    const { chunks } = this;
    return new LongOutput(function* () {
      yield head;
      yield* chunks();
    });
  }

  /** All in one. */
  toString(): string {
    return Buffer.concat([...this.chunks()].map((chunk) => Buffer.from(chunk as string))).toString();
  }
}

/** `output` with `tail` behind it. Bytes stay as they are, and chunks stay chunks. */
export function followedBy(output: Output, tail: string): Output {
  if (typeof output === "string") return output + tail;
  if (!(output instanceof LongOutput)) return Buffer.concat([output, Buffer.from(tail)]);
  return new LongOutput(function* () {
    yield* output.chunks();
    yield tail;
  });
}

/** So that a million short chunks are no million writes. */
const CHUNK_BYTES = 64 * 1024;

/** Writes `output` and a line end. Resolves when there is room for more: a slow reader is waited for. */
export async function writeOutput(stream: Writable, output: Output): Promise<void> {
  if (typeof output === "string") stream.write(`${output}\n`);
  else if (!(output instanceof LongOutput)) stream.write(Buffer.concat([output, Buffer.from("\n")]));
  else await writeChunks(stream, output.chunks());
  await roomIn(stream);
}

async function writeChunks(stream: Writable, chunks: Iterable<string | Buffer>): Promise<void> {
  let waiting: Buffer[] = [];
  let waitingBytes = 0;
  for (const chunk of chunks) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    waiting.push(bytes);
    waitingBytes += bytes.length;
    if (waitingBytes < CHUNK_BYTES) continue;
    stream.write(Buffer.concat(waiting));
    waiting = [];
    waitingBytes = 0;
    await roomIn(stream);
  }
  stream.write(Buffer.concat([...waiting, Buffer.from("\n")]));
}

async function roomIn(stream: Writable): Promise<void> {
  if (!stream.writableNeedDrain) return;
  await new Promise((resolve) => {
    stream.once("drain", resolve);
  });
}
