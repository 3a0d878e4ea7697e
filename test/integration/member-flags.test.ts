/** What the flags of `minikey start` and `minikey keyspace alter` do to real nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrowingCluster, joining } from "../support/growing-cluster.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

const LONG = { timeoutMs: 90_000 };
/** The default is ten minutes. */
const SOON = ["--replace-after", "2s"];

test("copies lie in different zones, and are made anew when a node is away for longer than was said", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const n1 = await cluster.add("n1", "--partitions", "4", "--replicas", "1", "--zone", "east", ...SOON);
    await cluster.waitReady(n1);
    await cluster.add("n2", "--id", "n2", "--zone", "east", ...SOON, ...joining(n1));
    await cluster.add("n3", "--id", "n3", "--zone", "west", ...SOON, ...joining(n1));
    const n4 = await cluster.add("n4", "--id", "n4", "--zone", "north", ...SOON, ...joining(n1));
    await cluster.waitReady(...cluster.nodes);
    const alter = [
      "keyspace",
      "alter",
      "default",
      "--replicas",
      "3",
      "--connect",
      `127.0.0.1:${n1.respPort}`,
    ];
    assert.equal((await runMinikey(alter)).out, "altered default\n");

    const areAllOn = async (nodes: RegExp) =>
      (await cluster.view(n1)).partitions.every(({ replicas, leaving = [] }) => {
        const voters = replicas.filter(({ role }) => role !== "learner").map(({ node }) => node);
        return leaving.length === 0 && nodes.test(voters.sort().join(" "));
      });
    await waitFor("each zone has a copy of each partition", () => areAllOn(/^n[12] n3 n4$/), LONG);
    await n4.end("SIGKILL");
    await waitFor("the others have three copies", () => areAllOn(/^n1 n2 n3$/), LONG);
  });
});

test("a silent node is suspect and inactive after the times that were said", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const early = await cluster.add("n1", "--partitions", "1");
    await cluster.waitReady(early);
    const patient = ["--suspect-after", "5m", "--inactive-after", "6m"];
    const late = await cluster.add("n2", "--id", "n2", ...patient, ...joining(early));
    const between = await cluster.add("n3", "--id", "n3", "--inactive-after", "6m", ...joining(early));
    const silent = await cluster.add("n4", "--id", "n4", ...joining(early));
    await cluster.waitReady(...cluster.nodes);
    const states = async () =>
      await Promise.all(
        [early, late, between].map(
          async (node) => (await cluster.view(node)).members.find(({ id }) => id === "n4")?.state,
        ),
      );
    await waitFor("all hear it", async () => (await states()).every((state) => state === "active"), LONG);
    silent.signal("SIGSTOP");
    const waitUntil = async (wanted: RegExp) =>
      await waitFor(`they say ${wanted}`, async () => wanted.test((await states()).join(" ")), LONG);
    // Until its silent connections are ended, some seconds later.
    await waitUntil(/ active suspect$/);
    await waitUntil(/^inactive suspect suspect$/);
  });
});
