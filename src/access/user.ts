/** A user: a name, passwords, and rights. Immutable; `rules.ts` makes one from another. */
import { Glob } from "../commands/glob/glob.js";
import type { CommandCatalog } from "./command-catalog.js";
import { ALL_COMMANDS, type KeyPattern, Selector } from "./selector.js";

export interface User {
  readonly name: string;
  /** May log in. Connections that have done so go on when this is taken away. */
  readonly isOn: boolean;
  /** Any password is right. */
  readonly needsNoPassword: boolean;
  /** As it was set, for clients that read it back: every payload is checked here. */
  readonly sanitizing: "sanitize-payload" | "skip-sanitize-payload" | undefined;
  /** What passwords are held against, as `Verifier` prints it. */
  readonly verifiers: readonly string[];
  readonly root: Selector;
  /** Those in parentheses. */
  readonly selectors: readonly Selector[];
}

/** As Redis makes a new user: without any right. */
export function newUser(name: string, catalog: CommandCatalog): User {
  return {
    name,
    isOn: false,
    needsNoPassword: false,
    sanitizing: undefined,
    verifiers: [],
    root: new Selector({ commands: [], keys: [], channels: [], databases: "all" }, catalog),
    selectors: [],
  };
}

/** The only user as long as nobody has changed one: may do everything, and needs no password. */
export function openUser(name: string, catalog: CommandCatalog): User {
  return {
    ...newUser(name, catalog),
    isOn: true,
    needsNoPassword: true,
    root: new Selector({ commands: [ALL_COMMANDS], keys: "all", channels: "all", databases: "all" }, catalog),
  };
}

// --- As rules, which make the same user of a new one ---

export function describeFlags({ isOn, needsNoPassword, sanitizing }: User): string[] {
  return [
    isOn ? "on" : "off",
    ...(needsNoPassword ? ["nopass"] : []),
    ...(sanitizing === undefined ? [] : [sanitizing]),
  ];
}

/** Each selector in parentheses is one word. */
export function describeUser(user: User): string[] {
  return [
    ...describeFlags(user),
    ...user.verifiers.map((verifier) => `#${verifier}`),
    ...describeSelector(user.root),
    ...user.selectors.map((selector) => `(${describeSelector(selector).join(" ")})`),
  ];
}

function describeSelector(selector: Selector): string[] {
  const { channels } = selector.fields;
  return [
    ...describeKeys(selector),
    ...(channels === "all" ? ["&*"] : ["resetchannels", ...channels.map((channel) => `&${channel}`)]),
    ...describeDatabases(selector),
    ...describeCommands(selector),
  ];
}

export function describeCommands({ fields: { commands } }: Selector): string[] {
  return commands[0] === ALL_COMMANDS ? [...commands] : ["-@all", ...commands];
}

export function describeKeys({ fields: { keys } }: Selector): string[] {
  return keys === "all" ? ["~*"] : keys.map((key) => `${sigilOf(key)}${key.pattern}`);
}

const sigilOf = ({ reads, writes }: KeyPattern): string => (reads && writes ? "~" : reads ? "%R~" : "%W~");

export function describeChannels({ fields: { channels } }: Selector): string[] {
  return channels === "all" ? ["&*"] : channels.map((channel) => `&${channel}`);
}

/** Nothing where all may be entered, as in Valkey. */
export function describeDatabases({ fields: { databases } }: Selector): string[] {
  if (databases === "all") return [];
  return [databases.length === 0 ? "resetdbs" : `db=${databases.join(",")}`];
}

export const keyPattern = (pattern: string, reads: boolean, writes: boolean): KeyPattern => ({
  pattern,
  glob: new Glob(pattern),
  reads,
  writes,
});
