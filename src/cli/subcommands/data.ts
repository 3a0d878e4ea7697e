/** The subcommands that read and write data. */
import { Command, Option } from "commander";
import { GENERATOR_DEPTH_MAX } from "../../document/record-generator.js";
import type { BenchFlags } from "../bench/bench-command.js";
import type { ExportFlags } from "../export/export-command.js";
import type { GenerateFlags } from "../generate/generate-command.js";
import type { ImportFlags } from "../import/import-command.js";
import { FORMAT_NAMES } from "../load/formats/recognition.js";
import type { LoadFlags } from "../load/load-command.js";
import { parsePositive, parseSeconds, parseWait } from "../option-values.js";
import { addConnection, countOption, jsonOption, wholeOption } from "../options.js";
import type { ShellFlags } from "../shell/shell-command.js";
import type { Wait } from "../workload/mode-run.js";
import type { WorkloadFlags } from "../workload/workload-command.js";

export function addShell(program: Command): void {
  addConnection(program.command("shell"))
    .description("the interactive shell; also commands from a pipe, one a line")
    .option(
      "--servers <file>",
      'a list of nodes to talk to and to watch, "ip port" a line, instead of --connect',
    )
    .option("--load <file>", "load this file first, as minikey load does")
    .addOption(
      countOption(
        "-k <n>",
        "warn when so many replicas of what is asked for are down (default: as many as make a majority impossible)",
      ),
    )
    .option("-c, --command <command>", "carry out one command and exit")
    .option("-v, --verbose", "show what each replica answers")
    .addOption(
      new Option("--timeout <ms>", "how long to wait for an answer").argParser(parsePositive).default(5_000),
    )
    .addOption(jsonOption())
    .action(async (flags: ShellFlags) => (await import("../shell/shell-command.js")).runShell(flags));
}

export function addLoad(program: Command): void {
  addConnection(program.command("load"))
    .description(
      "load records: JSON, CSV, key:value lines, the record format, files of Redis; compressed too",
    )
    .argument("<file>", "the file to read; - is standard input")
    .addOption(
      new Option("--format <format>", "of the records; auto tells by the content")
        .choices(["auto", ...FORMAT_NAMES])
        .default("auto"),
    )
    .option("--key <name>", "the column of CSV, or the field of JSON documents, that is the key")
    .addOption(
      new Option(
        "--numbers <names>",
        "columns of CSV whose cells are numbers, with commas between",
      ).argParser((text) => text.split(",").map((name) => name.trim())),
    )
    .option(
      "--encoding <name>",
      "of the text, as windows-1252; default: what the content leaves no doubt about",
    )
    .option("--keyspace <name>", "where to store the records")
    .option("--strict", "write nothing when any line is bad")
    .addOption(new Option("--from-line <n>", "skip the lines before it").argParser(parsePositive).default(1))
    .addOption(
      new Option("--timeout <ms>", "how long one record may take").argParser(parsePositive).default(30_000),
    )
    .addOption(jsonOption())
    .action(async (file: string, flags: LoadFlags) =>
      (await import("../load/load-command.js")).runLoad(file, flags),
    );
}

const answerTimeout = (): Option =>
  new Option("--timeout <ms>", "how long one answer may take").argParser(parsePositive).default(30_000);

export function addExport(program: Command): void {
  addConnection(program.command("export"))
    .description("write a keyspace as JSON lines, which minikey load takes back unchanged")
    .argument("<file>", "the file to write, compressed when it ends in .gz; - is standard output")
    .option("--keyspace <name>", "which one; default unless said otherwise")
    .option("--prefix <text>", "only keys that begin with it")
    .addOption(answerTimeout())
    .addOption(jsonOption())
    .action(async (file: string, flags: ExportFlags) =>
      (await import("../export/export-command.js")).runExport(file, flags),
    );
}

