/**
 * The shell without a person: one command by `-c`, or lines from a pipe.
 *
 * Results go to stdout in the order of the lines. An error of a piped command is a result too, so that line
 * n of the output belongs to line n of the input; the exit status is 1 when there was any, or when something
 * that was asked for is not there.
 */
import type { Readable, Writable } from "node:stream";
import { readLines } from "../input-lines.js";
import { writeOutput } from "./output.js";
import { SelectGuard } from "./refused-select.js";
import { type Form, print, type ShellResult } from "./result.js";
import type { Shell } from "./shell.js";

export interface BatchOutput {
  readonly stdout: Writable;
  readonly stderr: Writable;
  readonly json: boolean;
}

/** Carries `command` out; returns the exit status. Its error goes to stderr, or to stdout as JSON. */
export async function runOnce(shell: Shell, command: string, output: BatchOutput): Promise<number> {
  const result = await shell.execute(command);
  return (await write(result, { to: "once", json: output.json }, output)) ? 1 : 0;
}

/** Carries out every line of `input`; returns 1 when any failed. Waits for a reader that is slow. */
export async function runLines(shell: Shell, input: Readable, output: BatchOutput): Promise<number> {
  const form: Form = { to: "pipe", json: output.json };
  const guard = new SelectGuard(shell);
  let exitStatus = 0;
  for await (const line of readLines(input)) {
    const result = await guard.execute(line);
    if (result.kind === "exit") break;
    if (await write(result, form, output)) exitStatus = 1;
  }
  return exitStatus;
}

/** Whether the result is a failure. */
async function write(result: ShellResult, form: Form, { stdout, stderr }: BatchOutput): Promise<boolean> {
  const { out, err, isFailure } = print(result, form);
  if (err !== undefined) stderr.write(`${err}\n`);
  if (out !== undefined) await writeOutput(stdout, out);
  return isFailure;
}
