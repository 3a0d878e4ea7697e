/**
 * Sends the same random commands to two servers and compares their replies byte for byte. Only what cannot be
 * equal is made comparable first: the order in which keys are listed, which key is random, and the few
 * milliseconds by which two clocks read times to live.
 */
import {
  NAME_ALL_KEYS,
  randomCommand,
  randomTransaction,
  SCAN_ALL,
  type Words,
} from "./differential-commands.js";
import { comparableStreamReply } from "./differential-streams.js";
import { encodeInline, encodeRequest, RawConnection } from "./raw-replies.js";
import { isRedis72 } from "./redis-server.js";
import { Seeded } from "./seeded.js";

export interface DifferentialOptions {
  readonly seed: number;
  /** A real redis-server, and the server that is to answer like it. */
  readonly redisPort: number;
  readonly testedPort: number;
  readonly commands: number;
  readonly protocol: 2 | 3;
  /** `single`: each waits for its reply. `pipelined`: up to 50 at once. `inline`: as lines. */
  readonly mode: "single" | "pipelined" | "inline";
  /** Numbers of the databases to use; they exist on both. */
  readonly databases?: readonly number[];
}

const PIPELINE_MAX = 50;
const COUNT_CHANCE = 0.02;
const TRANSACTION_CHANCE = 0.03;

