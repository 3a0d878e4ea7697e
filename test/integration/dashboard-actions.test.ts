/** What the dashboard's buttons do to a real cluster, and what it makes of bad input. The last test removes a node. */
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { Dialog, Page, Route } from "playwright-core";
import { clusterOfFile, withCluster } from "../support/cluster.js";
import { command, dashboardOfFile } from "../support/dashboard.js";
import { waitFor } from "../support/wait.js";

const { skip, visit } = dashboardOfFile();
const PARTITIONS = 3;
/** Two copies, so that one of three nodes can be emptied. */
const onCluster = clusterOfFile({ replicas: 2, partitions: PARTITIONS });
const MIB = 1024 * 1024;
const PHONE = { viewport: { width: 390, height: 800 } };

const isWide = (page: Page) => page.evaluate("document.documentElement.scrollWidth > innerWidth");

/** Reloads the page, unless the browser asks first: then it stays. */
async function asksBeforeReload(page: Page): Promise<boolean> {
  const events: (Dialog | Page)[] = [];
  const onEvent = (event: Dialog | Page) => events.push(event);
  page.on("dialog", onEvent).on("load", onEvent);
  await page.evaluate("void setTimeout(() => location.reload())");
  const first = await waitFor("the browser asks, or reloads", () => events[0]);
  page.off("dialog", onEvent).off("load", onEvent);
  if (!("dismiss" in first)) return false;
  await first.dismiss();
  return true;
}

/** Holds the next request to `url`, for which the page waits however long. The function returned waits for that request. */
async function holdNext(page: Page, url: string | RegExp): Promise<() => Promise<Route>> {
  const held: Route[] = [];
  await page.evaluate("void (AbortSignal.timeout = () => new AbortController().signal)");
  await page.route(url, (route) => held.push(route), { times: 1 });
  return () => waitFor(`a request to ${url}`, () => held[0]);
}

test("a field or a score that somebody else has changed is not overwritten, nor removed", {
  skip,
}, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.pipeline([
      ["HSET", "h", "f", "1"],
      ["ZADD", "z", "0.1", "f"],
    ]);
    const { page, finish, click, confirm, goTo, sees, row } = await visit(cluster, "#keys");
    const kinds = [
      {
        key: "h",
        label: "Value",
        read: "HGET",
        write: (value: string) => client.call("HSET", "h", "f", value),
      },
      {
        key: "z",
        label: "Score",
        read: "ZSCORE",
        write: (value: string) => client.call("ZADD", "z", value, "f"),
      },
    ];
    for (const { key, label, read, write } of kinds) {
      await goTo(`#keys?key=t${key}`);
      await page.getByRole("columnheader", { name: label }).waitFor();
      const field = page.getByRole("textbox", { name: label });
      await click("Change f");
      await field.fill("3");
      await write("2.5");
      await click("Save");
      await sees("Somebody else has changed this meanwhile");
      assert.deepEqual([await client.call(read, key, "f"), await field.inputValue()], ["2.5", "3"]);
      await confirm("Cancel");
      await click("Change f");
      assert.equal(await field.inputValue(), "2.5");
      await field.fill("3");
      await confirm("Save");
      await row(/f 3 /).waitFor();
      await click("Remove f");
      await write("4");
      await click("Remove");
      await sees("Somebody else has changed this meanwhile");
      await confirm("Cancel");
      assert.equal(await client.call(read, key, "f"), "4");
    }
    await finish();
  });
});

test("the console shows data as data, computes, and says what a command takes", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.pipeline([
      ["HSET", "job", "error", "timeout", "id", "7"],
      ["HSET", "alike", "error", "timeout", "code", "7"],
      ["JSON.SET", "doc", "$", '{"n":4,"a":{"error":"timeout","code":"7"},"b":{"base64":"AP8="}}'],
    ]);
    const { page, finish, sees } = await visit(cluster, "#console");
    const line = page.getByLabel("Command", { exact: true });
    const run = async (typed: string): Promise<string> => {
      await line.fill(typed);
      await line.press("Enter");
      const article = page.getByRole("article").filter({ hasText: typed });
      return await article.locator("> :not(h2)").innerText();
    };
    assert.match(await run("HGETALL job"), /id\s+7/);
    assert.match(await run("HGETALL alike"), /code\s+7/);
    assert.match(await run("QUERY doc"), /code\s+7\s+b\s+base64\s+AP8=/);
    assert.equal(await run("COMPUTE 2*(x+3) WHERE x = QUERY doc.n"), "14");
    assert.equal(await page.locator(".log .problem").count(), 0);
    for (const [typed, help] of [
      ["compute ", "COMPUTE formula [WHERE name = QUERY path"],
      ["getrange ", "3 arguments"],
      ["script load ", "SCRIPT LOAD <script>"],
    ]) {
      await line.fill(typed);
      await sees(help);
    }
    await finish();
  });
});

