/**
 * What `program.cjs` is made of (compiled-program.ts): the command with its node imported at once. A bundler turns the constants
 * of whatever is imported later into variables, which V8 cannot fold into the code that uses them.
 */
import { run as runProgram } from "../program.js";
import type { Run } from "./compiled-program.js";
import { runStart } from "./start-command.js";

export const run: Run = (args) => runProgram(args, runStart);