export function addImport(program: Command): void {
  addConnection(program.command("import"))
    .description("copy a running Redis or etcd; again, and only what differs is written")
    .argument("<source...>", "redis://user:password@host:port/db, rediss://…, or etcd http://host:port")
    .option("--keyspace <name>", "where to store it (default: the one with the number of Redis's database)")
    .option("--prefix <text>", "only keys that begin with it")
    .option("--delete", "also remove keys that the source does not have")
    .addOption(answerTimeout())
    .addOption(jsonOption())
    .action(async (source: string[], flags: ImportFlags) =>
      (await import("../import/import-command.js")).runImport(source, flags),
    );
}

export function addGenerate(program: Command): void {
  const depth = wholeOption("-d, --depth <n>", "how deep sets nest; 0: one flat set", 0, GENERATOR_DEPTH_MAX);
  program
    .command("generate")
    .description("print records made up at random, in the record format")
    .requiredOption("-k, --key-file <file>", "names and types of values: name string|int|float a line")
    .addOption(wholeOption("-n, --lines <n>", "how many records", 0).default(1_000))
    .addOption(depth.default(3))
    .addOption(wholeOption("-l, --longest <n>", "length of the longest string", 1, 1_048_576).default(8))
    .addOption(wholeOption("-m, --most <n>", "most keys of a set", 0).default(5))
    .addOption(wholeOption("--seed <n>", "the same seed makes the same records; default: a random one", 0))
    .action(async (flags: GenerateFlags) =>
      (await import("../generate/generate-command.js")).runGenerate(flags),
    );
}

export function addWorkload(program: Command): void {
  addConnection(program.command("workload"))
    .description("clients with test files, at the same time on every node: what each sees, and when")
    .requiredOption("--clients <file>", "a client a line: its id and its test file of key:value lines")
    .addOption(
      new Option("--mode <mode>", "what the nodes are held to; eventual unless said otherwise").choices([
        "eventual",
        "sequential",
        "linearizable",
        "all",
      ] satisfies WorkloadFlags["mode"][]),
    )
    .option("-e", "as --mode eventual")
    .option("-s", "as --mode sequential")
    .option("-l", "as --mode linearizable")
    .option("-a", "as --mode all")
    .option("--keyspace <name>", "where to work; one that is made is dropped again (default: workload-MODE)")
    .addOption(
      new Option("--wait-ms <min..max>", "between a write and its reads, by chance")
        .argParser(parseWait)
        .default({ minMs: 500, maxMs: 1_200 } satisfies Wait, "500..1200"),
    )
    .addOption(wholeOption("--seed <n>", "the same seed makes the same choices; default: a random one", 0))
    .addOption(
      new Option("--timeout <ms>", "how long a node has for an answer")
        .argParser(parsePositive)
        .default(2_000),
    )
    .option("-v, --verbose", "every operation on every node")
    .addOption(jsonOption())
    .action(async (flags: WorkloadFlags) =>
      (await import("../workload/workload-command.js")).runWorkload(flags),
    );
}

export function addBench(program: Command): void {
  const seconds = new Option("--time <time>", "how long, as 10s or 5m").argParser(parseSeconds);
  addConnection(program.command("bench"))
    .description("how fast the cluster is for a load of your choice; removes its keys when it ends")
    .addOption(new Option("--keyspace <name>", "where to write").default("default"))
    .addOption(wholeOption("--connections <n>", "as many as your programs have", 1, 10_000).default(2))
    .addOption(wholeOption("--at-once <n>", "requests under way on each", 1, 100_000).default(100))
    .addOption(wholeOption("--writes <percent>", "of all requests; the others read", 0, 100).default(20))
    .addOption(wholeOption("--size <bytes>", "of each value", 0, 8 * 1024 * 1024).default(64))
    .addOption(wholeOption("--keys <n>", "that are written and read", 1, 10_000_000).default(10_000))
    .addOption(seconds.default(10, "10s"))
    .option("--html <file>", "the result as a page with its curves, too")
    .addOption(jsonOption())
    .action(async (flags: BenchFlags) => (await import("../bench/bench-command.js")).runBench(flags));
}
