/** The dashboard in a browser, on a real cluster, with real clicks. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { clusterOfFile, withCluster } from "../support/cluster.js";
import { barriers, command, dashboardOfFile } from "../support/dashboard.js";
import { waitFor } from "../support/wait.js";

const { skip, open, visit } = dashboardOfFile();
const onCluster = clusterOfFile();
const SLOW_MS = 1_000;
const TEXT = '<img src=x onerror="document.title=1">';

test("every page can be used by everybody, on a phone and in the dark, too", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "a:b", "1");
    const phone = { viewport: { width: 390, height: 800 }, colorScheme: "dark" as const };
    for (const options of [{}, phone]) {
      const { page, finish } = await open(cluster, "", options);
      await page.getByRole("heading", { name: /^All is well: 3 nodes answer/ }).waitFor();
      assert.deepEqual(await barriers(page), [], "Cluster");
      await page.goto(`${cluster.http("n1")}/#keys`);
      await page.getByRole("button", { name: "Hot and large" }).click();
      await page.getByRole("cell", { name: "a:b" }).first().waitFor();
      await page.getByRole("cell", { name: "a:*" }).last().waitFor();
      assert.deepEqual(await barriers(page), [], "Hot and large");
      for (const name of ["Keys", "Console", "Keyspaces", "Users", "Slow commands"]) {
        await page.getByRole("link", { name, exact: true }).click();
        await page.getByRole("heading", { name, level: 1 }).waitFor();
        await page.waitForLoadState("networkidle");
        assert.deepEqual(await barriers(page), [], name);
        const isWide = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
        assert.equal(isWide, false, `${name} is wider than its window`);
      }
      await finish();
    }
  });
});

test("a key is made, changed beside somebody else, and deleted with its folder", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", `app:${TEXT}`, TEXT);
    await client.call("JSON.SET", "app:person", "$", '{"name":"Ada","id":12345678901234567890}');
    const { page, finish } = await open(cluster, "#keys");
    await page.getByRole("button", { name: "New…" }).click();
    await page.getByLabel("Name").fill("app:new");
    await page.getByRole("button", { name: "Go on" }).click();
    await page.getByLabel("Value").fill("first");
    await page.getByLabel(/^Seconds left/).fill("1000");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved.").waitFor();
    assert.equal(String(await client.call("GET", "app:new")), "first");
    assert.ok(Number(await client.call("TTL", "app:new")) > 900);

    await page.getByRole("button", { name: "app:", exact: true }).click();
    await page.getByRole("button", { name: TEXT, exact: true }).click();
    await page.getByRole("heading", { name: `app:${TEXT}` }).waitFor();
    assert.equal(await page.getByLabel("Value").inputValue(), TEXT);

    await page.getByRole("button", { name: "person", exact: true }).click();
    await page.getByRole("heading", { name: "app:person" }).waitFor();
    const value = page.getByLabel("Value");
    const text = await value.inputValue();
    await value.fill(text.replace("}", ""));
    await page.getByText("This is no JSON").waitFor();
    await value.fill(text.replace("Ada", "Grace"));
    await page.getByRole("button", { name: "Review changes" }).click();
    assert.match(
      await page.getByLabel("Changes").innerText(),
      /removed:\s+"name": "Ada",[^]*added:\s+"name": "Grace",/,
    );
    await client.call("JSON.SET", "app:person", "$.name", '"Edsger"');
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("somebody else has saved this key").waitFor();
    assert.equal(String(await client.call("JSON.GET", "app:person", "$.name")), '["Edsger"]');
    await page.getByRole("button", { name: "Keep mine" }).click();
    await page.getByRole("button", { name: "Review changes" }).click();
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved.").waitFor();
    const saved = String(await client.call("JSON.GET", "app:person"));
    assert.equal(saved, '{"name":"Grace","id":12345678901234567890}');

    await page.getByRole("button", { name: "Delete all keys in app:" }).click();
    await page.getByText("There are 3 keys.").waitFor();
    assert.equal(await page.getByRole("button", { name: "Delete them" }).isDisabled(), true);
    await page.getByLabel(/^Type app:/).fill("app:");
    await page.getByRole("button", { name: "Delete them" }).click();
    await waitFor("they are gone", async () => (await client.call("EXISTS", "app:new", "app:person")) === 0);
    assert.notEqual(await page.title(), "1");
    // The browser's own word for the refused save.
    await finish(/status of 412/);
  });
});

test("hashes, lists and sorted sets are changed item by item, however large", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    const fields = Array.from({ length: 2_000 }, (_, i) => [`field ${i}`, `value ${i}`]).flat();
    await client.call("HSET", "app:hash", ...fields);
    await client.call("RPUSH", "app:list", "a", TEXT, "c");
    const { page, finish } = await open(cluster, "#keys?key=tapp:hash", {
      viewport: { width: 390, height: 800 },
    });
    const button = (name: string) => page.getByRole("button", { name, exact: true });
    const saved = async (text: string) => {
      await button(text).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    };
    await page.getByText("A hash of 2,000 fields.").waitFor();
    assert.deepEqual(await barriers(page), []);
    const [first] = await page.locator("td.item").allInnerTexts();
    await button("Next page").click();
    await page.getByRole("cell", { name: first, exact: true }).waitFor({ state: "detached" });
    assert.ok((await page.locator("tbody tr").count()) < 300, "a page has few of them");
    await button("Previous page").click();
    await page.getByRole("cell", { name: first, exact: true }).waitFor();
    await page.getByLabel("Only fields like").fill("*eld 1711");
    await button("Find").click();
    await button("Change field 1711").click();
    await page.getByLabel("Value").fill("other\nlines");
    // However long the table takes to be read again, the row that is clicked next is the new one.
    await page.route("**/command", async (route) => {
      if (route.request().postData()?.includes("HSCAN") === true) await sleep(SLOW_MS);
      await route.continue();
    });
    await saved("Save");
    assert.match(await page.locator("tbody").innerText(), /other/);
    await page.unroute("**/command");
    assert.equal(String(await client.call("HGET", "app:hash", "field 1711")), "other\nlines");
    await button("Remove field 1711").click();
    await saved("Remove");
    await page.getByText("A hash of 1,999 fields.").waitFor();
    await button("Add…").click();
    await page.getByRole("textbox", { name: "Field", exact: true }).fill("field 1");
    await button("Add").click();
    await page.getByText("There is this field already.").waitFor();
    await button("Cancel").click();

    await page.goto(`${cluster.http("n1")}/#keys?key=tapp:list`);
    await button("Change element 1").click();
    assert.equal(await page.getByRole("textbox", { name: "Element" }).inputValue(), TEXT);
    await client.call("LPUSH", "app:list", "0");
    await page.getByRole("textbox", { name: "Element" }).fill("b");
    await button("Save").click();
    await page.getByText("Somebody else has changed this meanwhile").waitFor();
    await button("Cancel").click();
    assert.deepEqual(await client.call("LRANGE", "app:list", "0", "-1"), ["0", "a", TEXT, "c"]);

    await page.goto(`${cluster.http("n1")}/#keys`);
    await button("New…").click();
    await page.getByLabel("Name").fill("app:scores");
    await page.getByLabel("Type").selectOption("A sorted set");
    await button("Go on").click();
    await button("Add…").click();
    await page.getByRole("textbox", { name: "Member" }).fill("ann");
    await page.getByRole("textbox", { name: "Score" }).fill("1.5");
    await saved("Add");
    await page.getByRole("cell", { name: "1.5" }).waitFor();
    assert.deepEqual(await client.call("ZRANGE", "app:scores", "0", "-1", "WITHSCORES"), ["ann", "1.5"]);
    const isWide = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
    assert.equal(isWide, false, "the page is wider than its window");
    await finish();
  });
});