test("keys are found by pattern, type, size and time left; a set and bytes are changed", {
  skip,
}, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.pipeline([
      ["SET", "a:large", "x".repeat(5_000)],
      ["SET", "a:brief", "1", "EX", "5000"],
      ["SADD", "a:set", "ann", "bob"],
    ]);
    await command(cluster, "SET", "bytes", { base64: "AP8=" });
    const { page, finish, click, confirm, save, sees } = await visit(cluster, "#keys");
    await click("Search");
    const form = page.locator("form.search");
    const finds = async (...keys: string[]) => {
      await click("Search", form);
      const found = async () => (await page.locator(".list td button").allInnerTexts()).toSorted().join();
      await waitFor(`it finds ${keys.join()}`, async () => (await found()) === keys.join(), {
        timeoutMs: 60_000,
      });
      await sees(`${keys.length} found.`);
    };
    await form.getByLabel("Pattern").fill("a:*");
    await finds("a:brief", "a:large", "a:set");
    for (const [label, bound, key] of [
      ["Bytes, at least", "4000", "a:large"],
      ["Seconds left, at most", "6000", "a:brief"],
    ]) {
      await form.getByLabel(label).fill(bound);
      await finds(key);
      await form.getByLabel(label).clear();
    }
    await form.getByLabel("Type").selectOption("set");
    await finds("a:set");

    await click("a:set");
    await click("Remove ann");
    await confirm("Remove");
    await click("Add…");
    await page.getByRole("textbox", { name: "Member", exact: true }).fill("cy");
    await confirm("Add");
    assert.deepEqual(((await client.call("SMEMBERS", "a:set")) as string[]).toSorted(), ["bob", "cy"]);

    await page.getByRole("button", { name: "Search", pressed: true }).click();
    await click("bytes");
    const value = page.getByLabel("Value");
    assert.equal(await value.inputValue(), "00 ff");
    await value.fill("00 f");
    await sees("Bytes are pairs of the digits");
    await value.fill("00 fe 80");
    await save();
    await sees("Saved.");
    assert.deepEqual(await command(cluster, "GET", "bytes"), { base64: "AP6A" });
    await finish();
  });
});

