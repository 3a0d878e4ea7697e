/** The dashboard of a cluster, opened in a browser that the tests of a file share. */
import assert from "node:assert/strict";
import { after, before } from "node:test";
import axe from "axe-core";
import type { Browser, Page } from "playwright-core";
import { browserMissing, complaintsOf, openBrowser } from "./browser.js";
import type { Cluster } from "./cluster.js";
import { skipWithout } from "./requirement.js";

type PageOptions = Parameters<Browser["newPage"]>[0];

/** `skip` is for every test of the file. */
export function dashboardOfFile() {
  const skip = skipWithout("browser", browserMissing);
  let browser: Browser;
  before(async () => {
    if (skip === false) browser = await openBrowser();
  });
  after(async () => {
    if (skip === false) await browser.close();
  });
  return {
    skip,
    open: (cluster: Cluster, hash = "", options: PageOptions = {}) => open(browser, cluster, hash, options),
    visit: async (cluster: Cluster, hash: string, options: PageOptions = {}) =>
      withActions(cluster, await open(browser, cluster, hash, options)),
  };
}

export interface Opened {
  readonly page: Page;
  /** Fails when the page has logged an error, but for what is expected, or asked another host. */
  readonly finish: (expected?: RegExp) => Promise<void>;
}

async function open(browser: Browser, cluster: Cluster, hash: string, options: PageOptions): Promise<Opened> {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(60_000);
  const origin = cluster.http("n1");
  const complaints = complaintsOf(page, origin);
  await page.goto(`${origin}/${hash}`);
  return {
    page,
    async finish(expected) {
      await page.close();
      assert.deepEqual(
        complaints.filter((text) => expected?.test(text) !== true),
        [],
      );
    },
  };
}

/** The page with what a user does to it. */
function withActions(cluster: Cluster, { page, finish }: Opened) {
  const click = (name: string, within: Pick<Page, "getByRole"> = page) =>
    within.getByRole("button", { name, exact: true }).click();
  const dialog = page.getByRole("dialog");
  return {
    ...{ page, finish, click, dialog },
    goTo: (next: string) => page.goto(`${cluster.http("n1")}/${next}`),
    sees: (text: string | RegExp) => page.getByText(text).first().waitFor(),
    row: (name: string | RegExp) => page.getByRole("row", { name }),
    confirm: async (action: string) => {
      await click(action, dialog);
      await dialog.waitFor({ state: "detached" });
    },
    save: async () => {
      await click("Review changes");
      await click("Save");
    },
  };
}

/** Over HTTP, where words and replies may be any bytes. */
export async function command(
  cluster: Cluster,
  ...words: readonly (string | { base64: string })[]
): Promise<unknown> {
  const init = { method: "POST", headers: { "content-type": "application/json" } };
  const response = await fetch(`${cluster.http("n1")}/command`, {
    ...init,
    body: JSON.stringify({ command: words }),
  });
  assert.equal(response.status, 200);
  return ((await response.json()) as { reply: unknown }).reply;
}

interface Barriers {
  readonly violations: readonly {
    readonly id: string;
    readonly nodes: readonly { readonly html: string }[];
  }[];
}

/** What keeps people with a screen reader, or without a mouse, from using it. */
export async function barriers(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate<Barriers>("axe.run()");
  return violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(" ")}`);
}
