/** A keyspace gets more partitions while it is used, and while a node dies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cluster, withCluster } from "../support/cluster.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

const KEYS = 3_000;
const LIMIT = { timeoutMs: 60_000 };

interface Keyspaces {
  readonly keyspaces: readonly { readonly partitions: number; readonly splittingInto?: number }[];
}

async function keyspacesOn(cluster: Cluster, id: string): Promise<Keyspaces["keyspaces"]> {
  const answer = await fetch(`${cluster.http(id)}/cluster`);
  return ((await answer.json()) as Keyspaces).keyspaces;
}

test("partitions are split while clients write and a node dies, and nothing is lost or done twice", async () => {
  await withCluster({ partitions: 2 }, async (cluster) => {
    const connect = ["--connect", `127.0.0.1:${cluster.node("n1").respPort}`];
    const split = async (partitions: number, name = "default") =>
      await runMinikey(["keyspace", "split", name, "--partitions", `${partitions}`, ...connect]);
    const eventual = ["--consistency", "eventual", "--partitions", "2", "--number", "1"];
    const made = await runMinikey(["keyspace", "create", "seen", ...eventual, ...connect]);
    assert.equal(made.status, 0, made.err);
    const client = await cluster.resp("n1");
    const keys = Array.from({ length: KEYS }, (_, i) => `key ${i}`);
    assert.equal(await client.call("MSET", ...keys.flatMap((key) => [key, `value of ${key}`])), "OK");
    assert.equal(await client.call("SET", "expiring", "x", "PX", "3600000"), "OK");

    const fewer = await split(2);
    assert.equal(fewer.status, 2);
    assert.match(fewer.err, /'default' has 2 partitions, and can only get more, not 2/);
    const nothing = await runMinikey(["keyspace", "split", "default", "--cancel", ...connect]);
    assert.match(nothing.err, /'default' is not being split/);
    const odd = await split(5, "seen");
    assert.equal(odd.status, 2);
    assert.match(odd.err, /take 6 in place of 5/);
    const seen = await cluster.resp("n1");
    assert.equal(await seen.call("SELECT", "1"), "OK");
    assert.equal(await seen.call("MSET", ...keys.flatMap((key) => [key, "seen"])), "OK");
    for (const [partitions, name] of [
      [5, "default"],
      [6, "seen"],
    ] as const) {
      const begun = await split(partitions, name);
      assert.equal(begun.status, 0, begun.err);
    }

    const counter = await cluster.resp("n1");
    let counted = 0;
    let isOver = false;
    const counting = (async () => {
      while (!isOver) {
        counted += 1;
        // Neither refused nor repeated: the node waits, and each is carried out once.
        assert.equal(await counter.call("INCR", "count"), counted);
        assert.equal(typeof (await seen.call("INCR", "count")), "number");
      }
    })();
    await cluster.kill("n3");
    await cluster.restart("n3");
    await waitFor(
      "all nodes have the new partitions alone",
      async () => {
        const known = await Promise.all(cluster.ids.map(async (id) => await keyspacesOn(cluster, id)));
        return known.every(
          (keyspaces) =>
            keyspaces.every(({ splittingInto }) => splittingInto === undefined) &&
            keyspaces.map(({ partitions }) => partitions).join() === "5,6",
        );
      },
      LIMIT,
    );
    isOver = true;
    await counting;

    assert.equal(await client.call("DBSIZE"), KEYS + 2);
    assert.equal(await seen.call("DBSIZE"), KEYS + 1);
    // What another node has counted is on its way.
    await waitFor("all is counted", async () => (await seen.call("GET", "count")) === `${counted}`, LIMIT);
    assert.deepEqual(
      await client.call("MGET", ...keys),
      keys.map((key) => `value of ${key}`),
    );
    assert(Number(await client.call("PTTL", "expiring")) > 3_000_000);
    assert.equal(await client.call("GET", "count"), `${counted}`);
  });
});

test("CONFIG SET rebalance-pace holds for all nodes, and takes nothing but a pace", async () => {
  await withCluster({ partitions: 2 }, async (cluster) => {
    const connect = ["--connect", `127.0.0.1:${cluster.node("n1").respPort}`];
    const set = async (pace: string) =>
      await runMinikey(["shell", "-c", `CONFIG SET rebalance-pace ${pace}`, ...connect]);
    const other = await cluster.resp("n2");
    const shown = async () => ((await other.call("CONFIG", "GET", "rebalance-pace")) as string[])[1];
    assert.match((await set("quick")).err, /must be one of the following: gentle, fast/);
    assert.match((await set("fast notify-keyspace-events KEA")).err, /one at a time/);
    assert.equal(await shown(), "gentle");
    assert.equal((await set("FAST")).status, 0);
    await waitFor("another node has it", async () => (await shown()) === "fast");
  });
});
