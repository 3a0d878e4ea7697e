/** How long the dashboard's tree takes to open, and a folder in it that holds all keys. */
import { createWriteStream } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Browser, Page } from "playwright-core";
import type { Cluster } from "../../test/support/cluster.js";
import { runMinikey } from "../../test/support/run-minikey.js";

const FOLDER = "many:";
const LINES_AT_ONCE = 10_000;
const OPENINGS = 9;
const TIMEOUT_MS = 120_000;
/** As many as the tree asks for at a time. */
const PAGE_KEYS = 100;

/** Each opening's time in milliseconds. */
export type TreeTimes = Record<"tree" | "folder" | "more", number[]>;

function* linesOf(keys: number): Generator<string> {
  for (let from = 0; from < keys; from += LINES_AT_ONCE) {
    const length = Math.min(LINES_AT_ONCE, keys - from);
    yield Array.from({ length }, (_, i) => `{"key":"${FOLDER}${from + i}","value":"x"}\n`).join("");
  }
}

export async function loadFolder(cluster: Cluster, keys: number): Promise<void> {
  if (!Number.isInteger(keys) || keys < 2 * PAGE_KEYS) throw new Error(`--keys: ${2 * PAGE_KEYS} or more`);
  const file = join(cluster.directory, "keys.jsonl");
  await pipeline(linesOf(keys), createWriteStream(file));
  const { status, err } = await runMinikey(["load", file, "--connect", cluster.addresses.join(",")]);
  if (status !== 0) throw new Error(`minikey load ended with ${status}: ${err}`);
  await rm(file);
}

/**
 * From a click until `count` elements fit `shown` and are drawn. Timed in the page: playwright looks only now and then.
 * `clicked`: the text of a link or a button.
 */
async function timeClick(page: Page, clicked: string, shown: string, count: number): Promise<number> {
  return await page.evaluate<number>(`new Promise((resolve, reject) => {
    const target = [...document.querySelectorAll("a, button")].find((one) => one.textContent === ${JSON.stringify(clicked)});
    const startMs = performance.now();
    new MutationObserver((_, observer) => {
      if (document.querySelectorAll(${JSON.stringify(shown)}).length < ${count}) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - startMs)));
    }).observe(document.body, { childList: true, subtree: true });
    setTimeout(() => reject(new Error("not shown: " + document.body.innerText.slice(0, 500))), ${TIMEOUT_MS});
    target.click();
  })`);
}

export async function timeTree(cluster: Cluster, browser: Browser): Promise<TreeTimes> {
  const times: TreeTimes = { tree: [], folder: [], more: [] };
  for (let opening = 0; opening < OPENINGS; opening += 1) {
    const page = await browser.newPage();
    await page.goto(`${cluster.http("n1")}/#console`);
    await page.getByRole("heading", { name: "Console" }).waitFor();
    times.tree.push(await timeClick(page, "Keys", ".tree .folder", 1));
    times.folder.push(await timeClick(page, FOLDER, ".tree .tree .leaf", PAGE_KEYS));
    times.more.push(await timeClick(page, "More", ".tree .tree .leaf", 2 * PAGE_KEYS));
    await page.close();
  }
  return times;
}
