/**
 * `npm run bench -- compare`: MinikeyDB beside etcd and redis-server, on this machine and in this run, so that
 * the ratios mean something. Prints a table in Markdown with the command behind each figure.
 *
 * Each round measures every side once, one system running at a time; the figures are the medians of the
 * rounds. MinikeyDB is a cluster of three processes with three replicas of everything, durable and
 * linearizable, as it is by default. A comparison whose other side is missing is left out, and said so.
 */
import { existsSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { FIRST_RELEASE, skipWithoutRelease } from "../../test/support/release.js";
import { measureAllNodes } from "./all-nodes.js";
import { measureLoad } from "./cities.js";
import { versionOf } from "./command.js";
import { measureEventual } from "./eventual.js";
import { measureExpiry } from "./expiry.js";
import { measureFiveNodes } from "./five-nodes.js";
import { measureLarge } from "./large.js";
import { measureLargeValues } from "./large-values.js";
import { measureLongWrites } from "./long-writes.js";
import { measureMegabytes } from "./megabytes.js";
import { measureMset } from "./mset.js";
import { measurePatterns } from "./patterns.js";
import { planOf } from "./plan.js";
import { measurePrefix } from "./prefix.js";
import { measureProgram } from "./program.js";
import { measureBesideRelease } from "./release.js";
import { describeMachine, markdownTable } from "./report.js";
import { compareInRounds } from "./rounds.js";
import { measureTurns } from "./turns.js";

const PARTS = [
  "etcd",
  "redis",
  "program",
  "patterns",
  "five-nodes",
  "all-nodes",
  "release",
  "mset",
  "turns",
  "megabytes",
  "transactions",
  "bulk",
  "combining",
  "keys",
  "expiry",
  "large-values",
  "eventual",
  "large",
  "prefix",
  "cities",
];

const USAGE = `npm run bench -- compare [flags]
  --etcd PROGRAM     default: etcd, as found on the path
  --cities FILE      records for minikey load (also MINIKEYDB_BENCH_CITIES)
  --only NAME,…      of: ${PARTS.join(", ")}
  --rounds N         default 3
  --scale X          of the number of requests and keys, default 1
  --out FILE         writes the tables there as well`;

interface Options {
  readonly etcd: string;
  readonly cities: string | undefined;
  readonly only: readonly string[];
  readonly rounds: number;
  readonly scale: number;
  readonly out: string | undefined;
}

function readOptions(): Options | undefined {
  const string = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      etcd: string,
      cities: string,
      only: string,
      rounds: string,
      scale: string,
      out: string,
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return undefined;
  const only = values.only?.split(",") ?? PARTS;
  const unknown = only.find((name) => !PARTS.includes(name));
  if (unknown !== undefined) throw new Error(`--only takes ${PARTS.join(", ")}, not ${unknown}`);
  return {
    etcd: values.etcd ?? "etcd",
    cities: values.cities ?? process.env["MINIKEYDB_BENCH_CITIES"],
    only,
    rounds: Number(values.rounds ?? 3),
    scale: Number(values.scale ?? 1),
    out: values.out,
  };
}

async function main(): Promise<void> {
  const options = readOptions();
  if (options === undefined) {
    console.log(USAGE);
    return;
  }
  const missing: string[] = [];
  const wants = (name: string, isThere: boolean, reason: string): boolean => {
    if (options.only.includes(name) && !isThere) missing.push(`${name}: left out, ${reason}`);
    return options.only.includes(name) && isThere;
  };
  const hasRedis = (await versionOf("redis-benchmark", ["--version"])) !== undefined;
  if (!hasRedis) throw new Error("redis-benchmark is needed (Debian: redis-tools, redis-server)");
  const { etcd, cities } = options;
  const hasEtcd = (await versionOf(etcd, ["--version"])) !== undefined;
  const withEtcd = wants("etcd", hasEtcd, `no program ${etcd}: put it on the path, or give --etcd PROGRAM`);
  const withServer = (await versionOf("redis-server", ["--version"])) !== undefined;
  const withRedis = wants("redis", withServer, "no redis-server");
  const withCities = wants("cities", cities !== undefined && existsSync(cities), "no --cities FILE");

  const plan = planOf(options.scale);
  const rows = await compareInRounds(withEtcd ? etcd : undefined, withRedis, options.rounds, plan);
  if (wants("program", withServer, "no redis-server")) rows.push(...(await measureProgram(options)));
  if (wants("patterns", withServer, "no redis-server")) rows.push(...(await measurePatterns(options)));
  if (options.only.includes("five-nodes")) rows.push(...(await measureFiveNodes(options)));
  if (wants("all-nodes", withServer, "no redis-server")) rows.push(...(await measureAllNodes(options)));
  const noRelease = options.only.includes("release") && skipWithoutRelease(FIRST_RELEASE);
  if (wants("release", noRelease === false, `${noRelease}`))
    rows.push(...(await measureBesideRelease(options)));
  if (wants("mset", withServer, "no redis-server")) rows.push(...(await measureMset(options)));
  if (wants("turns", process.platform === "linux", "it needs Linux"))
    rows.push(...(await measureTurns(options)));
  if (wants("megabytes", withServer, "no redis-server")) rows.push(...(await measureMegabytes(options)));
  for (const only of ["transactions", "bulk", "combining", "keys"] as const)
    if (wants(only, withServer, "no redis-server")) rows.push(...(await measureLongWrites(only, options)));
  if (wants("expiry", withServer, "no redis-server")) rows.push(...(await measureExpiry(options)));
  if (options.only.includes("large-values")) rows.push(...(await measureLargeValues(options)));
  if (wants("eventual", withServer, "no redis-server")) rows.push(...(await measureEventual(options)));
  if (options.only.includes("large"))
    rows.push(...(await measureLarge({ keys: Math.round(1_000_000 * options.scale) })));
  if (options.only.includes("prefix"))
    rows.push(...(await measurePrefix({ keys: Math.round(1_000_000 * options.scale) })));
  if (withCities) rows.push(...(await measureLoad(cities ?? "")));
  const report = [
    await describeMachine(etcd),
    "",
    markdownTable(rows),
    ...missing.map((line) => `\n${line}`),
  ].join("\n");
  console.log(report);
  if (options.out !== undefined) writeFileSync(options.out, `${report}\n`);
  process.exitCode = rows.every(({ kept }) => kept) ? 0 : 1;
}

await main();