test("keyspaces, users and the slow log are managed, each after a question", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    const { page, finish, click, confirm, dialog, goTo, sees, row } = await visit(cluster, "#keyspaces");
    await click("New…");
    await dialog.getByLabel("Name").fill("shop");
    await dialog.getByLabel("Storage").selectOption("memory");
    await confirm("Make it");
    await click("Copies…", row(/^shop \d+ strong memory 2 /));
    await dialog.getByLabel("Copies of every key").fill("3");
    await confirm("Change it");
    await click("Split…", row(/^shop \d+ strong memory 3 /));
    await dialog.getByLabel("Partitions").fill("1");
    await click("Split it");
    await dialog.getByRole("alert").waitFor();
    assert.equal(
      await dialog.getByLabel("Partitions").inputValue(),
      "1",
      "what was refused stays to be mended",
    );
    await confirm("Cancel");
    await click("Drop…", row(/^shop /));
    await dialog.getByLabel(/^Type shop/).fill("shop");
    await confirm("Drop it");
    await row(/^shop /).waitFor({ state: "detached" });

    await goTo("#users");
    await page.getByRole("heading", { name: "Users" }).waitFor();
    await click("New…");
    await dialog.getByLabel("Name").fill("ada");
    await dialog.getByLabel("Rules").fill("~app:* +@read");
    await dialog.getByLabel("Password").fill("secret");
    await confirm("Make it");
    await click("Change…", row(/^ada by password ~app:\*/));
    await dialog.getByLabel("Rules").fill("~shop:* +@write");
    await confirm("Change it");
    const ada = await cluster.resp("n1");
    assert.equal(await ada.call("AUTH", "ada", "secret"), "OK");
    assert.equal(await ada.call("SET", "shop:1", "x"), "OK");
    await assert.rejects(ada.call("SET", "app:1", "x"), /NOPERM/);
    await click("Delete…", row(/^ada /));
    await confirm("Delete");
    assert.deepEqual(await client.call("ACL", "USERS"), ["default"]);

    await client.call("CONFIG", "SET", "slowlog-log-slower-than", "0");
    await client.call("SET", "slow", "<b>");
    await client.call("CONFIG", "SET", "slowlog-log-slower-than", "-1");
    await page.getByRole("link", { name: "Slow commands" }).click();
    await row(/SET slow <b>/).waitFor();
    await click("Forget…");
    await confirm("Forget");
    await sees("n1 has logged no slow command.");
    await sees("Requests over HTTP");
    // The refused split; and the page counts the keys of a keyspace while that has no leaders yet, or is being dropped.
    await finish(/status of 400|status of (404|503|504).*keyspaces\/shop\/command/);
  });
});

test("keys of 1,024 odd bytes and a document 128 deep are shown and changed", { skip }, async () => {
  await onCluster(async (cluster) => {
    // All bytes but the colon, which would make folders.
    const bytes = Buffer.from(Array.from({ length: 1_024 }, (_, i) => (i % 256 === 0x3a ? 0xff : i % 256)));
    const text = "\u0001%2F?#+&/ \\\u202e<é".padEnd(1_021, "%");
    assert.equal(Buffer.byteLength(text), 1_024);
    const odd = [{ base64: bytes.toString("base64") }, text];
    for (const key of odd) await command(cluster, "SET", key, "before");
    const nested = (leaf: string) => `${'{"a":'.repeat(128)}${leaf}${"}".repeat(128)}`;
    await command(cluster, "JSON.SET", "deep", "$", nested("1"));
    const { page, finish, click, save, sees } = await visit(cluster, "#keys", PHONE);
    const value = page.getByLabel("Value");
    for (const [i, name] of [/^\\x00\\x01/, /^\\x01%2F/].entries()) {
      await page.getByRole("button", { name }).waitFor();
      assert.equal(await isWide(page), false, "the tree is wider than its window");
      await page.getByRole("button", { name }).click();
      assert.equal(await value.inputValue(), "before");
      await value.fill("after");
      await save();
      await sees("Saved.");
      assert.equal(await command(cluster, "GET", odd[i]), "after");
      assert.equal(await isWide(page), false, "the editor is wider than its window");
      await page.getByRole("link", { name: "All keys" }).click();
    }
    await click("deep");
    await value.fill((await value.inputValue()).replace("1", "[1]"));
    await save();
    await page.getByRole("alert").getByText(/128/).waitFor();
    await value.fill((await value.inputValue()).replace("[1]", "2"));
    await save();
    await sees("Saved.");
    assert.equal(await command(cluster, "JSON.GET", "deep"), nested("2"));
    await finish(/status of 4\d\d/);
  });
});

test("a value of 8 MiB is replaced by a file, and one byte more is refused in words", { skip }, async () => {
  // On a busy machine three nodes take about as long for such a value as a request may wait.
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    assert.equal(await client.call("SET", "long", "x".repeat(8 * MIB)), "OK");
    const { page, finish, save, sees } = await visit(cluster, "#keys?key=tlong");
    await sees("8 MiB are too many to be changed here");
    const replace = async (sizeBytes: number) => {
      const path = join(cluster.directory, `value-${sizeBytes}`);
      await writeFile(path, Buffer.alloc(sizeBytes, "y"));
      await page.getByLabel("Replace by a file").setInputFiles(path);
      await save();
    };
    await replace(8 * MIB + 1);
    await page
      .getByRole("alert")
      .getByText(/8 MiB|8,?388,?608/)
      .waitFor();
    assert.equal(await client.call("GETRANGE", "long", "-1", "-1"), "x");
    await replace(8 * MIB);
    await sees("Saved.");
    assert.deepEqual(
      await client.pipeline([
        ["STRLEN", "long"],
        ["GETRANGE", "long", "-1", "-1"],
      ]),
      [8 * MIB, "y"],
    );
    await finish(/status of 413/);
  });
});

