/** `SELECT` and `redis://host:port/n` of the clients that people use, on a cluster that has no keyspace but `default`. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { connect } from "../../src/client/index.js";
import { withCluster } from "../support/cluster.js";
import { findRedisPython } from "../support/redis-py.js";
import { waitFor } from "../support/wait.js";

const PYTHON = `
import sys, redis
client = redis.from_url(f"redis://127.0.0.1:{sys.argv[1]}/3", decode_responses=True)
assert client.get("k") is None
assert client.set("k", "3")
`;

test("each client finds its database empty, writes to it, and to no other", async (t) => {
  await withCluster({}, async (cluster) => {
    const [first, second, third] = cluster.nodes.map(({ respPort }) => respPort);
    const ioredis = new Redis(first, { db: 1 });
    t.after(() => ioredis.disconnect());
    assert.equal(await ioredis.get("k"), null);
    assert.equal(await ioredis.set("k", "1"), "OK");
    const nodeRedis = createClient({ url: `redis://127.0.0.1:${second}/2` });
    const errors: unknown[] = [];
    nodeRedis.on("error", (error) => errors.push(error));
    t.after(() => {
      if (nodeRedis.isOpen) nodeRedis.destroy();
    });
    await nodeRedis.connect();
    assert.equal(await nodeRedis.get("k"), null);
    assert.equal(await nodeRedis.set("k", "2"), "OK");
    const expected = ["1", "2"];
    const python = findRedisPython();
    if (python !== undefined) {
      const { status, stderr } = spawnSync(python, ["-c", PYTHON, `${third}`], { encoding: "utf8" });
      assert.equal(status, 0, stderr);
      expected.push("3");
    }
    const library = connect(`redis://127.0.0.1:${first}/15`);
    t.after(() => library.close());
    assert.equal(await library.get("k"), null);
    await library.put("k", "15");

    const admin = await cluster.resp("n3");
    for (const number of expected) {
      assert.equal(await admin.call("SELECT", number), "OK");
      assert.equal(await admin.call("GET", "k"), number);
    }
    await admin.call("SELECT", "15");
    assert.equal(await admin.call("GET", "k"), "15");
    await admin.call("SELECT", "0");
    assert.equal(await admin.call("GET", "k"), null);

    await library.createKeyspace("named", { number: 9 });
    const response = await fetch(`${cluster.http("n2")}/keyspaces`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: '{"name":"over-http","number":20,"partitions":1}',
    });
    assert.equal(response.status, 201);
    assert.equal(await admin.call("SELECT", "20"), "OK");
    const made = await waitFor("n1 has all keyspaces", async () => {
      const found = await library.keyspaces();
      return found.some(({ name }) => name === "over-http") ? found : undefined;
    });
    const numbers = new Map(made.map(({ name, id }) => [name, id]));
    assert.deepEqual([numbers.get("db15"), numbers.get("named"), numbers.get("over-http")], [15, 9, 20]);
    await assert.rejects(admin.call("SELECT", "21"), /DB index is out of range/);

    ioredis.disconnect();
    await nodeRedis.close();
    assert.deepEqual(errors, []);
    await library.close();
  });
});
