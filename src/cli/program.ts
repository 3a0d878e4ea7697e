/**
 * The subcommands of `minikey` and their flags. What a subcommand does is imported when it is called, so that
 * `--help` is quick.
 */
import { Argument, Command, CommanderError, Option } from "commander";
import { GENERATOR_DEPTH_MAX } from "../document/record-generator.js";
import {
  CONFIG_FILE_KEY,
  flagOf,
  OPTION_KEYS,
  OPTIONS,
  variableInstead,
  variableOf,
} from "../server/config/node-config.js";
import { VERSION } from "../server/version.js";
import type { BackupFlags, VerifyFlags } from "./backup/backup-command.js";
import type { RestoreFlags } from "./backup/restore-command.js";
import type { BenchFlags } from "./bench/bench-command.js";
import type { ClusterFlags } from "./cluster/cluster-command.js";
import { DEFAULT_HTTP } from "./connection.js";
import type { ExportFlags } from "./export/export-command.js";
import { reportFailure } from "./failure.js";
import type { GenerateFlags } from "./generate/generate-command.js";
import type { ImportFlags } from "./import/import-command.js";
import type { AlterFlags, CreateFlags, KeyspaceFlags, SplitFlags } from "./keyspace/keyspace-command.js";
import { FORMAT_NAMES } from "./load/formats/recognition.js";
import type { LoadFlags } from "./load/load-command.js";
import { type OutputOf, watchOutput } from "./lost-output.js";
import type { DrainFlags, NodeFlags, RemoveFlags } from "./node/node-command.js";
import type { RecoverFlags } from "./node/recover-command.js";
import { parsePositive, parseSeconds, parseWait, SECONDS } from "./option-values.js";
import { addConnection, addLogin, countOption, jsonOption, wholeOption } from "./options.js";
import type { RotateFlags } from "./secret/rotate-secret.js";
import type { ShellFlags } from "./shell/shell-command.js";
import type { StartFlags } from "./start/start-command.js";
import type { StatusFlags } from "./status/status-command.js";
import type { SetFlags, TokenFlags, UserFlags } from "./user/user-command.js";
import type { Wait } from "./workload/mode-run.js";
import type { WorkloadFlags } from "./workload/workload-command.js";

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

type RunStart = (flags: StartFlags) => Promise<void>;

const importAndStart: RunStart = async (flags) => (await import("./start/start-command.js")).runStart(flags);

/** Runs `minikey` with these arguments and sets the process's exit status; never rejects. */
export async function run(args: readonly string[], runStart = importAndStart): Promise<void> {
  watchOutput(outputOf(args[0] ?? ""));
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

function addStart(program: Command, runStart: RunStart): void {
  const start = program
    .command("start")
    .description("run one node; with --cluster, as one of several")
    .addOption(
      new Option(
        `${flagOf(CONFIG_FILE_KEY)} <file>`,
        "a YAML file with these options, as httpPort: 8000",
      ).env(variableOf(CONFIG_FILE_KEY)),
    );
  for (const key of OPTION_KEYS) {
    const { placeholder, help, default: value, defaultText, isVariableOnly } = OPTIONS[key];
    if (isVariableOnly === true) continue;
    const flags = placeholder === undefined ? flagOf(key) : `${flagOf(key)} ${placeholder}`;
    const shown = defaultText ?? (typeof value === "string" || typeof value === "number" ? value : undefined);
    // Checked, with the environment and the file, by the node's configuration.
    start.addOption(new Option(flags, shown === undefined ? help : `${help} (default: ${shown})`));
  }
  start.addOption(new Option("--stop-with-parent").hideHelp());
  start.action(runStart);
}

function addCluster(program: Command): void {
  program
    .command("cluster")
    .description("run a whole cluster on this machine, one process a node, until Ctrl-C")
    .addOption(countOption("--nodes <n>", "how many nodes (default: 3, or as many as there are in --data)"))
    .addOption(countOption("--replicas <n>", "copies of each partition (default: 3, or --nodes if fewer)"))
    .addOption(countOption("--partitions <n>", "shares of the key space, fixed when the cluster is made"))
    .addOption(
      new Option("--data <dir>", "where to keep data and logs").env("MINIKEY_DATA").default("./data"),
    )
    .addOption(
      countOption("--resp-port <port>", "of the first node; the others count up")
        .env("MINIKEY_RESP_PORT")
        .default(6380),
    )
    .addOption(
      countOption("--http-port <port>", "of the first node; the others count up")
        .env("MINIKEY_HTTP_PORT")
        .default(8000),
    )
    .addOption(
      countOption("--peer-port <port>", "of the first node; the others count up")
        .env("MINIKEY_PEER_PORT")
        .default(7380),
    )
    .addOption(
      new Option(
        "--http-host <names>",
        "further names that HTTP answers to: those of a proxy in front of it",
      ),
    )
    .addOption(new Option("--log-level <level>", "of the nodes").env("MINIKEY_LOG_LEVEL"))
    .addOption(jsonOption())
    .action(async (flags: ClusterFlags) => (await import("./cluster/cluster-command.js")).runCluster(flags));
}

function addShell(program: Command): void {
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
    .action(async (flags: ShellFlags) => (await import("./shell/shell-command.js")).runShell(flags));
}

function addLoad(program: Command): void {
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
      (await import("./load/load-command.js")).runLoad(file, flags),
    );
}