test("a stream shows its entries page by page, its groups, and what is pending", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.pipeline(
      Array.from({ length: 101 }, (_, i) => ["XADD", "log", `1-${i}`, "n", `${i}`, "t", TEXT]),
    );
    await client.call("XGROUP", "CREATE", "log", "mailers", "0");
    await client.call("XREADGROUP", "GROUP", "mailers", "ann", "COUNT", "2", "STREAMS", "log", ">");
    await client.call("XGROUP", "CREATE", "empty", "waiters", "$", "MKSTREAM");
    const { page, finish } = await open(cluster, "#keys?key=tlog", { viewport: { width: 390, height: 800 } });
    const button = (name: string) => page.getByRole("button", { name, exact: true });
    const row = (name: string | RegExp) => page.getByRole("row", { name }).waitFor();
    await page.getByText("A stream of 101 entries.").waitFor();
    await row(`1-99 n=99, t=${TEXT}`);
    await row("mailers 1 1-1 99 2");
    await button("2 pending in mailers").click();
    await row(/^1-1 ann .* 1$/);
    assert.deepEqual(await barriers(page), []);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth > innerWidth"), false);
    await button("Next page").click();
    await button("Remove 1-100").waitFor();
    assert.equal(await button("Remove 1-99").count(), 0);
    await button("Remove 1-100").click();
    await button("Remove").click();
    await page.getByText("A stream of 100 entries.").waitFor();

    await page.goto(`${cluster.http("n1")}/#keys?key=tempty`);
    await page.getByText("A stream of 0 entries.").waitFor();
    await row("waiters 0 0-0 0");
    await button("Add…").click();
    await page.getByLabel("Fields, one a line").fill("no field");
    await button("Add").click();
    await page.getByText("Each line is a field, as name=value.").waitFor();
    await page.getByLabel("Fields, one a line").fill("to=ann\nsum=1+1=2\n");
    await button("Add").click();
    await row("waiters 0 0-0 1");
    const [[, fields]] = (await client.call("XRANGE", "empty", "-", "+")) as string[][];
    assert.deepEqual(fields, ["to", "ann", "sum", "1+1=2"]);
    await finish();
  });
});

