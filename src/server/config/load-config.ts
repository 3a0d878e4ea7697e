/**
 * Makes a node's configuration, once, from its sources: a flag wins over the environment, that over the file,
 * that over the default. All that is wrong is told at once, each with its source, its name and what was expected.
 */
import { inspect } from "node:util";
import { hostAndPort } from "../../core/address.js";
import { MinikeyError } from "../../core/errors.js";
import { shorten } from "../../core/text.js";
import { Advertised, isWildcard } from "../advertised.js";
import { expandHome } from "../home-path.js";
import { closestWord } from "./closest-word.js";
import {
  CONFIG_FILE_KEY,
  flagOf,
  type NodeConfig,
  OPTION_KEYS,
  OPTIONS,
  type OptionKey,
  type OptionKind,
  PEER_PORT,
  VARIABLE_PREFIX,
  variableInstead,
  variableOf,
} from "./node-config.js";
import { describeMissingGuards, hasIdentity } from "./remote-host.js";
import { schemaOf } from "./schemas.js";

export interface ConfigSources {
  /** By key (`respPort`, and `config` for the file); undefined or absent when not given. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Variables of other commands (`MINIKEY_CONNECT`), which are no mistake here. */
  readonly otherVariables?: readonly string[];
  /** A program starts the node, and nobody types a command. */
  readonly isForProgram?: boolean;
}

export interface LoadedConfig {
  readonly config: NodeConfig;
  /** For the log: variables that begin like ours and mean nothing to us. */
  readonly warnings: readonly string[];
}

/** What the file, and flags, can set. */
const FILE_KEYS = OPTION_KEYS.filter((key) => OPTIONS[key].isVariableOnly !== true);

/** A value and where it came from, as errors call it. */
interface Given {
  readonly value: unknown;
  /** What YAML took for something else than a text. */
  readonly text?: string | undefined;
  readonly source: string;
}

type GivenByKey = Map<OptionKey, Given>;

/** Rejects with `MinikeyError` `BAD_CONFIG`, one line a problem. */
export async function loadConfig(sources: ConfigSources): Promise<LoadedConfig> {
  const problems: string[] = [];
  const warnings: string[] = [];
  const given: GivenByKey = new Map();
  const path = configFileOf(sources);
  if (path !== undefined) await addFile(expandHome(path), given, problems);
  addEnvironment(sources, given, problems, warnings);
  addFlags(sources, given);
  const config = validate(given, problems);
  if (problems.length === 0) checkTogether(config, given, problems, sources.isForProgram);
  if (problems.length > 0) throw new MinikeyError("BAD_CONFIG", problems.join("\n"));
  return { config, warnings };
}

function configFileOf({ flags, environment }: ConfigSources): string | undefined {
  const flag = flags[CONFIG_FILE_KEY];
  if (typeof flag === "string") return flag;
  const variable = environment[variableOf(CONFIG_FILE_KEY)];
  return variable === "" ? undefined : variable;
}

async function addFile(path: string, given: GivenByKey, problems: string[]): Promise<void> {
  const { readConfigFile } = await import("./config-file.js");
  for (const [name, { value, text, line }] of await readConfigFile(path)) {
    const source = `${name} in ${path} (line ${line})`;
    const key = FILE_KEYS.find((one) => one === name);
    if (key === undefined) problems.push(`${source}: there is no such option${didYouMean(name)}`);
    else given.set(key, { value, text, source });
  }
}

function addEnvironment(
  { environment, otherVariables = [] }: ConfigSources,
  given: GivenByKey,
  problems: string[],
  warnings: string[],
): void {
  for (const [name, value] of Object.entries(environment)) {
    const isOther = name === variableOf(CONFIG_FILE_KEY) || otherVariables.includes(name);
    // Compose files pass on what is not set as empty.
    if (!name.startsWith(VARIABLE_PREFIX) || isOther || value === undefined || value === "") continue;
    const key = OPTION_KEYS.find((one) => variableOf(one) === name);
    if (key !== undefined) given.set(key, { value, source: name });
    else reportVariable(name, problems, warnings);
  }
}

/**
 * A slip of the keyboard must not start a node with the default instead. Other names may be somebody else's:
 * Kubernetes makes `MINIKEY_SERVICE_HOST` of a service called minikey.
 */
function reportVariable(name: string, problems: string[], warnings: string[]): void {
  const known = OPTION_KEYS.map((key) => variableOf(key).slice(VARIABLE_PREFIX.length));
  const closest = closestWord(name.slice(VARIABLE_PREFIX.length), known);
  if (closest === undefined) warnings.push(`${name}: there is no such option`);
  else problems.push(`${name}: there is no such option; did you mean ${VARIABLE_PREFIX}${closest}?`);
}

function addFlags({ flags }: ConfigSources, given: GivenByKey): void {
  for (const key of FILE_KEYS) {
    if (flags[key] !== undefined) given.set(key, { value: flags[key], source: flagOf(key) });
  }
}

function didYouMean(name: string): string {
  const variable = variableInstead(name);
  if (variable !== undefined) return `; it is a variable, ${variable}`;
  const closest = closestWord(name, FILE_KEYS);
  return closest === undefined ? "" : `; did you mean ${closest}?`;
}

