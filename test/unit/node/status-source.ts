/** What a node with one replica group, a follower of n2, knows of its cluster of three. */
import { type GroupId, META_GROUP, nodeId } from "../../../src/core/ids.js";
import { ClusterView } from "../../../src/node/cluster/cluster-view.js";
import { type ClusterMap, foundingMap } from "../../../src/node/cluster/map/cluster-map.js";
import type { StatusSource } from "../../../src/node/status.js";
import { LEADER, type LoneReplica, writeEntry } from "./replication/lone-replica.js";

export const N1 = nodeId("n1");
export const N2 = nodeId("n2");
export const N3 = nodeId("n3");

/** The replicas of lone-replica.ts are numbers, not members with incarnations: here they are both. */
export const MAP: ClusterMap = {
  ...foundingMap({
    members: [N1, N2, N3].map((id) => ({ id, peerAddress: `${id}:1` })),
    replicas: 3,
    partitions: 1,
    valueBytesMax: 100,
  }),
  members: [N1, N2, N3].map((id, i) => ({
    id,
    number: 0,
    incarnation: i + 1,
    disk: "",
    peerAddress: "",
    respAddress: "",
    httpAddress: "",
  })),
};
const PARTITION = 0 as GroupId;

/** No eventual keyspaces. */
const NO_EVENTUAL: StatusSource["eventual"] = {
  replicas: { get: () => undefined },
  links: { known: () => undefined, former: () => ({ compared: 0, recordsTaken: 0 }) },
  commands: { repairs: { of: () => 0 } },
};

/** A follower of n2 that has applied three entries, as every group of its node. */
export async function sourceOf(replica: LoneReplica): Promise<StatusSource & { view: ClusterView }> {
  replica.append(
    1,
    { index: 0, term: 0 },
    [1, 2, 3].map((index) => writeEntry(index)),
    3,
  );
  await replica.pass();
  const { group } = replica;
  return {
    self: N1,
    map: MAP,
    view: new ClusterView({
      wallMs: () => 0,
      monotonicMs: () => replica.world.nowMs,
      after: () => () => undefined,
      every: () => () => undefined,
      atTurnEnd: () => undefined,
    }),
    groups: { get: () => group },
    eventual: NO_EVENTUAL,
    leaderOf: () => (group.core.leader === LEADER ? N2 : undefined),
  };
}

export function report(view: ClusterView, commit: number, term = 1): void {
  for (const id of [META_GROUP, PARTITION])
    view.onReport(N2, { kind: "report", wallMs: 0, led: [[id, term, commit, [1, 3]]] });
}
