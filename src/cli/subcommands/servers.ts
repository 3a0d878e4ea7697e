/** The subcommands that run nodes. */
import { Command, Option } from "commander";
import {
  CONFIG_FILE_KEY,
  flagOf,
  OPTION_KEYS,
  OPTIONS,
  variableOf,
} from "../../server/config/node-config.js";
import type { ClusterFlags } from "../cluster/cluster-command.js";
import { countOption, jsonOption } from "../options.js";
import type { StartFlags } from "../start/start-command.js";

export type RunStart = (flags: StartFlags) => Promise<void>;

/** Commander takes whatever follows for the value: `--data $UNSET --rebuild` would make a directory `--rebuild`. */
function refuseFlagAsValue(command: Command): void {
  const flags = new Set(["-h", "--help", ...command.options.map(({ long }) => long)]);
  for (const option of command.options) {
    const value: unknown = command.getOptionValue(option.attributeName());
    const isTyped = command.getOptionValueSource(option.attributeName()) === "cli";
    if (isTyped && typeof value === "string" && flags.has(value.split("=")[0])) {
      command.error(`error: option '${option.flags}' argument missing`);
    }
  }
}

export function addStart(program: Command, runStart: RunStart): void {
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
  start.hook("preAction", refuseFlagAsValue).action(runStart);
}

export function addCluster(program: Command): void {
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
    .hook("preAction", refuseFlagAsValue)
    .action(async (flags: ClusterFlags) => (await import("../cluster/cluster-command.js")).runCluster(flags));
}
