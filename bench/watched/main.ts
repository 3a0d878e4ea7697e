/**
 * `npm run bench -- watched`: what it costs a busy node to be watched, and a browser to show it. A cluster of three nodes is
 * under load all the time; n1 is asked for its metrics, or shown by ten dashboards, for every other slice of it. Its
 * processor time a request, with and without, says what that took.
 *
 * Two parts take long, and run only when they are named: `memory` keeps a page open for an hour (`--minutes`); `tree` loads a
 * million keys (`--keys`) into one folder, and opens it.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Browser, Page } from "playwright-core";
import { browserMissing, openBrowser } from "../../test/support/browser.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { redisBenchmark } from "../compare/redis.js";
import { loadFolder, timeTree } from "./tree.js";

const PARTS = ["metrics", "dashboards", "view", "memory", "tree"] as const;

const { values, positionals } = parseArgs({
  options: {
    pairs: { type: "string", default: "8" },
    requests: { type: "string", default: "60000" },
    minutes: { type: "string", default: "60" },
    keys: { type: "string", default: "1000000" },
  },
  allowPositionals: true,
});
const unknown = positionals.find((word) => !PARTS.some((part) => part === word));
if (unknown !== undefined) throw new Error(`there is no part ${unknown}: ${PARTS.join(", ")}`);
const isWanted = (part: (typeof PARTS)[number]): boolean =>
  (positionals.length === 0 && part !== "memory" && part !== "tree") || positionals.includes(part);

const TICK_MS = 10;
/** So often that it can be seen; the figure is for Prometheus's usual interval. */
const SCRAPE_MS = 50;
const USUAL_SCRAPE_MS = 15_000;
const DASHBOARDS = 10;
const VIEWS = 15;
const MINUTE_MS = 60_000;
/** Enough for the curves to move. */
const REQUEST_MS = 500;
const median = (all: readonly number[]): number => all.toSorted((a, b) => a - b)[Math.floor(all.length / 2)];

/** Of n1 so far. */
function cpuMs(cluster: Cluster): number {
  const fields = readFileSync(`/proc/${cluster.node("n1").pid}/stat`, "utf8")
    .split(") ")[1]
    .split(" ");
  return TICK_MS * (Number(fields[11]) + Number(fields[12]));
}

interface Slice {
  readonly cpuMs: number;
  readonly tookMs: number;
}

async function underLoad(cluster: Cluster): Promise<Slice> {
  const beforeMs = cpuMs(cluster);
  const startMs = performance.now();
  const requests = Number(values.requests);
  await redisBenchmark(cluster.node("n1").respPort, { test: "get", clients: 50, requests });
  return { cpuMs: cpuMs(cluster) - beforeMs, tookMs: performance.now() - startMs };
}

/** What `watch` costs n1, in milliseconds of processor time a second. `watch` returns what ends it. */
async function costOf(cluster: Cluster, watch: () => Promise<() => Promise<void>>): Promise<number> {
  const costs: number[] = [];
  for (let pair = 0; pair < Number(values.pairs); pair += 1) {
    const slices: Slice[] = [];
    for (const isWatched of pair % 2 === 0 ? [true, false] : [false, true]) {
      const end = isWatched ? await watch() : undefined;
      const slice = await underLoad(cluster);
      await end?.();
      slices[isWatched ? 1 : 0] = slice;
    }
    const [alone, watched] = slices;
    costs.push((1000 * (watched.cpuMs - alone.cpuMs)) / watched.tookMs);
  }
  return median(costs);
}

async function scrapes(cluster: Cluster): Promise<string> {
  let count = 0;
  let watchedMs = 0;
  const perSecond = await costOf(cluster, async () => {
    let isOver = false;
    const startMs = performance.now();
    const scraping = (async () => {
      while (!isOver) {
        await (await fetch(`${cluster.http("n1")}/metrics`)).text();
        count += 1;
        await sleep(SCRAPE_MS);
      }
    })();
    return await Promise.resolve(async () => {
      isOver = true;
      watchedMs += performance.now() - startMs;
      await scraping;
    });
  });
  const eachMs = perSecond / ((1000 * count) / watchedMs);
  const share = (100 * eachMs) / USUAL_SCRAPE_MS;
  return `${eachMs.toFixed(1)} ms of processor time; one in 15 s is ${share.toFixed(3)} % of a core`;
}

const showsCluster = async (page: Page): Promise<void> =>
  await page.getByRole("heading", { name: /^All is well/ }).waitFor();

