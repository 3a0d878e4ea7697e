/**
 * `npm run bench -- encrypted`: what encryption between nodes costs a cluster. Two clusters run side by side, of three
 * nodes each: one on 127.0.0.1, where frames travel in plain text, one on an address of a network that exists only for
 * this run, as if its nodes were on machines of their own. 256 clients ask them in turn, first one, then the other.
 */
import { parseArgs } from "node:util";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { cpuMs } from "../compare/processor.js";
import { benchmarkArgs, benchmarkCommand, type RedisBenchmark, runBenchmark } from "../compare/redis.js";
import { inOwnNetwork } from "../network/own-network.js";

const OWN_ADDRESS = "10.77.0.1";
const PASSWORD = "bench";

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "40" }, requests: { type: "string", default: "30000" } },
});

interface Side {
  readonly cluster: Cluster;
  readonly host: string;
}

interface Figures {
  readonly rps: number;
  /** Processor time of the three nodes together, in microseconds a request. */
  readonly cpuUs: number;
}

async function measure({ cluster, host }: Side, load: RedisBenchmark): Promise<Figures> {
  const before = cpuMs(cluster);
  const args = ["-h", host, "-a", PASSWORD, ...benchmarkArgs(load)];
  const { rps } = await runBenchmark(cluster.node("n1").respPort, args);
  return { rps, cpuUs: (1000 * (cpuMs(cluster) - before)) / load.requests };
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}

/** In turn, and each first as often as the other: what the machine does meanwhile weighs on both. */
async function compare(plain: Side, encrypted: Side, load: RedisBenchmark): Promise<string> {
  const pairs: (readonly [Figures, Figures])[] = [];
  await measure(plain, load);
  await measure(encrypted, load);
  while (pairs.length < Number(values.rounds)) {
    if (pairs.length % 2 === 0) {
      const first = await measure(plain, load);
      pairs.push([first, await measure(encrypted, load)]);
    } else {
      const first = await measure(encrypted, load);
      pairs.push([await measure(plain, load), first]);
    }
  }
  const ratio = (of: (figures: Figures) => number) =>
    median(pairs.map(([without, with_]) => of(with_) / of(without))).toFixed(2);
  const cells = [`\`${benchmarkCommand(load)}\``, ratio(({ rps }) => rps), ratio(({ cpuUs }) => cpuUs)];
  return `| ${cells.join(" | ")} |`;
}

async function run(): Promise<void> {
  const environment = { MINIKEY_PASSWORD: PASSWORD };
  await withCluster({ environment }, async (plain) => {
    await withCluster({ environment, host: OWN_ADDRESS }, async (encrypted) => {
      console.log("| command | requests a second, of those in plain text | processor time, the same |");
      console.log("| --- | --- | --- |");
      for (const test of ["set", "get"] as const) {
        const load = { test, clients: 256, requests: Number(values.requests) };
        const sides = [
          { cluster: plain, host: "127.0.0.1" },
          { cluster: encrypted, host: OWN_ADDRESS },
        ] as const;
        console.log(await compare(...sides, load));
      }
    });
  });
}

await inOwnNetwork(`ip addr add ${OWN_ADDRESS}/32 dev lo`, run);
