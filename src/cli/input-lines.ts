/**
 * The lines of a pipe or file. Not by node:readline: from Node.js 24 on it also ends a line at U+2028 and U+2029, and
 * what follows one in a value would be carried out as a command.
 */
import type { Readable } from "node:stream";

const LINE_END = /\r\n|\r|\n/;

/** Without their ends, which are LF, CR LF and CR. The last line needs none. */
export async function* readLines(input: Readable): AsyncGenerator<string, void, undefined> {
  let begun = "";
  let isBehindReturn = false;
  for await (const chunk of input.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = (isBehindReturn && chunk.startsWith("\n") ? chunk.slice(1) : chunk).split(LINE_END);
    isBehindReturn = chunk.endsWith("\r");
    lines[0] = begun + lines[0];
    begun = lines.pop() ?? "";
    yield* lines;
  }
  if (begun !== "") yield begun;
}
