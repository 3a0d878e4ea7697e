/** Simulated nodes that the others take for version 0.1.0, or another earlier one. */
import { SimCluster, type SimNode } from "../../../sim/cluster/cluster.js";
import { concatBytes } from "../../../src/core/bytes.js";
import type { NodeId } from "../../../src/core/ids.js";
import type { Report } from "../../../src/node/cluster/cluster-view.js";
import { decodeFrame, encodeNoteFrame } from "../../../src/node/protocol/peer-frames.js";
import { until } from "./scenario.js";

/** Whose reports say as much as those of version 0.1.0, until they are upgraded. */
export function runFirstRelease(cluster: SimCluster, ...nodes: readonly SimNode[]): Set<NodeId> {
  const old = new Set(nodes.map(({ id }) => id));
  changeReports(cluster, old, (report) => {
    const { logVersion: _, logVersionKnown: _known, ...news } = report;
    const { logVersionUsable: _usable, logVersionUsed: _used, ...rest } = news;
    return rest;
  });
  return old;
}

/** Three nodes of which the third has never run a later version: nothing new can have been written. */
export async function clusterBeforeLastUpgrade(): Promise<{ cluster: SimCluster; old: Set<NodeId> }> {
  const cluster = new SimCluster({ seed: 1, nodes: 3, partitions: 1 });
  const old = runFirstRelease(cluster, cluster.nodes[2]);
  await cluster.startAll();
  await until(cluster, "the cluster is ready", () => cluster.isReady);
  return { cluster, old };
}

/** Its reports say that it knows no later version of the log. */
export function runLogVersion(cluster: SimCluster, { id }: SimNode, logVersion: number): void {
  changeReports(cluster, new Set([id]), (report) => ({ ...report, logVersion, logVersionKnown: logVersion }));
}

function changeReports(
  cluster: SimCluster,
  of: ReadonlySet<NodeId>,
  change: (report: Report) => Report,
): void {
  cluster.world.network.tamper = (from, _to, frame) => {
    const decoded = of.has(from) ? decodeFrame(frame) : undefined;
    if (decoded?.type !== "note" || !decoded.text.includes('"report"')) return frame;
    return concatBytes(encodeNoteFrame(JSON.stringify(change(JSON.parse(decoded.text) as Report))));
  };
}
