/** What a replicated `SET` costs the three nodes together in processor time, while 256 clients write through one. */
import { withCluster } from "../../test/support/cluster.js";
import { planOf } from "./plan.js";
import { cpuMs } from "./processor.js";
import { redisBenchmark, VALUE_BYTES } from "./redis.js";
import { Figures, median, perSecond, type Row } from "./report.js";

const WRITE_US_MAX = 40;
const US_PER_MS = 1000;

export async function measureWriteCost(options: { rounds: number; scale: number }): Promise<Row[]> {
  const { fill, set } = planOf(options.scale).minikey;
  const figures = new Figures();
  const costsUs: number[] = [];
  await withCluster({}, async (cluster) => {
    const port = cluster.node("n1").respPort;
    await redisBenchmark(port, fill);
    // The compiler's threads count as well: the first run leaves them nothing to do.
    await redisBenchmark(port, set);
    for (let round = 1; round <= options.rounds; round += 1) {
      const beforeMs = cpuMs(cluster);
      figures.add("set", await redisBenchmark(port, set));
      costsUs.push((US_PER_MS * (cpuMs(cluster) - beforeMs)) / set.requests);
    }
  });
  const costUs = median(costsUs);
  return [
    {
      what: `processor time of three nodes for a \`SET\` of ${VALUE_BYTES} bytes, ${set.clients} clients`,
      ours: `${costUs.toFixed(1)} µs, at ${perSecond(figures.of("set"))}`,
      theirs: "",
      bound: `≤ ${WRITE_US_MAX} µs`,
      kept: costUs <= WRITE_US_MAX,
      command: "npm run bench -- compare --only cost",
    },
  ];
}
