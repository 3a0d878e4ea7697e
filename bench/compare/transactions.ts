/**
 * How long another client's `PING` waits, on the node that is asked and on the others, while one `MULTI` of many commands is
 * sent and carried out; beside redis-server. The figures are the medians of the rounds.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { withCluster } from "../../test/support/cluster.js";
import { type Framing, pipelineLarge } from "./large-replies.js";
import { TURN_MS_MAX, whilePinged } from "./pinged.js";
import { RedisServer } from "./redis.js";
import { median, type Row } from "./report.js";

const COUNTS = [5_000, 65_000];
const COMMAND = "npm run bench -- compare --only transactions";
/** Replicas make the writes of several partitions after the answer. */
const AFTERWARDS_MS = 500;

const SHORT_REPLIES: Framing = { headEnd: "\r\n", bodyBytes: () => 0, isGood: (head) => !head.includes("-") };

interface Load {
  readonly name: string;
  readonly command: (i: number) => string;
}

const LOADS: readonly Load[] = [
  { name: "`ZADD`s to one key", command: (i) => `ZADD scores ${(i * 7_919) % 1_000} member:${i}` },
  { name: "`SET`s of as many keys", command: (i) => `SET key:${i} ${i}` },
];

interface Outcome {
  readonly askedMs: number;
  readonly othersMs: number;
  readonly tookMs: number;
}

const longest = (delaysMs: readonly number[]): number => delaysMs.reduce((a, b) => Math.max(a, b), 0);

/** `ports`: that of the node that is asked first. */
async function runOnce(ports: readonly number[], { command }: Load, count: number): Promise<Outcome> {
  const commands = Array.from({ length: count }, (_, i) => `${command(i)}\r\n`);
  // The replies within that to `EXEC` count as those to empty requests.
  const requests = ["MULTI\r\n", ...commands, "EXEC\r\n", ...commands.map(() => "")];
  const send = async (some: readonly string[]): Promise<void> => {
    const [failure] = await pipelineLarge(ports[0], SHORT_REPLIES, some);
    if (failure !== undefined) throw new Error(failure);
  };
  await send(["FLUSHDB\r\n"]);
  const { tookMs, delaysMs } = await whilePinged(ports, async () => {
    await send(requests);
    await sleep(AFTERWARDS_MS);
  });
  const [asked, ...others] = delaysMs.map(longest);
  return { askedMs: asked, othersMs: longest(others), tookMs: tookMs - AFTERWARDS_MS };
}

/** The first run is not counted: nobody is measured cold. */
async function measure(
  ports: readonly number[],
  load: Load,
  count: number,
  rounds: number,
): Promise<Outcome> {
  const outcomes: Outcome[] = [];
  for (let round = 0; round <= rounds; round += 1) outcomes.push(await runOnce(ports, load, count));
  const of = (figure: keyof Outcome) => Math.round(median(outcomes.slice(1).map((one) => one[figure])));
  return { askedMs: of("askedMs"), othersMs: of("othersMs"), tookMs: of("tookMs") };
}

export async function measureTransactions({
  rounds,
  scale,
}: {
  rounds: number;
  scale: number;
}): Promise<Row[]> {
  const rows: Row[] = [];
  const server = await RedisServer.start([]);
  try {
    await withCluster({}, async (cluster) => {
      const ports = cluster.nodes.map(({ respPort }) => respPort);
      for (const load of LOADS) {
        for (const count of COUNTS.map((whole) => Math.ceil(whole * scale))) {
          const ours = await measure(ports, load, count, rounds);
          const theirs = await measure([server.port], load, count, rounds);
          rows.push({
            what: `longest \`PING\` beside a \`MULTI\` of ${count} ${load.name}`,
            ours: `${ours.askedMs} ms, on the other nodes ${ours.othersMs} ms; done in ${ours.tookMs} ms`,
            theirs: `redis-server: ${theirs.askedMs} ms; done in ${theirs.tookMs} ms`,
            ratio: ours.askedMs / theirs.askedMs,
            bound: `≤ ${TURN_MS_MAX} ms`,
            kept: Math.max(ours.askedMs, ours.othersMs) <= TURN_MS_MAX,
            command: COMMAND,
          });
        }
      }
    });
  } finally {
    await server.stop();
  }
  return rows;
}
