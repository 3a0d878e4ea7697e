/**
 * `MSET` of ten keys drawn at random, and so a transaction over partitions, beside redis-server that has each write on
 * disk before it answers. The first round does not count: it has the nodes compile.
 */
import { withCluster } from "../../test/support/cluster.js";
import { benchmarkCommand, DURABLE, type RedisBenchmark, RedisServer, redisBenchmark } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const MSET_TIMES_REDIS = 0.25;
const REQUESTS = 50_000;

export async function measureMset(options: { rounds: number; scale: number }): Promise<Row[]> {
  const requests = Math.max(100, Math.round(REQUESTS * options.scale));
  const load: RedisBenchmark = { test: "mset", clients: 50, requests };
  const figures = new Figures();
  const redis = await RedisServer.start(DURABLE);
  try {
    await withCluster({}, async (cluster) => {
      for (let round = 0; round <= options.rounds; round += 1) {
        console.error(round === 0 ? "a round that does not count" : `round ${round} of ${options.rounds}`);
        const counted = round === 0 ? new Figures() : figures;
        counted.add("minikey mset", await redisBenchmark(cluster.node("n1").respPort, load));
        counted.add("redis mset", await redisBenchmark(redis.port, load));
      }
    });
  } finally {
    await redis.stop();
  }
  const ratio = figures.ratio("minikey mset", "redis mset");
  return [
    {
      what: `\`MSET\` of 10 keys over partitions, ${load.clients} clients`,
      ours: perSecond(figures.of("minikey mset")),
      theirs: `redis-server ${DURABLE.join(" ")}: ${perSecond(figures.of("redis mset"))}`,
      ratio,
      bound: `≥ ${MSET_TIMES_REDIS}`,
      kept: ratio >= MSET_TIMES_REDIS,
      command: benchmarkCommand(load),
    },
  ];
}
