/** Simulated nodes that the others take for version 0.1.0. */
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { concatBytes } from "../../../src/core/bytes.js";
import type { NodeId } from "../../../src/core/ids.js";
import type { Report } from "../../../src/node/cluster/cluster-view.js";
import { decodeFrame, encodeNoteFrame } from "../../../src/node/protocol/peer-frames.js";

/** Whose reports say as much as those of version 0.1.0, until they are upgraded. */
export function runFirstRelease(cluster: SimCluster, ...nodes: readonly SimNode[]): Set<NodeId> {
  const old = new Set(nodes.map(({ id }) => id));
  cluster.world.network.tamper = (from, _to, frame) => {
    const decoded = old.has(from) ? decodeFrame(frame) : undefined;
    if (decoded?.type !== "note" || !decoded.text.includes('"report"')) return frame;
    const { logVersion: _, logVersionKnown: _known, ...report } = JSON.parse(decoded.text) as Report;
    return concatBytes(encodeNoteFrame(JSON.stringify(report)));
  };
  return old;
}
