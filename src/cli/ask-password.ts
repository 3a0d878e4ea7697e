/** A question whose answer is not shown: at the terminal, also when standard input is a file or a pipe. */
import { openSync } from "node:fs";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { ReadStream } from "node:tty";
import { ExitError, INTERRUPTED_STATUS } from "./failure.js";

/** Undefined where there is nobody to ask. */
export async function askPassword(question: string): Promise<string | undefined> {
  const isOwn = !process.stdin.isTTY;
  const input = isOwn ? openTerminal() : process.stdin;
  if (input === undefined) return undefined;
  try {
    return await readHidden(input, question);
  } finally {
    process.stderr.write("\n");
    if (isOwn) input.destroy();
  }
}

function openTerminal(): ReadStream | undefined {
  if (process.platform === "win32" || !process.stderr.isTTY) return undefined;
  try {
    return new ReadStream(openSync("/dev/tty", "r"));
  } catch {
    return undefined;
  }
}

/** A line, edited as any other, of which nothing is printed. */
function readHidden(input: NodeJS.ReadableStream, question: string): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const line = createInterface({ input, output, terminal: true, historySize: 0 });
  // Now that the terminal shows nothing by itself.
  process.stderr.write(question);
  return new Promise((resolve, reject) => {
    line.on("close", () => reject(new ExitError("", INTERRUPTED_STATUS)));
    line.question("", (answer) => {
      resolve(answer);
      line.close();
    });
  });
}
