/** The whole life of a cluster, under load: nodes enter it with `--join` and nothing else, two die, and they leave it. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { ClusterNode } from "../support/cluster.js";
import { GrowingCluster, joining } from "../support/growing-cluster.js";
import { Requests } from "../support/http-requests.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

const PARTITIONS = 3;
/** Few: whoever is on the way to a node when that is killed fails, and that counts. */
const CLIENTS = 5;
const REQUESTS_A_SECOND = 250;
/** A thousand for each client and kill: each may be on its way to the node that is killed. */
const REQUESTS_MIN = 10_000;
/** The share of all. */
const FAILED_MAX = 0.001;
const LONG = { timeoutMs: 90_000 };

/** Every partition has three copies that vote, and the nodes are those that the map has. */
async function isSettled(cluster: GrowingCluster, node: ClusterNode, members: number): Promise<boolean> {
  const { members: known, partitions } = await cluster.view(node);
  const isWhole = ({ replicas, leaving = [] }: (typeof partitions)[number]) =>
    leaving.length === 0 && replicas.length === 3 && replicas.every(({ role }) => role !== "learner");
  return known.length === members && partitions.length === PARTITIONS && partitions.every(isWhole);
}

test("a node that was started alone becomes one of five, and the last is alone again, while clients hardly notice", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const first = await cluster.add("n1", "--partitions", String(PARTITIONS));
    await cluster.waitReady(first);
    const requests = new Requests([first.httpPort], CLIENTS, REQUESTS_A_SECOND, true);
    const node = async (...args: readonly string[]) =>
      await runMinikey(["node", ...args, "--connect", `127.0.0.1:${last.respPort}`]);

    const second = await cluster.add("n2", ...joining(first));
    // It need not be up yet, and any member will do.
    const others = ["third", "fourth", "last"];
    for (const id of others) await cluster.add(id, "--id", id, "--join", `localhost:${second.peerPort}`);
    const [, , third, fourth, last] = cluster.nodes;
    await cluster.waitReady(...cluster.nodes);
    // As a load balancer would, which asks `/ready`.
    const sendTo = (nodes: readonly ClusterNode[]) => {
      requests.ports = nodes.map(({ httpPort }) => httpPort);
    };
    sendTo(cluster.nodes);
    await waitFor("each partition has three copies", () => isSettled(cluster, last, 5), LONG);
    assert.deepEqual(await cluster.members(last), ["fourth", "last", "n1", "n2", "third"]);

    const kill = async (victim: ClusterNode) => {
      sendTo(cluster.nodes.filter((one) => one !== victim));
      await victim.end("SIGKILL");
    };
    await kill(third);
    // Its disk is lost with it.
    rmSync(third.dataDir, { recursive: true });
    cluster.start(third, "--id", "third", ...joining(second));
    await cluster.waitReady(third);
    sendTo(cluster.nodes);
    await waitFor("each has three again", () => isSettled(cluster, last, 5), LONG);
    const { members } = await cluster.view(last);
    assert.equal(members.find(({ id }) => id === "third")?.incarnation, 2);

    // One dies as soon as another is told to hand its replicas on.
    const draining = node("drain", fourth.id);
    const isDraining = async () => (await node("list")).out.includes("drain");
    await waitFor("the drain has begun", isDraining, LONG);
    await kill(second);
    cluster.start(second);
    await cluster.waitReady(second);
    assert.equal((await draining).out, "fourth holds nothing any more\n");
    await waitFor("each has three without it", () => isSettled(cluster, last, 5), LONG);

    const leaving = cluster.nodes.filter((one) => one !== last);
    sendTo([last]);
    const [{ replicas }] = (await cluster.view(last)).partitions;
    const holder = replicas.find((replica) => replica.node !== "last")?.node ?? assert.fail();
    assert.match((await node("remove", holder)).err, /still holds \d+ replicas?: `minikey node drain/);
    const drained = await Promise.all(leaving.map(({ id }) => node("drain", id, "--force")));
    assert.deepEqual(
      drained.map(({ out }) => out),
      leaving.map(({ id }) => `${id} holds nothing any more\n`),
    );
    for (const { id } of leaving) assert.equal((await node("remove", id)).out, `removed ${id}\n`);
    await Promise.all(leaving.map((one) => one.exited));
    assert.deepEqual(await cluster.members(last), ["last"]);
    assert.match((await node("remove", "last", "--force")).err, /the last node cannot be removed/);
    assert.match(third.lifeLog, /third was removed from the cluster/);

    cluster.start(third);
    await third.exited;
    assert.match(third.lifeLog, /third was removed.*with an empty directory it can join again/);

    const failed = () => [...requests.failures.values()].reduce((sum, count) => sum + count, 0);
    await waitFor(`${REQUESTS_MIN} requests are made`, () => requests.asked >= REQUESTS_MIN, LONG);
    await requests.stop();
    const reasons = JSON.stringify([...requests.failures]);
    assert(failed() <= FAILED_MAX * requests.asked, `${failed()} of ${requests.asked} failed: ${reasons}`);
    assert.deepEqual(requests.broken, []);
    requests.judge();
    t.diagnostic(`${requests.asked} requests, ${failed()} failed ${reasons}`);
  });
});
