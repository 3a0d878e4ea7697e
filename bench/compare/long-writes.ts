/**
 * How long another client's `PING` waits, on the node that is asked and on the others, while much is written at once: by one
 * `MULTI` of many commands, by commands of many items or keys, or by a command on large collections; beside redis-server. The figures are the medians of the rounds.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { withCluster } from "../../test/support/cluster.js";
import { encodeRequest } from "../../test/support/raw-replies.js";
import { type Framing, pipelineLarge } from "./large-replies.js";
import { TURN_MS_MAX, whilePinged } from "./pinged.js";
import { RedisServer } from "./redis.js";
import { median, type Row } from "./report.js";

/** Replicas make the writes of several partitions after the answer. */
const AFTERWARDS_MS = 500;

/** For the replicas to store what was made before a round. */
const SETTLING_MS = 2_000;

const SHORT_REPLIES: Framing = { headEnd: "\r\n", bodyBytes: () => 0, isGood: (head) => !head.includes("-") };

interface Load {
  readonly name: string;
  /** One for each reply. */
  readonly requests: readonly string[];
  /** Sent before each round, and not measured; absent: all keys go. */
  readonly before?: readonly string[];
}

const scored = (i: number): string[] => [`${(i * 7_919) % 1_000}`, `member:${i}`];

function transaction(count: number, name: string, command: (i: number) => string): Load {
  const commands = Array.from({ length: count }, (_, i) => `${command(i)}\r\n`);
  // The replies within that to `EXEC` count as those to empty requests.
  const requests = ["MULTI\r\n", ...commands, "EXEC\r\n", ...commands.map(() => "")];
  return { name: `a \`MULTI\` of ${count} ${name}`, requests };
}

function pipeline(commands: number, members: number): Load {
  const requests = Array.from({ length: commands }, (_, command) => {
    const items = Array.from({ length: members }, (_item, i) => scored(command * members + i));
    return encodeRequest(["ZADD", "scores", ...items.flat()]).toString();
  });
  return { name: `${commands} × \`ZADD\` of ${members} members`, requests };
}

const FILLED_A_COMMAND = 5_000;

/** Two sorted sets of one partition, of that size. Each shares half of its members with the other. */
function filling(size: number): string[] {
  return [0, 1].flatMap((which) => {
    const requests: string[] = [];
    for (let from = 0; from < size; from += FILLED_A_COMMAND) {
      const length = Math.min(FILLED_A_COMMAND, size - from);
      const ids = Array.from({ length }, (_, i) => from + i + which * Math.floor(size / 2));
      requests.push(
        encodeRequest(["ZADD", `{a}z${which}`, ...ids.flatMap((id) => [`${id}`, `m${id}`])]).toString(),
      );
    }
    return requests;
  });
}

function onLargeCollections(size: number): Load[] {
  const load = (name: string, command: string, before = "DEL {a}to to", moreLines = 0): Load => ({
    name: `${name}, of ${size} members`,
    requests: [`${command}\r\n`, ...Array.from({ length: moreLines }, () => "")],
    before: [`${before}\r\n`],
  });
  return [
    load("`ZUNIONSTORE` of two in one partition", "ZUNIONSTORE {a}to 2 {a}z0 {a}z1"),
    load("`ZINTERSTORE` into another partition", "ZINTERSTORE to 2 {a}z0 {a}z1"),
    load("`ZINTERCARD`", "ZINTERCARD 2 {a}z0 {a}z1"),
    load("`ZREMRANGEBYRANK` of half", `ZREMRANGEBYRANK {a}to 0 ${size >> 1}`, "COPY {a}z0 {a}to REPLACE"),
    load("`COPY` in one partition", "COPY {a}z0 {a}to"),
    load("`RENAME` into another partition", "RENAME {a}to to", "COPY {a}z0 {a}to REPLACE"),
    load("`ZRANGE` of all, with scores", "ZRANGE {a}z0 0 -1 WITHSCORES", undefined, 4 * size),
  ];
}