async function dashboards(cluster: Cluster, browser: Browser): Promise<string> {
  const address = `${cluster.http("n1")}/`;
  const pages = await Promise.all(Array.from({ length: DASHBOARDS }, () => browser.newPage()));
  const perSecond = await costOf(cluster, async () => {
    for (const page of pages) {
      await page.goto(address);
      await showsCluster(page);
    }
    return async () => {
      for (const page of pages) await page.goto("about:blank");
    };
  });
  for (const page of pages) await page.close();
  return `${(perSecond / 10).toFixed(1)} % of a core`;
}

/**
 * By the page's own clock, which begins with the navigation, once the frame with the state is drawn. Asking from outside would
 * add the time of the scripts that the driver puts into the page, and of its pauses between two looks.
 */
const TELL_WHEN_SHOWN = `new MutationObserver((_, observer) => {
  if (document.getElementById("health") === null) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => console.log(performance.now())));
}).observe(document, { childList: true, subtree: true });`;

/** From the click on a link to the state of the cluster, in a browser that has never been there. */
async function firstView(cluster: Cluster, browser: Browser): Promise<string> {
  const tookMs: number[] = [];
  for (let view = 0; view < VIEWS; view += 1) {
    const page = await browser.newPage();
    const shown = new Promise<string>((resolve) => page.once("console", (line) => resolve(line.text())));
    await page.addInitScript(TELL_WHEN_SHOWN);
    await page.goto(`${cluster.http("n1")}/`, { waitUntil: "commit" });
    tookMs.push(Number(await shown));
    await showsCluster(page);
    await page.close();
  }
  return `${Math.round(median(tookMs))} ms (slowest ${Math.round(Math.max(...tookMs))})`;
}

/** Of the page with the curves, after its first minute and at the end, each time without garbage. */
async function pageMemory(cluster: Cluster, browser: Browser): Promise<string> {
  const page = await browser.newPage();
  await page.goto(`${cluster.http("n1")}/`);
  await showsCluster(page);
  const session = await page.context().newCDPSession(page);
  const measure = async (): Promise<string> => {
    await session.send("HeapProfiler.collectGarbage");
    const { usedSize } = await session.send("Runtime.getHeapUsage");
    const { nodes } = await session.send("Memory.getDOMCounters");
    return `${(usedSize / 1024 / 1024).toFixed(1)} MiB and ${nodes} DOM nodes`;
  };
  const client = await cluster.resp("n1");
  const keepBusy = async (minutes: number): Promise<void> => {
    for (
      const endMs = performance.now() + minutes * MINUTE_MS;
      performance.now() < endMs;
      await sleep(REQUEST_MS)
    ) {
      await client.call("INCR", "requests");
    }
  };
  await keepBusy(1);
  const first = await measure();
  await keepBusy(Number(values.minutes) - 1);
  await showsCluster(page);
  return `${first} after a minute; ${await measure()} after ${values.minutes}`;
}

async function tree(cluster: Cluster, browser: Browser): Promise<readonly (readonly [string, string])[]> {
  const keys = Number(values.keys);
  await loadFolder(cluster, keys);
  const times = await timeTree(cluster, browser);
  const told = (tookMs: readonly number[]) =>
    `${Math.round(median(tookMs))} ms (slowest ${Math.round(Math.max(...tookMs))})`;
  return [
    [`the tree, with ${keys.toLocaleString("en")} keys in one folder`, told(times.tree)],
    ["that folder's first hundred", told(times.folder)],
    ["its next hundred", told(times.more)],
  ];
}

if (browserMissing !== undefined) console.error(`Left out: ${browserMissing}.`);
await withCluster({}, async (cluster) => {
  const print = (what: string, figure: string) => console.log(`| ${what} | ${figure} |`);
  await redisBenchmark(cluster.node("n1").respPort, { test: "set", clients: 50, requests: 50_000 });
  if (isWanted("metrics")) print("one `GET /metrics` of a busy node", await scrapes(cluster));
  if (browserMissing !== undefined) return;
  const browser = await openBrowser();
  try {
    if (isWanted("view")) print("first view of the dashboard", await firstView(cluster, browser));
    if (isWanted("dashboards"))
      print("ten open dashboards of a busy node", await dashboards(cluster, browser));
    if (isWanted("memory")) print("the page's heap", await pageMemory(cluster, browser));
    if (isWanted("tree")) for (const [what, figure] of await tree(cluster, browser)) print(what, figure);
  } finally {
    await browser.close();
  }
});
