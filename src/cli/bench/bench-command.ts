/**
 * `minikey bench`: how fast the user's own cluster is for a load of his choice. The defaults are an ordinary program: few
 * connections, many requests under way on each, reads and writes mixed. Its keys are its own, and go when it ends.
 */
import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import Table from "cli-table3";
import { Client } from "../../client/client.js";
import { type EndpointFlags, readEndpoints } from "../endpoints.js";
import { ExitError } from "../failure.js";
import { onStopSignals } from "../stop-signals.js";
import { COLUMNS, describeAnswered, rowsOf } from "./figures.js";
import { Load, type Result } from "./load.js";
import { renderPage } from "./page.js";

export interface BenchFlags extends EndpointFlags {
  readonly keyspace: string;
  readonly connections: number;
  readonly atOnce: number;
  /** Percent. */
  readonly writes: number;
  readonly size: number;
  readonly keys: number;
  readonly time: number;
  readonly json?: boolean;
  readonly html?: string;
}

const DELETED_AT_ONCE = 1_000;

/** On a terminal, in place of what was said last. */
function say(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001B[K${text}`);
}

export async function runBench(flags: BenchFlags): Promise<void> {
  const { keyspace, connections, atOnce, writes, size, keys, time, json, html } = flags;
  const endpoints = await readEndpoints(flags);
  const first = new Client(await endpoints.openReady({ keyspace }));
  const others = Array.from({ length: connections - 1 }, () => new Client(endpoints.open({ keyspace })));
  const clients = [first, ...others];
  const prefix = `bench:${randomUUID()}:`;
  const keyOf = (i: number): string => `${prefix}${i}`;
  const load = new Load(clients, { atOnce, writes: writes / 100, valueBytes: size, keyOf, keys });
  const forget = onStopSignals({
    signals: ["SIGINT", "SIGTERM"],
    stop: () => load.stop(),
    stopAtOnce: () => process.exit(1),
  });
  const words =
    `${connections} connections with ${atOnce} requests under way on each, ${writes} % writes, ` +
    `values of ${size} bytes, ${keys} keys of ${keyspace}`;
  try {
    say("writing the keys …");
    await load.fill();
    const result = await load.run(time, () => {
      const last = load.curve.at(-1);
      say(`${load.curve.length} of ${time} s · ${last?.answered.toLocaleString("en")} requests a second`);
    });
    say("");
    if (json === true) process.stdout.write(`${JSON.stringify({ ...flagsOf(flags), ...result })}\n`);
    else process.stdout.write(`${words}\n${tableOf(result)}\n`);
    if (html !== undefined) await writePage(html, renderPage("minikey bench", words, result));
    if (result.all.count === 0) throw new ExitError("nothing was answered");
  } finally {
    load.stop();
    say("removing the keys …");
    try {
      await removeKeys(first, keyOf, keys);
    } finally {
      say("");
      forget();
      await Promise.all(clients.map((client) => client.close()));
    }
  }
}

async function writePage(file: string, page: string): Promise<void> {
  try {
    await writeFile(file, page);
  } catch (error) {
    throw new ExitError(`the page is not written: ${(error as Error).message}`);
  }
}

const flagsOf = ({ keyspace, connections, atOnce, writes, size, keys }: BenchFlags) => ({
  keyspace,
  connections,
  atOnce,
  writesPercent: writes,
  valueBytes: size,
  keys,
});

async function removeKeys(client: Client, keyOf: (i: number) => string, keys: number): Promise<void> {
  try {
    for (let from = 0; from < keys; from += DELETED_AT_ONCE) {
      const length = Math.min(DELETED_AT_ONCE, keys - from);
      await client.command("DEL", ...Array.from({ length }, (_, i) => keyOf(from + i)));
    }
  } catch (error) {
    const prefix = keyOf(0).slice(0, -1);
    throw new ExitError(`keys are left, all that begin with ${prefix}: ${(error as Error).message}`);
  }
}

const milliseconds = (value: number): string => value.toFixed(value < 10 ? 2 : 1);

function tableOf(result: Result): string {
  const table = new Table({ head: [...COLUMNS], style: { head: [], border: [] } });
  table.push(...rowsOf(result, milliseconds));
  return `${table.toString()}\nmilliseconds from request to answer · ${describeAnswered(result)}`;
}