test("keys of an eventual keyspace are changed, too", { skip }, async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("KEYSPACE", "CREATE", "carts", "CONSISTENCY", "eventual", "NUMBER", "5");
    await client.call("SELECT", "5");
    await waitFor("it takes writes", async () => (await client.call("SET", "cart", "1 apple")) === "OK");
    const { page, finish } = await open(cluster, "#keys?keyspace=carts&key=tcart");
    const value = page.getByLabel("Value");
    for (const text of ["2 apples", "3 apples"]) {
      await value.fill(text);
      await page.getByRole("button", { name: "Review changes" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByText("Saved.").waitFor();
      assert.equal(String(await client.call("GET", "cart")), text);
    }
    await finish();
  });
});

test("the console carries out commands, and remembers them", { skip }, async () => {
  await onCluster(async (cluster) => {
    const { page, finish } = await open(cluster, "#console");
    const line = page.getByLabel("Command", { exact: true });
    const log = page.getByRole("log");
    const run = async (typed: string) => {
      await line.fill(typed);
      await line.press("Enter");
      await log.getByRole("heading", { name: typed }).waitFor();
    };
    await run('SET greeting "hello there"');
    await run('JSON.SET person $ {"name":"Ada"}');
    await run("GET greeting");
    await log.getByText("hello there", { exact: true }).waitFor();
    await run("QUERY person");
    await log.getByRole("rowheader", { name: "name" }).waitFor();
    await run("NODE LIST");
    await log.getByRole("columnheader", { name: "state" }).waitFor();
    await run("NOPE");
    await log.getByText(/^Unknown command 'NOPE'/).waitFor();
    await run("ACL SETUSER x >secret");
    await line.press("ArrowUp");
    assert.equal(await line.inputValue(), "NOPE", "what holds a password is forgotten");
    await line.fill("getr");
    await line.fill("getrange ");
    await page.getByText(/^GETRANGE: /).waitFor();
    await finish();
  });
});

