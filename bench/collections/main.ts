/**
 * `npm run bench -- collections`: hashes, lists, sets, sorted sets, streams and a script beside redis-server, one system
 * under load at a time. Prints a table in Markdown for each part. The parts `sizes` and `memory` need Linux.
 */
import { parseArgs } from "node:util";
import { versionOf } from "../compare/command.js";
import { readParts, readPositive } from "../compare/flags.js";
import { describeMachine, markdownTable, type Row } from "../compare/report.js";
import { compareMemory } from "./memory.js";
import { compareRates } from "./rates.js";
import { compareSizes } from "./sizes.js";
import { compareWorkers } from "./workers.js";

const USAGE = `npm run bench -- collections [flags]
  --only NAME,…   of: rates (requests a second beside redis-server),
                  sizes (the cost at 1,000,000 elements over that at 1,000; PING during DEL),
                  memory (of a small hash beside redis-server),
                  workers (jobs a second of clients that wait for one key or several)
  --scale X       of the time of each rate, and of the numbers of elements and hashes; default 1`;

function print(table: string, isKept: boolean): void {
  console.log(`\n${table}`);
  if (!isKept) process.exitCode = 1;
}

const printRows = (rows: readonly Row[]): void =>
  print(
    markdownTable(rows),
    rows.every(({ kept }) => kept),
  );

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { only: { type: "string" }, scale: { type: "string", default: "1" }, help: { type: "boolean" } },
  });
  if (values.help === true) return console.log(USAGE);
  const parts = readParts(values.only, ["rates", "sizes", "memory", "workers"]);
  const scale = readPositive("scale", values.scale);
  const isLoaded = parts.has("rates") || parts.has("memory");
  for (const program of isLoaded ? ["redis-server", "redis-benchmark"] : ["redis-server"]) {
    if ((await versionOf(program, ["--version"])) === undefined) throw new Error(`${program} is needed`);
  }
  console.log(await describeMachine());
  if (parts.has("rates")) {
    const { table, isKept } = await compareRates(scale);
    print(table, isKept);
  }
  if (parts.has("sizes")) printRows(await compareSizes(scale));
  if (parts.has("memory")) printRows(await compareMemory(scale));
  if (parts.has("workers")) console.log(`\n${await compareWorkers(scale)}`);
}

await main();