test("a connection lost during Save is said, and the next Save tells its own write from another's", {
  skip,
}, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "note", "before");
    const { page, finish, click, save, sees } = await visit(cluster, "#keys?key=tnote");
    const value = page.getByLabel("Value");
    const saveUnanswered = async (text: string, arrives: boolean) => {
      await value.fill(text);
      await page.route(
        "**/kv/note",
        async (route) => {
          if (arrives) await route.fetch();
          await route.abort("connectionreset");
        },
        { times: 1 },
      );
      await save();
      await sees("It may have happened all the same");
      assert.equal(await value.inputValue(), text);
      assert.equal((await client.call("GET", "note")) === text, arrives);
    };
    for (const arrives of [false, true]) {
      await saveUnanswered(`arrives: ${arrives}`, arrives);
      await click("Save");
      await sees(/^Saved\.|somebody else/);
      assert.equal(await page.getByText("somebody else").count(), 0);
      assert.equal(await client.call("GET", "note"), `arrives: ${arrives}`);
    }
    await saveUnanswered("mine", true);
    await client.call("SET", "note", "theirs");
    await click("Save");
    await sees("somebody else has saved this key");
    assert.equal(await client.call("GET", "note"), "theirs");
    await finish(/ERR_CONNECTION_RESET|status of 412/);
  });
});

test("unsaved changes outlive a visit to another node, and the browser asks before they are left", {
  skip,
}, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "draft", "before");
    const { page, finish, click, confirm, dialog, goTo, save, sees } = await visit(
      cluster,
      "#keys?key=tdraft",
    );
    const value = page.getByLabel("Value");
    await value.fill("typed");
    await click("Review changes");
    await page.getByRole("link", { name: "Console" }).click();
    await value.waitFor({ state: "detached" });
    assert.equal(await asksBeforeReload(page), true, "a draft that is not shown");

    await goTo("#keys?key=tdraft");
    await page.route("**/cluster", (route) => route.abort("connectionreset"));
    const link = page.getByRole("alert").getByRole("link", { name: "n2" });
    const [tab] = await Promise.all([page.waitForEvent("popup"), link.click()]);
    await tab.waitForURL(`${cluster.http("n2")}/`, { waitUntil: "commit" });
    await tab.close();
    assert.equal(await value.inputValue(), "typed");

    const saving = await holdNext(page, "**/kv/draft");
    await save();
    const held = await saving();
    await value.fill("typed on");
    await held.continue();
    await sees("Saved.");
    assert.equal(await asksBeforeReload(page), true, "what was typed while it was saved");
    await save();
    await sees("A string of 8 ");
    await click("New…");
    await dialog.getByLabel("Name").fill("half a na");
    assert.equal(await asksBeforeReload(page), true, "what is typed in a dialog");
    await confirm("Cancel");
    assert.equal(await asksBeforeReload(page), false, "all is saved");
    await finish(/ERR_CONNECTION_RESET/);
  });
});

test("an item of more than 2 MiB is said to be too large, and its key can be used all the same", {
  skip,
}, async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    const large = "x".repeat(2 * MIB + 1);
    await client.call("RPUSH", "list", large, "behind");
    await client.call("HSET", "hash", "large", large, "small", "beside");
    await client.call("XADD", "stream", "1-1", "large", large);
    const { page, finish, click, confirm, dialog, goTo, sees, row } = await visit(cluster, "#keys?key=tlist");
    await sees("The element at this place is too large to be shown");
    await click("Next page");
    await row(/^1 behind/).waitFor();
    await click("Previous page");
    await sees("too large to be shown");
    await click("Time left…");
    await dialog.getByLabel("Seconds").fill("5000");
    await confirm("Save");
    await sees("A list of 2 elements, gone in");

    await goTo("#keys?key=thash");
    await sees("The field at this place is too large to be shown");
    await page.getByLabel("Only fields like").fill("s*");
    await click("Find");
    await row(/^small beside/).waitFor();
    // Fields come in the order of their hashes: of so many, some are behind the large one.
    await client.call(
      "HSET",
      "hash",
      ...Array.from({ length: 200 }, (_, i) => [`f${i}`, "y".repeat(100)]).flat(),
    );
    await page.getByLabel("Only fields like").fill("l*");
    await click("Find");
    await sees("too large to be shown");
    await click("Next page");
    await sees("None here.");

    await goTo("#keys?key=tstream");
    await sees("The entry at this place is too large to be shown");
    await click("Delete…");
    await confirm("Delete");
    assert.equal(await client.call("EXISTS", "stream"), 0);
    await finish();
  });
});

