/** The subcommands by which a cluster is looked after. */
import { Argument, Command, Option } from "commander";
import type { BackupFlags, VerifyFlags } from "../backup/backup-command.js";
import type { RestoreFlags } from "../backup/restore-command.js";
import { DEFAULT_HTTP } from "../connection.js";
import type { AlterFlags, CreateFlags, KeyspaceFlags, SplitFlags } from "../keyspace/keyspace-command.js";
import type { DrainFlags, NodeFlags, RemoveFlags } from "../node/node-command.js";
import type { RecoverFlags } from "../node/recover-command.js";
import { parseSeconds, SECONDS } from "../option-values.js";
import { addConnection, addLogin, countOption, jsonOption } from "../options.js";
import type { RotateFlags } from "../secret/rotate-secret.js";
import type { StatusFlags } from "../status/status-command.js";
import type { SetFlags, TokenFlags, UserFlags } from "../user/user-command.js";

export function addStatus(program: Command): void {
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
    .action(async (flags: StatusFlags) => (await import("../status/status-command.js")).runStatus(flags));
}

export function addNode(program: Command): void {
  const node = program
    .command("node")
    .description("the nodes of a cluster: who belongs to it, and how they leave")
    .helpOption("-h, --help", "print this help");
  addConnection(node.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: NodeFlags) => (await import("../node/node-command.js")).listNodes(flags));
  addConnection(node.command("drain"))
    .description("move all that it holds to other nodes, and wait for it")
    .argument("<id>")
    .option("--force", "also when fewer nodes than replicas are left")
    .option("--cancel", "let it take part again")
    .addOption(jsonOption())
    .action(async (id: string, flags: DrainFlags) =>
      (await import("../node/node-command.js")).drainNode(id, flags),
    );
  addConnection(node.command("remove"))
    .description("end its membership, for good")
    .argument("<id>")
    .option("--force", "also when it holds replicas: they are made anew from the others")
    .addOption(jsonOption())
    .action(async (id: string, flags: RemoveFlags) =>
      (await import("../node/node-command.js")).removeNode(id, flags),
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
      (await import("../node/recover-command.js")).recoverNodes(ids, flags),
    );
}

export function addKeyspace(program: Command): void {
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
      (await import("../keyspace/keyspace-command.js")).createKeyspace(name, flags),
    );
  addConnection(keyspace.command("alter"))
    .description("change how many copies it has, while it is used")
    .argument("<name>")
    .addOption(countOption("--replicas <n>", "copies of each partition").makeOptionMandatory())
    .addOption(jsonOption())
    .action(async (name: string, flags: AlterFlags) =>
      (await import("../keyspace/keyspace-command.js")).alterKeyspace(name, flags),
    );
  addConnection(keyspace.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: KeyspaceFlags) =>
      (await import("../keyspace/keyspace-command.js")).listKeyspaces(flags),
    );
  addConnection(keyspace.command("split"))
    .description("give one more partitions while it is used; ends when that has begun")
    .argument("<name>")
    .addOption(countOption("--partitions <n>", "shares of the key space from then on"))
    .option("--cancel", "call it off, until the new partitions take over")
    .addOption(jsonOption())
    .action(async (name: string, flags: SplitFlags) =>
      (await import("../keyspace/keyspace-command.js")).splitKeyspace(name, flags),
    );
  addConnection(keyspace.command("drop"))
    .description("remove one with all its keys")
    .argument("<name>")
    .addOption(jsonOption())
    .action(async (name: string, flags: KeyspaceFlags) =>
      (await import("../keyspace/keyspace-command.js")).dropKeyspace(name, flags),
    );
}

export function addBackup(program: Command): void {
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
      (await import("../backup/backup-command.js")).runBackup(file, flags),
    );
  backup
    .command("verify")
    .description("say whether a backup is whole, and what is in it; needs no cluster")
    .argument("<file>")
    .addOption(jsonOption())
    .helpOption("-h, --help", "print this help")
    // A flag that `backup` has too is taken by it.
    .action(async (file: string, _flags: VerifyFlags, command: Command) =>
      (await import("../backup/backup-command.js")).verifyBackup(file, command.optsWithGlobals()),
    );
}

export function addRestore(program: Command): void {
  addConnection(program.command("restore"))
    .description("bring back what a backup holds: all of it, or nothing")
    .argument("<file>", "a backup, or - for standard input")
    .option("--keyspace <name[=newname]>", "this one alone, under another name if you like")
    .addOption(jsonOption())
    .action(async (file: string, flags: RestoreFlags) =>
      (await import("../backup/restore-command.js")).runRestore(file, flags),
    );
}

export function addUpgrade(program: Command): void {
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
      (await import("../node/upgrade-command.js")).runUpgrade(step, flags),
    );
}

export function addSecret(program: Command): void {
  addConnection(program.command("secret"))
    .description("make a secret by which the nodes of a cluster know each other")
    .option("--rotate", "give a running cluster another one")
    .addOption(
      new Option("--cluster-secret-file <file>", "with --rotate: has the secret, and gets the new one").env(
        "MINIKEY_CLUSTER_SECRET_FILE",
      ),
    )
    .action(async ({ rotate, ...flags }: RotateFlags & { readonly rotate?: boolean }) => {
      if (rotate === true) await (await import("../secret/rotate-secret.js")).rotateSecret(flags);
      else (await import("../secret/secret-command.js")).printSecret();
    });
}

export function addUser(program: Command): void {
  const user = program
    .command("user")
    .description("users, their passwords and rights, by Redis's ACL rules")
    .helpOption("-h, --help", "print this help");
  addConnection(user.command("list"))
    .description("describe all")
    .addOption(jsonOption())
    .action(async (flags: UserFlags) => (await import("../user/user-command.js")).listUsers(flags));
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
      (await import("../user/user-command.js")).setUser(name, rules, flags),
    );
  addConnection(user.command("remove"))
    .description("remove one, and end its connections")
    .argument("<name>")
    .addOption(jsonOption())
    .action(async (name: string, flags: UserFlags) =>
      (await import("../user/user-command.js")).removeUser(name, flags),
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
      (await import("../user/user-command.js")).makeToken(name, flags),
    );
}
