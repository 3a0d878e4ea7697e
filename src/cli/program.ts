/**
 * `minikey`, put together from its subcommands and their flags (`subcommands/`). What a subcommand does is imported when it is
 * called, so that `--help` is quick.
 */

import { existsSync } from "node:fs";
import { Command, CommanderError } from "commander";
import { VARIABLE_PREFIX, variableInstead } from "../server/config/node-config.js";
import { VERSION } from "../server/version.js";
import { reportFailure } from "./failure.js";
import { type OutputOf, watchOutput } from "./lost-output.js";
import {
  addBench,
  addExport,
  addGenerate,
  addImport,
  addLoad,
  addShell,
  addWorkload,
} from "./subcommands/data.js";
import {
  addBackup,
  addKeyspace,
  addNode,
  addRestore,
  addSecret,
  addStatus,
  addUpgrade,
  addUser,
} from "./subcommands/operations.js";
import { addCluster, addStart, type RunStart } from "./subcommands/servers.js";

/** The subcommands that serve until they are stopped. */
const SERVERS: ReadonlySet<string> = new Set(["start", "cluster"]);
/** Those that may change data. */
const WRITERS: ReadonlySet<string> = new Set([
  "shell",
  "load",
  "import",
  "workload",
  "bench",
  "keyspace",
  "node",
  "upgrade",
  "user",
  "backup",
  "restore",
]);

function outputOf(subcommand: string): OutputOf {
  if (SERVERS.has(subcommand)) return "server";
  return WRITERS.has(subcommand) ? "writer" : "reader";
}

const importAndStart: RunStart = async (flags) => (await import("./start/start-command.js")).runStart(flags);

/** Runs `minikey` with these arguments and sets the process's exit status; never rejects. */
export async function run(args: readonly string[], runStart = importAndStart): Promise<void> {
  watchOutput(outputOf(args[0] ?? ""));
  unsetEmptyVariables(process.env);
  const program = buildProgram(runStart);
  try {
    await program.parseAsync(args, { from: "user" });
  } catch (error) {
    // Help and version end this way too, with status 0; usage errors were printed by commander.
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? 0 : 2;
      explainSecretFlag(error);
    } else reportFailure(error);
  }
}

/** Compose files pass on what is not set as empty, and commander would take that for a value. */
function unsetEmptyVariables(environment: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(environment)) {
    if (value === "" && name.startsWith(VARIABLE_PREFIX) && !hasMeaningWhenEmpty(name))
      delete environment[name];
  }
}

/** No history is kept; and version 0.1.0 has made its cluster in the working directory, where it is gone on with. */
const hasMeaningWhenEmpty = (name: string): boolean =>
  name === "MINIKEY_HISTORY" || (name === "MINIKEY_DATA" && existsSync("cluster.json"));

/** Other programs take passwords as flags, which all users of the machine can see. */
function explainSecretFlag({ code, message }: CommanderError): void {
  const flag = /'(--[\w-]+)/.exec(message)?.[1] ?? "";
  const variable = code === "commander.unknownOption" ? variableInstead(flag) : undefined;
  if (variable !== undefined)
    process.stderr.write(`minikey: ${flag} is not a flag but a variable, ${variable}\n`);
}

export function buildProgram(runStart = importAndStart): Command {
  const program = new Command("minikey")
    .description("MinikeyDB: a distributed, linearizable, durable key-value database")
    .version(VERSION, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .helpCommand(false)
    .showSuggestionAfterError(true)
    .showHelpAfterError("(minikey --help lists commands and flags)")
    .exitOverride();
  addStart(program, runStart);
  for (const add of [
    addCluster,
    addShell,
    addLoad,
    addExport,
    addImport,
    addGenerate,
    addWorkload,
    addBench,
    addStatus,
    addNode,
    addKeyspace,
    addBackup,
    addRestore,
    addUpgrade,
    addSecret,
    addUser,
    addHelp,
  ]) {
    add(program);
  }
  return program;
}

/** In place of commander's own, which says nothing of a command that there is not. */
function addHelp(program: Command): void {
  program
    .command("help [command]")
    .description("print the help of a command")
    .action((name?: string) => {
      const command = name === undefined ? program : program.commands.find((each) => each.name() === name);
      if (command === undefined) program.error(`error: unknown command '${name}'`);
      command.help();
    });
}
