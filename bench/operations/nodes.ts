/** What happens to the nodes of a cluster over the years: an upgrade, restarts, a lost disk, a lost majority. */
import type { Cluster } from "../../test/support/cluster.js";
import { minikeyPath } from "../../test/support/repository.js";
import { waitFor } from "../../test/support/wait.js";
import { expectKeys, STEP_MS_MAX, step } from "./steps.js";

/** Enough for each partition to get some. */
const PROBES = Array.from({ length: 200 }, (_, i) => `probe:${i}`);

async function startAndWait(cluster: Cluster, id: string, ...flags: readonly string[]): Promise<void> {
  cluster.startNode(id, flags);
  await cluster.waitReady([id], STEP_MS_MAX);
}

/** The cluster is one of an earlier release. */
export async function measureUpgrade(cluster: Cluster, keys: number): Promise<void> {
  await step("upgrade from 0.1.0: three nodes, one after the other", cluster, async () => {
    for (const node of cluster.nodes) {
      await cluster.stop(node.id);
      node.program = minikeyPath;
      await startAndWait(cluster, node.id);
    }
  });
  await expectKeys(cluster, "n1", keys);
}

/** Only n1 is left afterwards. */
export async function measureLosses(cluster: Cluster, keys: number): Promise<void> {
  await step("a node is stopped, started, and ready", cluster, async () => {
    await cluster.stop("n2");
    await startAndWait(cluster, "n2");
  });
  await step("the same with `kill -9`", cluster, async () => {
    await cluster.kill("n3");
    await startAndWait(cluster, "n3");
  });
  await cluster.stop("n1");
  await step("`minikey start --rebuild`, until it is ready", cluster, async () => {
    await startAndWait(cluster, "n1", "--rebuild");
  });

  await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);
  await waitFor("two nodes are inactive", async () => {
    const { members } = await cluster.view("n1");
    return members.filter(({ state }) => state === "inactive").length === 2;
  });
  const client = await cluster.resp("n1");
  await step("`minikey node recover`, until all partitions take writes", cluster, async (minikey) => {
    await minikey("node", "recover", "n2", "n3", "--force");
    for (const reply of await client.pipeline(PROBES.map((key) => ["SET", key, "1"]))) {
      if (reply !== "OK") throw new Error(`SET was answered with ${String(reply)}`);
    }
  });
  await expectKeys(cluster, "n1", keys + PROBES.length);
}