function validate(given: GivenByKey, problems: string[]): NodeConfig {
  const values = OPTION_KEYS.map((key): [OptionKey, unknown] => {
    const one = given.get(key);
    if (one === undefined) return [key, OPTIONS[key].default];
    const { kind } = OPTIONS[key];
    const { schema, expected } = schemaOf(kind);
    const checked = schema.safeParse(TEXTS.has(kind.type) ? (one.text ?? one.value) : one.value);
    if (!checked.success) problems.push(`${one.source}: expected ${expected}, got ${shown(one.value)}`);
    const isPath = checked.success && (kind.type === "directory" || kind.type === "file");
    return [key, isPath ? homeOf(one.source, checked.data as string, problems) : checked.data];
  });
  return Object.fromEntries(values) as unknown as NodeConfig;
}

/** Kinds for which `7` is a text as good as any. */
const TEXTS: ReadonlySet<OptionKind["type"]> = new Set(["node-id", "directory", "file"]);

function homeOf(source: string, path: string, problems: string[]): string {
  try {
    return expandHome(path);
  } catch (error) {
    if (!(error instanceof MinikeyError)) throw error;
    problems.push(`${source}: ${error.message}`);
    return path;
  }
}

/** Characters of a value that a message repeats. */
const SHOWN_LENGTH_MAX = 100;

function shown(value: unknown): string {
  try {
    return shorten(JSON.stringify(value) ?? String(value), SHOWN_LENGTH_MAX);
  } catch {
    // JSON has no text for a `bigint`, or for what contains itself, as YAML's `&a [*a]`.
    return shorten(inspect(value, { breakLength: Number.POSITIVE_INFINITY }), SHOWN_LENGTH_MAX);
  }
}

/** What no option can know alone. */
function checkTogether(
  config: NodeConfig,
  given: GivenByKey,
  problems: string[],
  isForProgram: boolean | undefined,
): void {
  const nameOf = (key: OptionKey): string => given.get(key)?.source ?? flagOf(key);
  problems.push(...describeMissingGuards(config, nameOf("host"), isForProgram));
  checkPorts(config, nameOf, problems);
  checkTls(config, nameOf, problems);
  checkAdvertised(config, nameOf, problems);
  const { cluster, data, id = "n1", join = [] } = config;
  // Who has been in a cluster before, or enters a running one, founds none.
  if (cluster === undefined || join.length > 0 || hasIdentity(data)) return;
  const ids = cluster.map((member) => member.id);
  if (!ids.includes(id))
    problems.push(`${nameOf("id")}: ${id} is not in ${nameOf("cluster")} (${ids.join(", ")})`);
}

function checkPorts(config: NodeConfig, nameOf: (key: OptionKey) => string, problems: string[]): void {
  const users = new Map<number, OptionKey>();
  for (const key of ["respPort", "httpPort", "peerPort"] as const) {
    const port = config[key] ?? PEER_PORT;
    if (port === "off" || port === 0) continue;
    const other = users.get(port);
    if (other !== undefined) problems.push(`${nameOf(key)}: port ${port} is already ${nameOf(other)}`);
    users.set(port, key);
  }
}

function checkTls(config: NodeConfig, nameOf: (key: OptionKey) => string, problems: string[]): void {
  const { tlsCert, tlsKey, tlsCa, plaintext } = config;
  const lacks = (key: OptionKey, missing: OptionKey, what: string): void => {
    problems.push(`${nameOf(key)}: needs ${what}, with ${flagOf(missing)}`);
  };
  if (tlsCert !== undefined && tlsKey === undefined) lacks("tlsCert", "tlsKey", "the certificate's key");
  if (tlsCert !== undefined) return;
  if (tlsKey !== undefined) lacks("tlsKey", "tlsCert", "the certificate that it belongs to");
  else if (tlsCa !== undefined) lacks("tlsCa", "tlsCert", "a certificate of this node");
  else if (plaintext === "refuse") lacks("plaintext", "tlsCert", "a certificate, for clients to speak TLS");
}

/** `0.0.0.0` and `::` are where to listen; whoever is told to connect there reaches his own machine. */
function checkAdvertised(config: NodeConfig, nameOf: (key: OptionKey) => string, problems: string[]): void {
  const isTold = (["advertise", "respAdvertise", "httpAdvertise"] as const).filter((key) => {
    const address = config[key];
    if (address === undefined || !isWildcard(hostAndPort(address)[0])) return false;
    problems.push(`${nameOf(key)}: nobody can connect to ${address}; name an address of this machine`);
    return true;
  });
  const { host, cluster = [], join = [], peerPort = PEER_PORT } = config;
  if (
    isTold.length > 0 ||
    !(cluster.length > 1 || join.length > 0) ||
    new Advertised(config).peerAddress !== ""
  )
    return;
  problems.push(
    `${nameOf("host")}: ${host} is every address of this machine; say at which one the others find it, ` +
      `with --advertise ADDRESS:${peerPort}`,
  );
}