const answerTimeout = (): Option =>
  new Option("--timeout <ms>", "how long one answer may take").argParser(parsePositive).default(30_000);

function addExport(program: Command): void {
  addConnection(program.command("export"))
    .description("write a keyspace as JSON lines, which minikey load takes back unchanged")
    .argument("<file>", "the file to write, compressed when it ends in .gz; - is standard output")
    .option("--keyspace <name>", "which one; default unless said otherwise")
    .option("--prefix <text>", "only keys that begin with it")
    .addOption(answerTimeout())
    .addOption(jsonOption())
    .action(async (file: string, flags: ExportFlags) =>
      (await import("./export/export-command.js")).runExport(file, flags),
    );
}

function addImport(program: Command): void {
  addConnection(program.command("import"))
    .description("copy a running Redis or etcd; again, and only what differs is written")
    .argument("<source...>", "redis://user:password@host:port/db, rediss://…, or etcd http://host:port")
    .option("--keyspace <name>", "where to store it (default: the one with the number of Redis's database)")
    .option("--prefix <text>", "only keys that begin with it")
    .option("--delete", "also remove keys that the source does not have")
    .addOption(answerTimeout())
    .addOption(jsonOption())
    .action(async (source: string[], flags: ImportFlags) =>
      (await import("./import/import-command.js")).runImport(source, flags),
    );
}

function addGenerate(program: Command): void {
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
      (await import("./generate/generate-command.js")).runGenerate(flags),
    );
}

function addWorkload(program: Command): void {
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
      (await import("./workload/workload-command.js")).runWorkload(flags),
    );
}

function addBench(program: Command): void {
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
    .action(async (flags: BenchFlags) => (await import("./bench/bench-command.js")).runBench(flags));
}

function addStatus(program: Command): void {
  addLogin(program.command("status"))
    .description("nodes, health, leaders, partitions, lag")
    .addOption(
      new Option(
        "--http <host:port,…>",
        "HTTP addresses of nodes, or their URLs; those that they name are asked too",
      )
        .env("MINIKEY_HTTP")
        .default(DEFAULT_HTTP),
    )
    .option("-w, --watch", "again every second, until Ctrl-C")
    .option("-v, --verbose", "every partition too")
    .addOption(jsonOption())
    .action(async (flags: StatusFlags) => (await import("./status/status-command.js")).runStatus(flags));
}

