/** What commands there are, as the node tells it. */
import { type Reply, runCommand } from "../parts/api.js";

export interface CommandHelp {
  /** In capitals; `ACL LIST` for what is inside another. */
  readonly name: string;
  readonly summary: string;
  /** Lines that say what it takes. */
  readonly usage: readonly string[];
}

interface Documented {
  readonly summary: string;
  readonly usage: readonly string[];
  readonly subcommands?: Readonly<Record<string, Documented>>;
}

export async function loadCommands(): Promise<readonly CommandHelp[]> {
  const reply: Reply = await runCommand(["COMMAND", "DOCS"]);
  const commands = Object.entries(reply as unknown as Readonly<Record<string, Documented>>);
  const inner = commands.flatMap(([, { subcommands = {} }]) => Object.entries(subcommands));
  return [...commands, ...inner]
    .map(([name, { summary, usage }]) => ({ name: name.replace("|", " ").toUpperCase(), summary, usage }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Of the command that the line begins with: the longest name that fits. */
export function helpFor(commands: readonly CommandHelp[], line: string): CommandHelp | undefined {
  const typed = `${line.trimStart().replaceAll(/\s+/g, " ").toUpperCase()} `;
  return commands
    .filter(({ name }) => typed.startsWith(`${name} `))
    .reduce<CommandHelp | undefined>(
      (best, one) => (best === undefined || one.name.length > best.name.length ? one : best),
      undefined,
    );
}
