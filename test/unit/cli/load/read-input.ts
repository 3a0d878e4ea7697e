/** Reads a file as `minikey load` does, without a cluster: what it is taken for, its records, and its bad lines. */
import { Readable } from "node:stream";
import { openSource } from "../../../../src/cli/load/input/source.js";
import { readerByChunk } from "../../../../src/cli/load/load-run.js";
import type { InputWishes } from "../../../../src/cli/load/open-input.js";
import { openInput } from "../../../../src/cli/load/open-input.js";
import { describeInput } from "../../../../src/cli/load/summary.js";
import { RECORD_JSON } from "../../../../src/codec/record-batch.js";
import { itemsToJson } from "../../../../src/commands/collections/items-json.js";

export interface ReadInput {
  readonly format: string;
  readonly encoding: string | undefined;
  readonly compression: string | undefined;
  /** For people; undefined for what needs no word. */
  readonly description: string | undefined;
  /** `json a = {"x":1}`; behind it, where there are such, its database and when it expires; `command SET a 1` */
  readonly records: readonly string[];
  /** `3:7: reason`, without the column when the whole line is meant; `3: left out: list`. */
  readonly bad: readonly string[];
}

const NO_WISHES: InputWishes = { format: undefined, encoding: undefined, key: undefined, numbers: [] };

/** @param chunkBytes how much of the content comes at once; all of it unless said otherwise */
export async function readInput(
  content: Buffer | string,
  wishes: Partial<InputWishes> = {},
  chunkBytes = Number.POSITIVE_INFINITY,
): Promise<ReadInput> {
  const source = await openSource("-", Readable.from(chunksOf(Buffer.from(content as string), chunkBytes)));
  const input = await openInput(source, { ...NO_WISHES, ...wishes });
  const reader = input.recognition.openReader();
  const records: string[] = [];
  const bad: string[] = [];
  for await (const _ of readerByChunk(reader, input.chunks)) {
    while (reader.next()) {
      const found = reader.read();
      if (found === "bad") {
        const { line, column, reason, leftOut } = reader.bad;
        if (leftOut !== undefined) {
          bad.push(`${line}: left out: ${leftOut}`);
          continue;
        }
        bad.push(`${line}:${column === 0 ? "" : `${column}:`} ${reason}`);
      } else if (found === "record") {
        const { type, key, keyStart, keyEnd, value, valueStart, valueEnd, collection } = reader.record;
        const typeName = collection?.type ?? (type === RECORD_JSON ? "json" : "string");
        const keyText = key.utf8Slice(keyStart, keyEnd);
        const { database = 0, record } = reader;
        const place = database === 0 ? "" : `, database ${database}`;
        const expiry = record.expiresAtMs ? `, until ${record.expiresAtMs}` : "";
        const leaf = { bytes: value, start: valueStart, end: valueEnd };
        const shown = collection
          ? [...itemsToJson(collection.type, leaf, false, Number.POSITIVE_INFINITY)].join("")
          : value.utf8Slice(valueStart, valueEnd);
        const more = collection && collection.after > 0 ? `, behind ${collection.after}` : "";
        records.push(`${typeName} ${keyText} = ${shown}${more}${place}${expiry}`);
      } else if (found === "command") {
        records.push(`command ${(reader.command ?? []).map((word) => word.utf8Slice()).join(" ")}`);
      }
    }
  }
  return {
    format: input.recognition.format,
    encoding: input.encoding,
    compression: input.compression,
    description: describeInput(input, "FILE"),
    records,
    bad,
  };
}

function* chunksOf(content: Buffer, chunkBytes: number): Generator<Buffer, void, undefined> {
  for (let at = 0; at < content.length; at += chunkBytes) yield content.subarray(at, at + chunkBytes);
}
