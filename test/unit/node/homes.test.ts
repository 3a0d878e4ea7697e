/** Leaders go to the node that is asked nearly everything, or to one of those that take turns, and are spread again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { newContext } from "../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../sim/cluster/cluster-options.js";
import { NOTHING_WATCHED, transactionWords } from "../../../sim/workloads/transfers.js";
import { keyspaceId, type NodeId, partitionId } from "../../../src/core/ids.js";
import { HOME_RULES } from "../../../src/node/replication/homes.js";
import { Shipper } from "../../../src/node/requests/shipping/shipper.js";
import { topologyOf } from "../../../src/server/resp/topology.js";
import { preferredLeaders } from "../../../src/sharding/leaders.js";
import { slotRangeOf } from "../../../src/sharding/partitions.js";
import { electionsWithin, keysApart, pass, startedCluster, until } from "./scenario.js";

const PARTITIONS = 6;

/** By partition, who leads it. */
function leaderOfEach(cluster: SimCluster): (NodeId | undefined)[] {
  const partitions = cluster.nodes[0].node?.status().partitions ?? [];
  return partitions.filter(({ keyspace }) => keyspace === keyspaceId(0)).map(({ leader }) => leader);
}

/** How many partitions each node leads. */
function leaders(cluster: SimCluster): string {
  const led = leaderOfEach(cluster);
  return cluster.nodes.map(({ id }) => led.filter((leader) => leader === id).length).join(" ");
}

async function evenCluster(options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  const cluster = await startedCluster({
    nodes: 3,
    partitions: PARTITIONS,
    homeRules: HOME_RULES,
    ...options,
  });
  await until(cluster, "leaders are spread", () => leaders(cluster) === "2 2 2");
  return cluster;
}

/** Counts up with that pause between two commands, until it is stopped; each answer must be the next number. */
function client(cluster: SimCluster, node: SimNode, pauseMs = 10): { stop(): void } {
  const context = newContext();
  const counts = Array.from({ length: 20 }, () => 0);
  const prefix = `${node.id} ${node.process?.clock.monotonicMs()}`;
  let isStopped = false;
  const next = (i: number) => {
    if (isStopped) return;
    cluster.submissions.submit(node, ["INCR", `${prefix} ${i}`], context, (answer) => {
      counts[i] += 1;
      assert.equal(answer, counts[i]);
      cluster.world.schedule(pauseMs, () => next((i + 1) % counts.length));
    });
  };
  next(0);
  return {
    stop: () => {
      isStopped = true;
    },
  };
}

/** Adds one to two counters in different partitions, one transaction after the other, until it is stopped. */
function transacting(cluster: SimCluster, node: SimNode, prefix = "shared"): { stop(): void } {
  const increments = keysApart(PARTITIONS, 2, prefix).map((key) => ["INCR", key]);
  const context = newContext();
  let isStopped = false;
  const next = (): void => {
    if (isStopped) return;
    cluster.submissions.submit(node, transactionWords(increments, NOTHING_WATCHED), context, (answer) => {
      assert(Array.isArray(answer) && answer[0] === answer[1], String(answer));
      next();
    });
  };
  next();
  return {
    stop: () => {
      isStopped = true;
    },
  };
}

/** Three clients on each of these nodes, all on the same keys. */
const takingTurns = (cluster: SimCluster, nodes: readonly SimNode[]) =>
  [...nodes, ...nodes, ...nodes].map((node) => transacting(cluster, node));

async function stays(cluster: SimCluster, expected: string, seconds: number): Promise<void> {
  for (let i = 0; i < 4 * seconds; i += 1) {
    await pass(cluster, 250);
    assert.equal(leaders(cluster), expected);
  }
}

test("leaders follow a client from node to node, fail none of its commands, and are spread when all are asked", async () => {
  const cluster = await evenCluster();
  const [first, second, third] = cluster.nodes;
  const onSecond = client(cluster, second);
  await until(cluster, "the second leads all", () => leaders(cluster) === "0 6 0", 8_000);
  await stays(cluster, "0 6 0", 5);
  onSecond.stop();
  client(cluster, third);
  await until(cluster, "the third leads all", () => leaders(cluster) === "0 0 6", 10_000);
  client(cluster, first);
  client(cluster, second);
  await until(cluster, "leaders are spread", () => leaders(cluster) === "2 2 2", 10_000);
  await stays(cluster, "2 2 2", 10);
});

test("a home stays through a pause of its clients, and ends after a minute without any", async () => {
  const cluster = await evenCluster();
  const busy = client(cluster, cluster.nodes[1]);
  await until(cluster, "the second leads all", () => leaders(cluster) === "0 6 0");
  busy.stop();
  await stays(cluster, "0 6 0", 50);
  await until(cluster, "leaders are spread", () => leaders(cluster) === "2 2 2", 20_000);
});

test("short bursts add up to a home", async () => {
  const cluster = await evenCluster();
  for (let i = 0; i < 4; i += 1) {
    const burst = client(cluster, cluster.nodes[1], 1);
    await pass(cluster, 900);
    burst.stop();
    await pass(cluster, 4_000);
  }
  assert.equal(leaders(cluster), "0 6 0");
});

