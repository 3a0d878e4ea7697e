/**
 * `minikey node recover`, by the command `NODE RECOVER` of a node that is left. It says what would be given up, and does
 * nothing before somebody has typed the names of the lost nodes: a script cannot by chance, and nobody gives up a node that
 * is only restarting.
 */
import { createInterface } from "node:readline";
import Table from "cli-table3";
import { requestOf } from "../../client/request.js";
import { type PlainReply, toPlain } from "../../client/values.js";
import type { Channel } from "../../client/wire.js";
import { readEndpoints } from "../endpoints.js";
import { ExitError, INTERRUPTED_STATUS, usageError } from "../failure.js";
import type { NodeFlags } from "./node-command.js";

export interface RecoverFlags extends NodeFlags {
  readonly force?: boolean;
}

interface Plan {
  readonly lost: readonly string[];
  readonly left: readonly string[];
  readonly keyspaces: readonly {
    readonly name: string;
    readonly partitions: number;
    readonly stopped: number;
    readonly behind: number;
    readonly gone: number;
  }[];
}

/** The map is brought back first, then all partitions. */
const TIMEOUT_MS = 60_000;

const note = (line: string): void => void process.stderr.write(`${line}\n`);

export async function recoverNodes(names: readonly string[], flags: RecoverFlags): Promise<void> {
  const isForced = flags.force === true;
  if (isForced && names.length === 0) {
    throw usageError("--force takes the names of the lost nodes: minikey node recover n2 n3 --force");
  }
  const channel = await (await readEndpoints(flags)).openReady({ timeoutMs: TIMEOUT_MS });
  try {
    const plan = isForced ? undefined : await readPlan(channel);
    if (plan !== undefined && flags.json === true) {
      process.stdout.write(`${JSON.stringify(plan)}\n`);
      return;
    }
    const lost = plan === undefined ? names : await confirm(plan);
    await requestOf(channel, ["NODE", "RECOVER", ...lost, "FORCE"]);
    process.stdout.write(
      flags.json === true ? `${JSON.stringify({ lost })}\n` : `gave up ${lost.join(", ")}\n`,
    );
    note("the cluster takes writes again: add nodes until there are at least three");
  } finally {
    await channel.close();
  }
}

async function readPlan(channel: Channel): Promise<Plan> {
  const fields = toPlain(await requestOf(channel, ["NODE", "RECOVER"])) as Map<string, PlainReply>;
  const keyspaces = (fields.get("keyspaces") as Map<string, PlainReply>[]).map((keyspace) => ({
    name: keyspace.get("name") as string,
    partitions: Number(keyspace.get("partitions")),
    stopped: Number(keyspace.get("stopped")),
    behind: Number(keyspace.get("behind")),
    gone: Number(keyspace.get("gone")),
  }));
  return { lost: fields.get("lost") as string[], left: fields.get("left") as string[], keyspaces };
}

/** The names of the lost nodes, once they have been typed. */
async function confirm(plan: Plan): Promise<readonly string[]> {
  const names = plan.lost.join(" ");
  describe(plan);
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new ExitError(`nothing was changed; without asking: minikey node recover ${names} --force`);
  }
  const typed = await askLine(`To give them up for good, type their names (${names}): `);
  if (typed === undefined) {
    note("");
    throw new ExitError("nothing was changed", INTERRUPTED_STATUS);
  }
  const typedNames = typed.split(/[\s,]+/).filter((name) => name !== "");
  if (typedNames.toSorted().join(" ") !== plan.lost.toSorted().join(" ")) {
    throw new ExitError("nothing was changed");
  }
  return plan.lost;
}

/** Undefined after Ctrl-C or Ctrl-D. */
function askLine(question: string): Promise<string | undefined> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise((resolve) => {
    terminal.on("close", () => resolve(undefined));
    terminal.question(question, (answer) => {
      resolve(answer);
      terminal.close();
    });
  });
}

function describe({ lost, left, keyspaces }: Plan): void {
  const table = new Table({
    head: ["keyspace", "partitions", "stopped", "may lack the latest writes", "lose all their keys"],
    style: { head: [], border: [] },
  });
  for (const { name, partitions, stopped, behind, gone } of keyspaces) {
    table.push([name, partitions, stopped, behind, gone]);
  }
  note(`lost: ${lost.join(", ")}; left: ${left.join(", ")}`);
  note(table.toString());
  note(
    "If any of the lost nodes can be started again, with its data, start it: as soon as there is a majority, nothing is\n" +
      "lost. Once they are given up they are refused, and what only they hold is gone.\n" +
      "Make sure that they are off: one that runs behind a broken network goes on answering clients, and loses what it takes.",
  );
}