/** Throws with the command, both replies and the seed when they differ. Empties the databases first. */
export async function compareServers(options: DifferentialOptions): Promise<void> {
  const { seed, redisPort, testedPort, protocol, mode, databases = [0] } = options;
  const random = new Seeded(seed);
  const connections = [await RawConnection.open(redisPort), await RawConnection.open(testedPort)] as const;
  try {
    for (const connection of connections) await prepare(connection, databases, protocol);
    const history: string[] = [];
    for (let left = options.commands; left > 0; ) {
      const size = mode === "pipelined" ? 1 + random.below(Math.min(left, PIPELINE_MAX)) : 1;
      const batch = Array.from({ length: size }, () => nextCommands(random, databases))
        .flat()
        .filter(isAnswered);
      if (random.chance(COUNT_CHANCE)) batch.push(NAME_ALL_KEYS, ["DBSIZE"]);
      left -= size;
      const encode = mode === "inline" ? encodeInline : encodeRequest;
      const bytes = Buffer.concat(batch.map((words) => encode(words)));
      for (const connection of connections) connection.send(bytes);
      for (const words of batch) {
        history.push(show(words));
        const [expected, actual] = await Promise.all([connections[0].reply(), connections[1].reply()]);
        if (!areAlike(words, expected, actual)) {
          throw new Error(describeDifference(options, history, expected, actual));
        }
      }
    }
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Redis 7.2 gives no reply to a wrong password while earlier replies wait to be sent. */
const isAnswered = (words: Words, place: number): boolean =>
  place === 0 || !isRedis72() || !words.some((word) => String(word).toUpperCase() === "AUTH");

const nextCommands = (random: Seeded, databases: readonly number[]): Words[] =>
  random.chance(TRANSACTION_CHANCE) ? randomTransaction(random) : [nextCommand(random, databases)];

function nextCommand(random: Seeded, databases: readonly number[]): Words {
  if (databases.length > 1 && random.chance(0.02)) return ["SELECT", `${random.pick(databases)}`];
  if (random.chance(0.005)) return ["SELECT", random.pick(["-1", "9999", "abc", "99999999999"])];
  if (random.chance(0.003))
    return ["FLUSHDB", ...random.pick([[], ["SYNC"], ["ASYNC"], ["FOO"], ["SYNC", "x"]])];
  return randomCommand(random);
}

async function prepare(
  connection: RawConnection,
  databases: readonly number[],
  protocol: 2 | 3,
): Promise<void> {
  for (const database of databases) {
    await connection.call("SELECT", `${database}`);
    await connection.call("FLUSHDB");
  }
  await connection.call("SELECT", `${databases[0]}`);
  await connection.call("HELLO", `${protocol}`);
}

// --- Comparing ---

/** The first words of commands whose integers are times, with the largest difference that clocks explain. */
const CLOCK_TOLERANCE: Readonly<Record<string, number>> = {
  TTL: 3,
  PTTL: 3_000,
  EXPIRETIME: 3,
  PEXPIRETIME: 3_000,
};

function areAlike(words: Words, expected: Buffer, actual: Buffer): boolean {
  if (expected.equals(actual)) return true;
  const name = String(words[0]).toUpperCase();
  // A command whose arguments are wrong, too, is not sent to the data.
  if (CHECKED_FIRST.has(name) && isError(expected) && isError(actual)) return true;
  if (!isRedis72() && String(actual) === "-ERR timeout is out of range\r\n") return isError(expected);
  // As in 7.0 here: it counts its own arguments first.
  if (name === "COMMAND" && words.length === 3 && isRedis72()) return isError(expected) && isError(actual);
  if (name === "EXEC" && !isError(expected)) return withoutErrors(expected) === withoutErrors(actual);
  // Redis 7.0 writes 0.1 as 0.10000000000000001, and later ones as it is here.
  if (/^B?Z/.test(name) && name !== "ZRANDMEMBER") return withNumbers(expected) === withNumbers(actual);
  if (name.startsWith("X"))
    return comparableStreamReply(words, expected) === comparableStreamReply(words, actual);
  if (ANY_ORDER.has(name)) return sortedLines(expected) === sortedLines(actual);
  // Which ones are chosen is each server's own affair.
  if (AT_RANDOM.has(name)) return linesIn(expected) === linesIn(actual);
  if (name === "KEYS" || (PAGED.has(name) && words.includes(SCAN_ALL))) {
    return sortedLines(expected) === sortedLines(actual);
  }
  // A page of a scan, and where it ends, is each server's own.
  if (PAGED.has(name) && !isError(expected)) return expected[0] === actual[0];
  if (name === "RANDOMKEY") return expected[0] === actual[0] && isNull(expected) === isNull(actual);
  // The tables differ in size.
  if (name === "COMMAND" && words.length === 1) return expected[0] === actual[0];
  // What the server is called, and which client this is.
  if (name === "HELLO") return "*%".includes(String.fromCharCode(expected[0])) && expected[0] === actual[0];
  if (name === "CLIENT" && String(words[1]).toUpperCase() === "ID") return expected[0] === actual[0];
  const tolerance = CLOCK_TOLERANCE[name];
  if (tolerance === undefined || expected[0] !== 0x3a || actual[0] !== 0x3a) return false;
  const [a, b] = [expected, actual].map((reply) => Number(reply.toString("latin1", 1, reply.length - 2)));
  return a > 0 && b > 0 && Math.abs(a - b) <= tolerance;
}

/** Redis looks at the key's type before it does at all arguments; ZRANK has one more since 7.2. */
const CHECKED_FIRST = new Set(["ZRANK", "ZREVRANK", "INCRBYFLOAT", "GETEX", "LCS"]);

/** Among the replies of a transaction, one error is like another. */
const withoutErrors = (reply: Buffer): string => withNumbers(reply).replaceAll(/^-[A-Z]+ .*$/gm, "-");

const isError = (reply: Buffer): boolean => reply[0] === 0x2d;

/** What is not kept in an order. */
const ANY_ORDER = new Set([
  ...["HGETALL", "HKEYS", "HVALS", "HSCAN"],
  ...["SMEMBERS", "SPOP", "SINTER", "SUNION", "SDIFF"],
]);
const PAGED = new Set(["SCAN", "SSCAN"]);
const AT_RANDOM = new Set(["ZRANDMEMBER", "HRANDFIELD", "SRANDMEMBER"]);

/** Without the lengths of texts, and with each number as what it means. */
function withNumbers(reply: Buffer): string {
  const lines = reply.toString("latin1").split("\r\n");
  return lines
    .filter((line) => !/^\$\d/.test(line))
    .map((line) =>
      line.replace(/^(,?)(-?[\d.]+(?:e[-+]?\d+)?)$/, (_, kind, number) => `${kind}${Number(number)}`),
    )
    .join("\n");
}

const linesIn = (reply: Buffer): number => reply.toString("latin1").split("\r\n").length;

const isNull = (reply: Buffer): boolean => /^(?:\$-1|_|\*-1)/.test(reply.toString("latin1", 0, 4));

/** Keys have no line ends but for one, whose parts stay apart alike on both sides. */
function sortedLines(reply: Buffer): string {
  return reply.toString("latin1").split("\r\n").sort().join("\n");
}

// --- Saying what differs ---

function show(words: Words): string {
  return words
    .map((word) => {
      const text = typeof word === "string" ? word : word.toString("latin1");
      const shown = JSON.stringify(text);
      return shown.length > 200 ? `${shown.slice(0, 200)}…` : shown;
    })
    .join(" ");
}

const HISTORY_SHOWN = 30;

function describeDifference(
  options: DifferentialOptions,
  history: readonly string[],
  expected: Buffer,
  actual: Buffer,
): string {
  const { seed, protocol, mode, commands } = options;
  return [
    `replies differ (seed ${seed}, RESP${protocol}, ${mode}, command ${history.length} of ${commands})`,
    ...history.slice(-HISTORY_SHOWN).map((line) => `  ${line}`),
    `redis-server: ${JSON.stringify(expected.toString("latin1").slice(0, 2000))}`,
    `tested:       ${JSON.stringify(actual.toString("latin1").slice(0, 2000))}`,
  ].join("\n");
}