function ofManyKeys(count: number): Load[] {
  const keys = Array.from({ length: count }, (_, i) => `key:${i}`);
  const pairs = keys.flatMap((key) => [key, "12345678"]);
  const request = (name: string, words: readonly string[]) => encodeRequest([name, ...words]).toString();
  return [
    { name: `\`MSETNX\` of ${count} keys`, requests: [request("MSETNX", pairs)] },
    // Of the keys that are left from that. Each value takes two lines.
    {
      name: `\`MGET\` of ${count} keys`,
      requests: [request("MGET", keys), ...pairs.map(() => "")],
      before: ["PING\r\n"],
    },
  ];
}

const largeSize = (scale: number): number => Math.ceil(1_000_000 * scale);

/** By their names behind `--only`. */
const LOADS = {
  transactions(scale: number): Load[] {
    const counts = [5_000, 65_000].map((whole) => Math.ceil(whole * scale));
    return [
      ...counts.map((n) => transaction(n, "`ZADD`s to one key", (i) => `ZADD scores ${scored(i).join(" ")}`)),
      ...counts.map((n) => transaction(n, "`SET`s of as many keys", (i) => `SET key:${i} ${i}`)),
    ];
  },
  bulk: (scale: number): Load[] =>
    [
      [1, 10_000],
      [1, 100_000],
      [100, 1_000],
      [1_000, 100],
    ].map(([commands, members]) => pipeline(commands, Math.ceil(members * scale))),
  combining: (scale: number): Load[] => onLargeCollections(largeSize(scale)),
  keys: (scale: number): Load[] => ofManyKeys(Math.ceil(100_000 * scale)),
};

interface Outcome {
  readonly askedMs: number;
  readonly othersMs: number;
  readonly tookMs: number;
}

const longest = (delaysMs: readonly number[]): number => delaysMs.reduce((a, b) => Math.max(a, b), 0);

async function send(port: number, requests: readonly string[]): Promise<void> {
  const [failure] = await pipelineLarge(port, SHORT_REPLIES, requests);
  if (failure !== undefined) throw new Error(failure);
}

/** `ports`: that of the node that is asked first. */
async function runOnce(ports: readonly number[], { requests, before }: Load): Promise<Outcome> {
  await send(ports[0], before ?? ["FLUSHDB\r\n"]);
  if (before !== undefined) await sleep(SETTLING_MS);
  const { tookMs, delaysMs } = await whilePinged(ports, async () => {
    await send(ports[0], requests);
    await sleep(AFTERWARDS_MS);
  });
  const [asked, ...others] = delaysMs.map(longest);
  return { askedMs: asked, othersMs: longest(others), tookMs: tookMs - AFTERWARDS_MS };
}

/** The first run is not counted: nobody is measured cold. */
async function measure(ports: readonly number[], load: Load, rounds: number): Promise<Outcome> {
  const outcomes: Outcome[] = [];
  for (let round = 0; round <= rounds; round += 1) outcomes.push(await runOnce(ports, load));
  const of = (figure: keyof Outcome) => Math.round(median(outcomes.slice(1).map((one) => one[figure])));
  return { askedMs: of("askedMs"), othersMs: of("othersMs"), tookMs: of("tookMs") };
}

export async function measureLongWrites(
  only: keyof typeof LOADS,
  {
    rounds,
    scale,
  }: {
    rounds: number;
    scale: number;
  },
): Promise<Row[]> {
  const rows: Row[] = [];
  const server = await RedisServer.start([]);
  try {
    await withCluster({}, async (cluster) => {
      const ports = cluster.nodes.map(({ respPort }) => respPort);
      if (only === "combining")
        for (const port of [ports[0], server.port]) await send(port, filling(largeSize(scale)));
      for (const load of LOADS[only](scale)) {
        const ours = await measure(ports, load, rounds);
        const theirs = await measure([server.port], load, rounds);
        rows.push({
          what: `longest \`PING\` beside ${load.name}`,
          ours: `${ours.askedMs} ms, on the other nodes ${ours.othersMs} ms; done in ${ours.tookMs} ms`,
          theirs: `redis-server: ${theirs.askedMs} ms; done in ${theirs.tookMs} ms`,
          ratio: ours.askedMs / theirs.askedMs,
          bound: `≤ ${TURN_MS_MAX} ms`,
          kept: Math.max(ours.askedMs, ours.othersMs) <= TURN_MS_MAX,
          command: `npm run bench -- compare --only ${only}`,
        });
      }
    });
  } finally {
    await server.stop();
  }
  return rows;
}