test("users and keyspaces beside other administrators, and beside faults", { skip }, async (t) => {
  await onCluster(async (cluster) => {
    await command(cluster, "KEYSPACE", "CREATE", "away", "PARTITIONS", "1");
    const { page, finish, click, confirm, dialog, goTo, row, sees } = await visit(cluster, "#console");

    await t.test("a keyspace that does not answer keeps no other from being counted", async () => {
      await page.route("**/keyspaces/away/command", (route) => route.abort("connectionreset"));
      await goTo("#keyspaces");
      await row(/^default \d+ strong \w+ \d+ \d+ [\d,]+ /).waitFor();
      await row(/^away .* unknown /).waitFor();
    });

    await t.test("a new user takes no other's place, and a change undoes nobody else's", async () => {
      const setUser = (...rules: string[]) => command(cluster, "ACL", "SETUSER", "bob", ...rules);
      const bob = () => command(cluster, "ACL", "GETUSER", "bob") as Promise<Record<string, unknown> | null>;
      await setUser("on", ">first", "~app:*", "db=0", "+get", "+set", "+del");
      const first = await bob();
      await goTo("#users");
      await row(/^bob /).waitFor();
      await click("New…");
      await dialog.getByLabel("Name").fill("bob");
      await dialog.getByLabel("Password").fill("other");
      await click("Make it");
      await sees("There is a user bob already.");
      assert.deepEqual(await bob(), first);
      await confirm("Cancel");

      await click("Change…", row(/^bob /));
      await setUser("-del");
      await dialog.getByLabel("New password").fill("second");
      await confirm("Change it");
      assert.equal((await bob())?.commands, "-@all +get +set -del");
      assert.notDeepEqual((await bob())?.passwords, first?.passwords);

      await click("Change…", row(/^bob /));
      await setUser("-set");
      await dialog.getByLabel("Rules").fill("~shop:* +get +set");
      await click("Change it");
      await sees("Somebody else has changed these rules meanwhile");
      await confirm("Cancel");
      await click("Change…", row(/^bob .* -set/));
      await dialog.getByLabel("Rules").fill("~shop:* +get");
      await confirm("Change it");
      assert.deepEqual([(await bob())?.keys, (await bob())?.databases], ["~shop:*", undefined]);

      await click("Change…", row(/^bob /));
      await command(cluster, "ACL", "DELUSER", "bob");
      await click("Change it");
      await sees("Somebody else has deleted bob meanwhile");
      assert.equal(await bob(), null);
    });

    await t.test(
      "a user's pattern that is not UTF-8 is shown, and outlives a change of the rules",
      async () => {
        const pattern = { base64: btoa('~\xff"\\*') };
        await command(cluster, "ACL", "SETUSER", "zoë", pattern, "&né\u00a0e");
        const user = async () => (await command(cluster, "ACL", "GETUSER", "zoë")) as Record<string, unknown>;
        await goTo("#console");
        await page.getByRole("heading", { name: "Console" }).waitFor();
        await goTo("#users");
        await click("Change…", row(/^zoë /));
        const rules = dialog.getByLabel("Rules");
        const shown = await rules.inputValue();
        assert.equal(shown, '"~\\xff\\"\\\\*" resetchannels &né\u00a0e -@all');
        await rules.fill(`${shown} +get`);
        await confirm("Change it");
        const { keys, channels, commands } = await user();
        assert.deepEqual([keys, channels, commands], [pattern, "&né\u00a0e", "-@all +get"]);
      },
    );
    await finish(/ERR_CONNECTION_RESET/);
  });
});

test("keys are changed as the node has them now", { skip }, async (t) => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    const { page, finish, click, confirm, dialog, goTo, row, save, sees } = await visit(cluster, "#console");

    await t.test("a key keeps its time left, whatever the browser's clock says", async () => {
      await client.call("SET", "a/../b", "before", "EX", "5000");
      await page.evaluate("{ const now = Date.now; Date.now = () => now() + 86_400_000; }");
      await goTo("#keys?key=ta/../b");
      await page.getByLabel("Value").fill("after");
      await save();
      await sees("Saved.");
      const ttlSeconds = Number(await client.call("TTL", "a/../b"));
      assert.ok(ttlSeconds > 4000 && ttlSeconds <= 5000, `${ttlSeconds} s are left`);
    });

    await t.test("a collection's time left is shown, and changes only when it is edited", async () => {
      await client.call("SADD", "brief", "a");
      await goTo("#keys?key=tbrief");
      await sees("A set of 1 member.");
      await client.call("EXPIRE", "brief", "5000");
      const expiresAtMs = await client.call("PEXPIRETIME", "brief");
      await click("Time left…");
      assert.ok(Number(await dialog.getByLabel("Seconds").inputValue()) > 4000);
      await confirm("Save");
      assert.equal(await client.call("PEXPIRETIME", "brief"), expiresAtMs);
      await click("Time left…");
      await dialog.getByLabel("Seconds").clear();
      await confirm("Save");
      assert.equal(await client.call("TTL", "brief"), -1);
    });

    await t.test("a key that was left unchanged is read anew when it is opened again", async () => {
      await command(cluster, "SET", "seen", "old");
      await goTo("#keys?key=tseen");
      await sees("A string of 3 bytes");
      const value = page.getByLabel("Value");
      await value.fill("typed");
      await value.fill("old");
      await goTo("#keys");
      await value.waitFor({ state: "detached" });
      await command(cluster, "SET", "seen", "new");
      await goTo("#keys?key=tseen");
      assert.equal(await value.inputValue(), "new");
    });

    await t.test(
      "a text that somebody else has made a hash is not saved, and theirs is a table",
      async () => {
        // The first is read by its path, the second by a command.
        for (const key of ["turned", "./turned"]) {
          await command(cluster, "SET", key, "text");
          await goTo(`#keys?key=t${key}`);
          await sees("A string of 4 bytes");
          await page.getByLabel("Value").fill("mine");
          await command(cluster, "DEL", key);
          await command(cluster, "HSET", key, "f", "theirs");
          await save();
          await sees("somebody else has made this key a hash");
          await click("Take theirs");
          await row(/^f theirs/).waitFor();
        }
      },
    );
    await finish(/status of 412/);
  });
});

