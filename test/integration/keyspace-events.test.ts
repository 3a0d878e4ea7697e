/** Keyspace notifications on a cluster of real processes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
import { EventListener } from "../support/keyspace-events.js";
import { waitFor } from "../support/wait.js";

test("a subscriber hears each write and expiry of the other nodes once, and a restart keeps the setting", async () => {
  await withCluster({ partitions: 3 }, async (cluster) => {
    const listener = await EventListener.open(cluster.node("n1").respPort);
    const [second, third] = [await cluster.resp("n2"), await cluster.resp("n3")];
    const expectEvents = async (key: string, ...events: readonly string[]) => {
      for (const event of events) assert.equal(await listener.next(), `__keyspace@0__:${key} ${event}`);
    };
    try {
      assert.equal(await second.call("CONFIG", "SET", "notify-keyspace-events", "KA"), "OK");
      for (const key of ["a", "b", "c"]) {
        await third.call("SET", key, "1");
        await second.call("INCR", key);
        await expectEvents(key, "set", "incrby");
      }
      await third.call("RENAME", "a", "b");
      await expectEvents("a", "rename_from");
      await expectEvents("b", "rename_to");
      await fetch(`http://127.0.0.1:${cluster.node("n2").httpPort}/kv/c`, { method: "DELETE" });
      await expectEvents("c", "del");
      await second.call("PEXPIRE", "b", "20");
      await expectEvents("b", "expire", "expired");
    } finally {
      listener.close();
    }

    await cluster.kill("n3");
    cluster.startNode("n3");
    await cluster.waitReady();
    const restarted = await cluster.resp("n3");
    await waitFor("it has the setting again", async () => {
      return (
        String(await restarted.call("CONFIG", "GET", "notify-keyspace-events")) ===
        "notify-keyspace-events,AK"
      );
    });
  });
});