test("a few commands a second move no leader", async () => {
  const cluster = await evenCluster();
  client(cluster, cluster.nodes[1], 100);
  await stays(cluster, "2 2 2", 10);
});

test("a node that is told to lead its share only is no home", async () => {
  const cluster = await evenCluster({ homeRules: undefined });
  client(cluster, cluster.nodes[1]);
  await stays(cluster, "2 2 2", 10);
});

test("leaders gather on one of the nodes that take turns on keys, and are spread when that ends", async (t) => {
  t.mock.method(Shipper.prototype, "ship", () => undefined);
  const cluster = await evenCluster();
  const [first, ...others] = cluster.nodes;
  const clients = takingTurns(cluster, others);
  for (const node of cluster.nodes) client(cluster, node, 50);
  await until(cluster, "the second leads all", () => leaders(cluster) === "0 6 0", 10_000);
  clients.push(...takingTurns(cluster, [first]));
  await stays(cluster, "0 6 0", 8);
  for (const one of clients) one.stop();
  for (const node of cluster.nodes) client(cluster, node);
  await until(cluster, "leaders are spread", () => leaders(cluster) === "2 2 2", 10_000);
});

test("where they ship, leaders gather on the receiver", async () => {
  const cluster = await evenCluster();
  const [receiver] = leaderOfEach(cluster);
  const clients = takingTurns(cluster, cluster.nodes);
  await until(cluster, "it leads all", () => leaderOfEach(cluster).every((one) => one === receiver), 10_000);
  await stays(cluster, leaders(cluster), 8);
  for (const one of clients) one.stop();
  for (const node of cluster.nodes) client(cluster, node);
  await until(cluster, "leaders are spread", () => leaders(cluster) === "2 2 2", 10_000);
});

test("transactions of all nodes on keys of their own move no leader", async () => {
  const cluster = await evenCluster();
  for (const node of cluster.nodes) transacting(cluster, node, node.id);
  await stays(cluster, "2 2 2", 8);
});

test("a home whose disk is slow leads nothing", async () => {
  const cluster = await evenCluster({ storage: "model", homeRules: { ...HOME_RULES, askedMin: 1 } });
  const [, second] = cluster.nodes;
  client(cluster, second);
  await until(cluster, "the second leads all", () => leaders(cluster) === "0 6 0");
  second.durable.slowMs = 600;
  second.durable.slowUntilMs = Number.POSITIVE_INFINITY;
  await until(cluster, "the others lead all", () => leaders(cluster) === "3 0 3");
  await stays(cluster, "3 0 3", 10);
});

test("leaders settle while one node cannot reach the home", async () => {
  const cluster = await startedCluster({ nodes: 5, replicas: 3, partitions: 12, homeRules: HOME_RULES });
  const [home, second] = cluster.nodes;
  const onHome = client(cluster, home);
  await pass(cluster, 8_000);
  onHome.stop();
  await pass(cluster, 100);
  cluster.world.network.cut(home.id, second.id);
  await pass(cluster, 8_000);
  assert.equal(await electionsWithin(cluster, 3_000), 0);
});

/** By partition, the master that a node names to a client of a Redis cluster. */
function mastersToldBy({ node }: SimNode): (NodeId | undefined)[] {
  const status = node?.status();
  assert(status !== undefined);
  const members = status.members.map((member) => ({ ...member, respAddress: `${member.id}:1` }));
  const database = { status: () => ({ ...status, members }) };
  const { shards } = topologyOf({ database, clusterMasters: "leaders" }, keyspaceId(0), "a:1");
  return Array.from({ length: PARTITIONS }, (_, i) => {
    const [slot] = slotRangeOf(partitionId(i), PARTITIONS);
    return shards.find(({ slots }) => slots.some(([first]) => first === slot))?.master.id;
  });
}

test("clients of a Redis cluster see the same masters wherever leaders go, and leaders come back to them", async () => {
  const cluster = await evenCluster();
  const shown = mastersToldBy(cluster.nodes[0]);
  const leadersCome = (what: string, isThere: () => boolean) =>
    until(cluster, what, () => {
      for (const node of cluster.nodes) assert.deepEqual(mastersToldBy(node), shown);
      return isThere();
    });
  const areMasters = () => isDeepStrictEqual(leaderOfEach(cluster), shown);
  await leadersCome("the masters lead", areMasters);
  client(cluster, cluster.nodes[1]);
  await leadersCome("the second leads all", () => leaders(cluster) === "0 6 0");
  client(cluster, cluster.nodes[0]);
  client(cluster, cluster.nodes[2]);
  await leadersCome("the masters lead again", areMasters);
  assert.equal(leaders(cluster), "2 2 2");
});

test("after a join, leaders settle on the preferred nodes of the new placement", async () => {
  const cluster = await startedCluster({ nodes: 4, newcomers: 1, partitions: 12, storage: "model" });
  cluster.startSoon(cluster.nodes[3]);
  await pass(cluster, 10_000);
  assert.equal(await electionsWithin(cluster, 3_000), 0);
  const partitions = cluster.nodes[0].node?.status().partitions ?? [];
  const placement = partitions.map(({ replicas }) => replicas.map(({ node }) => node));
  assert.deepEqual(leaderOfEach(cluster), preferredLeaders(placement));
  assert.equal(leaders(cluster), "3 3 3 3");
});