function addKeyspace(program: Command): void {
  const keyspace = program
    .command("keyspace")
    .description("keyspaces: named sets of keys with rules of their own")
    .helpOption("-h, --help", "print this help");
  addConnection(keyspace.command("create"))
    .description("make one")
    .argument("<name>")
    .addOption(
      new Option("--consistency <consistency>", "strong or eventual")
        .choices(["strong", "eventual"])
        .default("strong"),
    )
    .addOption(
      new Option("--storage <storage>", "disk or memory").choices(["disk", "memory"]).default("disk"),
    )
    .addOption(countOption("--number <n>", "what SELECT takes (default: the lowest free one)"))
    .addOption(countOption("--replicas <n>", "copies of each partition"))
    .addOption(countOption("--partitions <n>", "shares of the key space"))
    .addOption(jsonOption())
    .action(async (name: string, flags: CreateFlags) =>
      (await import("./keyspace/keyspace-command.js")).createKeyspace(name, flags),
    );
  addConnection(keyspace.command("alter"))
    .description("change how many copies it has, while it is used")
    .argument("<name>")
    .addOption(countOption("--replicas <n>", "copies of each partition").makeOptionMandatory())
    .addOption(jsonOption())
    .action(async (name: string, flags: AlterFlags) =>
      (await import("./keyspace/keyspace-command.js")).alterKeyspace(name, flags),
    );
  addConnection(keyspace.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: KeyspaceFlags) =>
      (await import("./keyspace/keyspace-command.js")).listKeyspaces(flags),
    );
  addConnection(keyspace.command("split"))
    .description("give one more partitions while it is used; ends when that has begun")
    .argument("<name>")
    .addOption(countOption("--partitions <n>", "shares of the key space from then on"))
    .option("--cancel", "call it off, until the new partitions take over")
    .addOption(jsonOption())
    .action(async (name: string, flags: SplitFlags) =>
      (await import("./keyspace/keyspace-command.js")).splitKeyspace(name, flags),
    );
  addConnection(keyspace.command("drop"))
    .description("remove one with all its keys")
    .argument("<name>")
    .addOption(jsonOption())
    .action(async (name: string, flags: KeyspaceFlags) =>
      (await import("./keyspace/keyspace-command.js")).dropKeyspace(name, flags),
    );
}

function addBackup(program: Command): void {
  const backup = addConnection(program.command("backup"))
    .description("write the cluster as of one moment to a file, while it is used")
    .argument(
      "<file>",
      "a new file, or - for standard output; with --every, a directory on the nodes' machines",
    )
    .option("--keyspace <name>", "this one alone, without the users")
    .addOption(
      new Option(
        "--every <time>",
        "have the cluster take one so often by itself (45m, 1h, 7d), or off",
      ).argParser((text) => (text === "off" ? text : parseSeconds(text))),
    )
    .addOption(countOption("--keep <n>", "of these, the newest n (default: 24)"))
    .addOption(jsonOption())
    .action(async (file: string, flags: BackupFlags) =>
      (await import("./backup/backup-command.js")).runBackup(file, flags),
    );
  backup
    .command("verify")
    .description("say whether a backup is whole, and what is in it; needs no cluster")
    .argument("<file>")
    .addOption(jsonOption())
    .helpOption("-h, --help", "print this help")
    // A flag that `backup` has too is taken by it.
    .action(async (file: string, _flags: VerifyFlags, command: Command) =>
      (await import("./backup/backup-command.js")).verifyBackup(file, command.optsWithGlobals()),
    );
}

function addRestore(program: Command): void {
  addConnection(program.command("restore"))
    .description("bring back what a backup holds: all of it, or nothing")
    .argument("<file>", "a backup, or - for standard input")
    .option("--keyspace <name[=newname]>", "this one alone, under another name if you like")
    .addOption(jsonOption())
    .action(async (file: string, flags: RestoreFlags) =>
      (await import("./backup/restore-command.js")).runRestore(file, flags),
    );
}

