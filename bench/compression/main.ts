/**
 * `npm run bench -- compression`: clients that write documents to three nodes, with each value of `--compression`, over lines of
 * several widths. The documents are cut from `--file`, or from the manual. Needs Linux, and `tc` of iproute2.
 */
import { readdirSync, readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { measureRequests, openIoredis } from "../compare/one-connection.js";
import { cpuMs } from "../compare/processor.js";
import { tableOf, whole } from "../compare/report.js";
import { withNarrowLines } from "../network/narrow-lines.js";
import { inOwnNetwork } from "../network/own-network.js";

const MODES = ["never", "auto", "always"] as const;
const SIZES_BYTES = [16_000, 1_000_000];
/** Undefined: as wide as the machine makes it. They get narrower, since `auto` goes on for a while once it has begun. */
const LINES_MEGABITS = [undefined, 300, 100];
const AT_ONCE = 16;
const STORED_BYTES = 50_000_000;
const WARM_UP_SECONDS = 4;
const MEASURED_SECONDS = 4;
const MANUAL = new URL("../../../docs/", import.meta.url);

const { values: flags } = parseArgs({ options: { file: { type: "string" } } });

/** Twice the largest document at least. Deflate finds no repeats that are more than 32 KiB apart. */
function readSource(): Buffer {
  const pages = () => readdirSync(MANUAL).filter((name) => name.endsWith(".md"));
  const files = flags.file === undefined ? pages().map((name) => new URL(name, MANUAL)) : [flags.file];
  const text = Buffer.concat(files.map((file) => readFileSync(file)));
  return Buffer.alloc(Math.max(text.length, 2 * Math.max(...SIZES_BYTES)), text);
}

const below = (limit: number): number => Math.floor(Math.random() * limit);

/** Megabytes a second, and in brackets the nanoseconds of processor time that all nodes take for a byte. */
async function measure(cluster: Cluster, source: Buffer, sizeBytes: number): Promise<string> {
  const connection = openIoredis(cluster.node("n1").respPort);
  const write = () => {
    const start = below(source.length - sizeBytes);
    const document = source.subarray(start, start + sizeBytes);
    return connection.client.set(`document:${below(STORED_BYTES / sizeBytes)}`, document);
  };
  try {
    await measureRequests(write, WARM_UP_SECONDS, AT_ONCE);
    const [beforeMs, beganMs] = [cpuMs(cluster), performance.now()];
    const bytesAMs = ((await measureRequests(write, MEASURED_SECONDS, AT_ONCE)).rps * sizeBytes) / 1_000;
    const nsAByte = (1e6 * (cpuMs(cluster) - beforeMs)) / (bytesAMs * (performance.now() - beganMs));
    return `${whole.format(bytesAMs / 1_000)} (${whole.format(nsAByte)})`;
  } finally {
    connection.close();
  }
}

const CASES = LINES_MEGABITS.flatMap((megabits) => SIZES_BYTES.map((sizeBytes) => ({ megabits, sizeBytes })));

await inOwnNetwork("ip link set lo mtu 9000", async () => {
  const source = readSource();
  const lines = CASES.map(({ megabits, sizeBytes }) => [
    `${megabits ?? "no limit"}`,
    whole.format(sizeBytes),
  ]);
  for (const mode of MODES) {
    await withCluster({ extraArgs: ["--compression", mode] }, async (cluster) => {
      for (const [i, { megabits, sizeBytes }] of CASES.entries()) {
        const run = () => measure(cluster, source, sizeBytes);
        lines[i].push(await (megabits === undefined ? run() : withNarrowLines(cluster, megabits, run)));
        console.error(`${mode}: ${lines[i].join(" | ")}`);
      }
    });
  }
  console.log(tableOf(["Mbit/s", "bytes of a document", ...MODES.map((mode) => `\`${mode}\``)], lines));
});
