/** `minikey user`, against redis-server, whose rules these are. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../src/client/connect.js";
import { Authority } from "../support/certificates.js";
import { withCluster } from "../support/cluster.js";
import { skipWithoutRedis } from "../support/redis-server.js";
import { type Ended, runMinikey } from "../support/run-minikey.js";
import { APP_PASSWORD, PASSWORD, startSecureRedis } from "../support/secure-redis.js";
import { skipWithoutScript, TerminalCommand } from "../support/terminal-command.js";

const skip = skipWithoutRedis();
const authority = new Authority();

test("users are made, changed, listed and removed", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const user = (args: readonly string[], input = ""): Promise<Ended> =>
    runMinikey(["user", ...args, "--connect", address], input, "pipe", { MINIKEY_PASSWORD: PASSWORD });
  const rules = ["on", "~shop:*", "+@all", "-@admin", "-hset"];
  const set = { status: 0, out: "set shop\n", err: "" };
  assert.deepEqual(await user(["set", "--new-password", "shop", ...rules], "from a pipe\n"), set);
  assert.deepEqual(await user(["set", "--new-password", "shop", "resetpass"], "the only one\n"), set);
  const shop = { MINIKEY_PASSWORD: "the only one" };
  const refused = await runMinikey(
    ["shell", "--connect", address, "--user", "shop", "-c", "STRLEN other"],
    "",
    "pipe",
    shop,
  );
  assert.match(refused.err, /NOPERM|no permissions|can't access|this user/i);
  assert.deepEqual(await user(["set", "shop", "off"]), set);
  const { out } = await user(["list", "--json"]);
  const listed = JSON.parse(out) as { name: string }[];
  assert.deepEqual(
    listed.find(({ name }) => name === "shop"),
    {
      name: "shop",
      isOn: false,
      login: "password",
      rules: "~shop:* resetchannels +@all -@admin -hset",
    },
  );
  assert.match((await user(["list"])).out, /│ app +│ on +│ password +│ ~app:\* /);
  assert.deepEqual(await user(["remove", "shop"]), { status: 0, out: "removed shop\n", err: "" });
  assert.deepEqual(await user(["remove", "shop"]), {
    status: 1,
    out: "",
    err: "minikey: there is no user shop\n",
  });
});

test("a mistake in a rule is named, and a password among them draws a warning", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const env = { MINIKEY_PASSWORD: PASSWORD };
  const set = (...rules: string[]): Promise<Ended> =>
    runMinikey(["user", "set", "--connect", address, "app", ...rules], "", "pipe", env);
  const wrong = await set("+no-such-command");
  assert.equal(wrong.status, 2);
  assert.match(wrong.err, /\+no-such-command/);
  const typed = await set(`>${APP_PASSWORD}`);
  assert.equal(typed.status, 0);
  assert.match(typed.err, /^minikey: others see a password on the command line/);
});

test("a token stands for its user over HTTP", async () => {
  await withCluster(
    { nodes: 1, partitions: 2, environment: { MINIKEY_PASSWORD: PASSWORD } },
    async (cluster) => {
      const [address] = cluster.addresses;
      const minikey = async (args: readonly string[], input = ""): Promise<string> => {
        const { status, out, err } = await runMinikey([...args, "--connect", address], input, "pipe", {
          MINIKEY_PASSWORD: PASSWORD,
        });
        assert.deepEqual({ status, err }, { status: 0, err: "" });
        return out;
      };
      await minikey(
        ["user", "set", "--new-password", "app", "on", "~app:*", "+@read", "+@write"],
        "secret\n",
      );
      assert.match(await minikey(["user", "list"]), /│ app +│ on +│ password +│ ~app:\* /);
      await minikey(["shell", "-c", "SET app:1 hello"]);
      const token = (await minikey(["user", "token", "app", "--ttl", "1h"])).trimEnd();
      const get = async (key: string): Promise<number> =>
        (await fetch(`${cluster.http("n1")}/kv/${key}`, { headers: { authorization: `Bearer ${token}` } }))
          .status;
      assert.equal(await get("app:1"), 200);
      assert.equal(await get("other"), 403);
      await minikey(["user", "remove", "app"]);
      assert.equal(await get("app:1"), 401);
    },
  );
});

test("a user who may only write puts a collection over HTTP, and cannot get it", async () => {
  await withCluster({ nodes: 1, partitions: 2 }, async (cluster) => {
    const admin = await cluster.resp("n1");
    await admin.call("ACL", "SETUSER", "feed", "on", ">secret", "%W~log:*", "+@all");
    const authorization = `Basic ${Buffer.from("feed:secret").toString("base64")}`;
    const headers = { authorization, "content-type": "application/json" };
    const statusOf = async (key: string, init: RequestInit): Promise<number> =>
      (await fetch(`${cluster.http("n1")}/kv/${key}`, { ...init, headers })).status;
    const put = { method: "PUT", body: JSON.stringify({ type: "list", value: ["a", "b"] }) };
    assert.equal(await statusOf("log:1", put), 201);
    assert.equal(await statusOf("log:1", put), 200);
    assert.equal(await statusOf("log:1", {}), 403);
    assert.equal(await statusOf("other", put), 403);
    assert.deepEqual(await admin.call("LRANGE", "log:1", "0", "-1"), ["a", "b"]);
  });
});

test("such a user loads a file in batches, but no key of others that stands in it", async () => {
  await withCluster({ nodes: 1, partitions: 1 }, async (cluster) => {
    const admin = await cluster.resp("n1");
    await admin.call("ACL", "SETUSER", "feed", "on", ">secret", "%W~log/*", "+@all");
    const args = ["load", "-", "--format", "lines", "--connect", cluster.addresses[0], "--user", "feed"];
    const load = (input: string) => runMinikey(args, input, "pipe", { MINIKEY_PASSWORD: "secret" });
    const { status, err } = await load("log/1:a\nlog/2:b\n");
    assert.equal(status, 0, err);
    assert.deepEqual(await admin.call("ACL", "LOG"), []);
    assert.notEqual((await load("log/2:b\nother:c\n")).status, 0);
    assert.deepEqual(await admin.call("MGET", "log/1", "log/2", "other"), ["a", "b", null]);
  });
});

test("status logs in, and a user with few rights has the library's calls for them", async () => {
  await withCluster(
    { nodes: 1, partitions: 2, environment: { MINIKEY_PASSWORD: PASSWORD } },
    async (cluster) => {
      const http = ["status", "--http", cluster.http("n1")];
      const status = await runMinikey(http, "", "pipe", { MINIKEY_PASSWORD: PASSWORD });
      assert.match(status.out, /1 of 1 nodes up/);
      const wrong = await runMinikey(http, "", "pipe", { MINIKEY_PASSWORD: "guessed" });
      assert.match(wrong.err, /refuses the login as "default": wrong name or password/);
      const admin = connect(cluster.addresses, { password: PASSWORD });
      await admin.command(
        "ACL",
        "SETUSER",
        "app",
        "on",
        ">secret",
        "~app:*",
        "+@read",
        "+@write",
        "+@connection",
      );
      const login = { username: "app", password: "secret" };
      await admin.createKeyspace("cart", { consistency: "eventual" });
      const cart = connect(cluster.addresses, { ...login, keyspace: "cart" });
      assert.equal(await cart.incr("app:n"), 1);
      await cart.close();
      const app = connect(cluster.addresses, login);
      assert.equal(await app.put("app:1", "hello"), true);
      assert.equal(await app.get("app:1"), "hello");
      assert.equal(await app.get("app:1", { consistency: "stale" }), "hello");
      await assert.rejects(app.get("other"), { code: "NO_PERMISSION" });
      await Promise.all([admin.close(), app.close()]);
    },
  );
});

test("at a terminal a new password is asked for twice", { skip: skip || skipWithoutScript() }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const args = ["user", "set", "--connect", address, "--new-password", "app"];
  const run = async (first: string, second: string): Promise<TerminalCommand> => {
    const terminal = new TerminalCommand(t, args, { MINIKEY_PASSWORD: PASSWORD });
    await terminal.sees("New password of app: ");
    terminal.type(`${first}\r`);
    await terminal.sees("Again: ");
    terminal.type(`${second}\r`);
    return terminal;
  };
  assert.equal(await (await run("changed", "chnaged")).ended, 2);
  const done = await run("changed", "changed");
  assert.equal(await done.ended, 0);
  assert.doesNotMatch(done.shownSoFar, /changed/);
});