function addNode(program: Command): void {
  const node = program
    .command("node")
    .description("the nodes of a cluster: who belongs to it, and how they leave")
    .helpOption("-h, --help", "print this help");
  addConnection(node.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: NodeFlags) => (await import("./node/node-command.js")).listNodes(flags));
  addConnection(node.command("drain"))
    .description("move all that it holds to other nodes, and wait for it")
    .argument("<id>")
    .option("--force", "also when fewer nodes than replicas are left")
    .option("--cancel", "let it take part again")
    .addOption(jsonOption())
    .action(async (id: string, flags: DrainFlags) =>
      (await import("./node/node-command.js")).drainNode(id, flags),
    );
  addConnection(node.command("remove"))
    .description("end its membership, for good")
    .argument("<id>")
    .option("--force", "also when it holds replicas: they are made anew from the others")
    .addOption(jsonOption())
    .action(async (id: string, flags: RemoveFlags) =>
      (await import("./node/node-command.js")).removeNode(id, flags),
    );
  addRecover(node);
}

function addRecover(node: Command): void {
  addConnection(node.command("recover"))
    .description(
      "have the cluster go on when most of its nodes, or all copies of some keys, are lost for good",
    )
    .argument("[ids...]", "with --force: the lost nodes")
    .option("--force", "do not ask")
    .addOption(jsonOption())
    .action(async (ids: string[], flags: RecoverFlags) =>
      (await import("./node/recover-command.js")).recoverNodes(ids, flags),
    );
}

function addUpgrade(program: Command): void {
  addConnection(program.command("upgrade"))
    .description("say whether nodes can go back to the version before, and until when")
    .addArgument(
      new Argument(
        "[step]",
        "`hold`: write nothing that the version before cannot read; `finish`: do, and no node can go back",
      ).choices(["hold", "finish"]),
    )
    .addOption(jsonOption())
    .action(async (step: "hold" | "finish" | undefined, flags: NodeFlags) =>
      (await import("./node/upgrade-command.js")).runUpgrade(step, flags),
    );
}

function addSecret(program: Command): void {
  addConnection(program.command("secret"))
    .description("make a secret by which the nodes of a cluster know each other")
    .option("--rotate", "give a running cluster another one")
    .addOption(
      new Option("--cluster-secret-file <file>", "with --rotate: has the secret, and gets the new one").env(
        "MINIKEY_CLUSTER_SECRET_FILE",
      ),
    )
    .action(async ({ rotate, ...flags }: RotateFlags & { readonly rotate?: boolean }) => {
      if (rotate === true) await (await import("./secret/rotate-secret.js")).rotateSecret(flags);
      else (await import("./secret/secret-command.js")).printSecret();
    });
}

function addUser(program: Command): void {
  const user = program
    .command("user")
    .description("users, their passwords and rights, by Redis's ACL rules")
    .helpOption("-h, --help", "print this help");
  addConnection(user.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: UserFlags) => (await import("./user/user-command.js")).listUsers(flags));
  addConnection(user.command("set"))
    .description("make one, or change it: minikey user set --new-password app on '~app:*' +@all -@admin")
    .argument("<name>")
    .argument("[rules...]", "as ACL SETUSER takes them; without the rule on, a new user cannot log in")
    .option("--new-password", "ask for a new password, or read it from standard input")
    .addOption(jsonOption())
    // -@admin is a rule, and -hset no call for help.
    .helpOption("--help", "print this help")
    .allowUnknownOption()
    .action(async (name: string, rules: string[], flags: SetFlags) =>
      (await import("./user/user-command.js")).setUser(name, rules, flags),
    );
  addConnection(user.command("remove"))
    .description("remove one, and end its connections")
    .argument("<name>")
    .addOption(jsonOption())
    .action(async (name: string, flags: UserFlags) =>
      (await import("./user/user-command.js")).removeUser(name, flags),
    );
  addConnection(user.command("token"))
    .description("print a new bearer token of a user, for HTTP")
    .argument("<name>")
    .addOption(
      new Option("--ttl <time>", "how long it holds, as 12h or 30d")
        .argParser(parseSeconds)
        .default(30 * SECONDS.d, "30d"),
    )
    .addOption(jsonOption())
    .action(async (name: string, flags: TokenFlags) =>
      (await import("./user/user-command.js")).makeToken(name, flags),
    );
}