test("a login is asked for; when it has ended, that is said, and what was typed stays", {
  skip,
}, async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "mine", "before");
    await client.call("ACL", "SETUSER", "ada", "on", ">first", "allcommands", "allkeys");
    await client.call("ACL", "SETUSER", "default", "resetpass", ">root");
    const httpCredentials = { username: "ada", password: "first" };
    const { page, finish } = await open(cluster, "#keys?keyspace=default&key=tmine", { httpCredentials });
    const value = page.getByLabel("Value");
    await value.fill("typed");
    await page.getByRole("button", { name: "Review changes" }).click();
    await client.call("ACL", "SETUSER", "ada", "resetpass", ">second");
    await page.getByRole("button", { name: "Save" }).click();
    await page.locator(".editor").getByText("Your login has ended").waitFor();
    assert.equal(await value.inputValue(), "typed");
    await client.call("ACL", "SETUSER", "ada", ">first");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved.").waitFor();
    await client.call("AUTH", "root");
    assert.equal(String(await client.call("GET", "mine")), "typed");
    await finish(/status of 401/);
  });
});

test("a value that is too long for a page is changed as a file", { skip }, async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    const text = "0123456789abcde\n".repeat(2 ** 17);
    await client.call("SET", "long", text);
    const { page, finish } = await open(cluster, "#keys?keyspace=default&key=tlong");
    await page.getByText("2 MiB are too many to be changed here").waitFor();
    const saving = page.waitForEvent("download");
    await page.getByRole("button", { name: "Save to a file" }).click();
    const content = await readFile(await (await saving).path(), "utf8");
    assert.equal(content, text);
    const buffer = Buffer.from(content.replace("0", "X"));
    const file = { name: "value", mimeType: "text/plain", buffer };
    await page.getByLabel("Replace by a file").setInputFiles(file);
    await page.getByRole("button", { name: "Review changes" }).click();
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.getByText("Saved.").waitFor();
    assert.equal(String(await client.call("GETRANGE", "long", "0", "3")), "X123");
    await finish();
  });
});

test("a node that dies while the page is open is named, with what to do", { skip }, async () => {
  await onCluster(async (cluster) => {
    const { page, finish } = await open(cluster);
    await page.getByRole("heading", { name: /^All is well/ }).waitFor();
    await cluster.kill("n3");
    await page.getByText("n3 does not answer.").waitFor();
    await page.getByText("minikey node remove n3 --force").waitFor();
    await cluster.restart("n3");
    await page.getByRole("heading", { name: /^All is well/ }).waitFor();
    // This page's own node is gone: others show the same.
    await cluster.kill("n1");
    await page.getByRole("alert").getByRole("link", { name: "n2" }).waitFor();
    await finish(/ERR_(CONNECTION_(REFUSED|RESET)|EMPTY_RESPONSE|CONTENT_LENGTH_MISMATCH)/);
  });
});