test("a folder is not deleted while it is counted, nor when it could not be", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "old:1", "x");
    const { page, finish, click, confirm, dialog, sees } = await visit(cluster, "#keys");
    const askToDelete = async () => {
      await click("Delete all keys in old:");
      await dialog.getByLabel(/^Type old:/).fill("old:");
    };
    const isRefused = () => dialog.getByRole("button", { name: "Delete them" }).isDisabled();
    const counting = await holdNext(page, /\/kv\?prefix=old/);
    await askToDelete();
    await sees("Counting: 0 so far");
    assert.equal(await isRefused(), true, "while it is counted");
    await (await counting()).abort("connectionreset");
    await sees("They cannot be counted");
    assert.equal(await isRefused(), true, "when it could not be counted");
    await confirm("Cancel");
    await askToDelete();
    await sees("There is 1 key.");
    await confirm("Delete them");
    assert.equal(await client.call("EXISTS", "old:1"), 0);
    await finish(/ERR_CONNECTION_RESET/);
  });
});

test("the curves move, backups are planned, and a node is emptied and removed in the picture", {
  skip,
}, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    const { page, finish, click, confirm, dialog, sees } = await visit(cluster, "");
    for (const name of [/^Requests a second/, /^Time to answer/]) {
      const chart = page.getByRole("img", { name });
      const showsFigure = async () => {
        await client.pipeline(Array.from({ length: 20 }, () => ["INCR", "requests"]));
        // The legend tells the values under the pointer.
        const curves = chart.locator(".u-over");
        const { width } = (await curves.boundingBox())!;
        for (const x of [width - 3, width - 2]) await curves.hover({ position: { x, y: 20 } });
        return /\d/.test(await chart.locator(".u-value").last().innerText());
      };
      await waitFor(`${name} has a point`, showsFigure, { timeoutMs: 60_000, everyMs: 500 });
    }

    const directory = join(cluster.directory, "backups");
    await mkdir(directory);
    await click("Take them regularly…");
    await dialog.getByLabel("Directory").fill(directory);
    await dialog.getByLabel("How many are kept").fill("3");
    await confirm("Take them");
    await sees(`in ${directory}, of which the newest 3 are kept.`);
    await click("Stop…");
    await confirm("Stop");
    await sees("The cluster takes none by itself.");

    const squares = (selector: string) => page.locator(`table.map ${selector}`).count();
    const shows = (what: string, isShown: () => Promise<boolean>) =>
      waitFor(what, isShown, { timeoutMs: 120_000, everyMs: 250 });
    const isWhole = async () =>
      (await squares("i.leader")) === PARTITIONS && (await squares("i.follower")) === PARTITIONS;
    await shows("a leader and a follower of each partition", isWhole);
    assert.ok((await squares("tr:has(th:text-is('n3')) i:not(.none)")) > 0);
    const card = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: "n3" }) });
    await click("Empty…", card);
    await confirm("Empty n3");
    await card.getByText("is being emptied, holds 0 copies").waitFor({ timeout: 120_000 });
    await shows(
      "nothing on n3",
      async () => (await squares("tr:has(th:text-is('n3')) i.none")) === PARTITIONS && (await isWhole()),
    );
    await click("Remove…", card);
    await dialog.getByLabel(/^Type n3/).fill("n3");
    await confirm("Remove n3");
    await card.waitFor({ state: "detached" });
    assert.equal(await squares("tr"), 2);
    await finish();
  });
});
