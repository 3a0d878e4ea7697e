/**
 * What the nodes say of the cluster (`GET /cluster` of each), put together: every node knows best about
 * itself, and a partition's leader about its replicas. In an eventual keyspace each replica knows how far the others
 * have come with its own writes.
 */
import type { BackupSchedule } from "../../server/backup/schedule.js";
import { type Formats, mergeFormats } from "./formats.js";
import type { MovesView } from "./moves.js";
import { mergeReplication, type ReplicationStatus, type ReplicationView } from "./replication.js";

/** The part of `GET /cluster` that the command line uses. */
export interface NodeView {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly epoch: number;
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly ready: boolean;
  readonly formats?: Formats;
  readonly members: readonly {
    readonly id: string;
    readonly state: string;
    /** Empty for none; left out by earlier versions. */
    readonly zone?: string;
    /** Left out by version 0.1.0. */
    readonly draining?: boolean;
    /** That it holds, those of splits and restores too. Left out by version 0.1.0. */
    readonly replicas?: number;
    readonly peerAddress: string;
    readonly respAddress: string;
    readonly httpAddress: string;
  }[];
  readonly keyspaces: readonly {
    readonly id: number;
    readonly name: string;
    readonly consistency: string;
    readonly storage: string;
    readonly replicas: number;
    readonly partitions: number;
    /** While it is split. */
    readonly splittingInto?: number;
  }[];
  readonly partitions: readonly PartitionView[];
  readonly replication: readonly ReplicationView[];
  /** That the cluster takes by itself; left out when it takes none. */
  readonly backups?: BackupSchedule;
  /** Left out when every replica is in its place. */
  readonly moves?: MovesView;
}

export interface PartitionView {
  readonly keyspace: number;
  readonly partition: number;
  readonly slots: readonly (readonly [number, number])[];
  readonly leader: string | null;
  readonly replicas: readonly { readonly node: string; readonly role: string; readonly lag: number }[];
  /** Nodes that hold it until others have caught up. Left out by version 0.1.0. */
  readonly leaving?: readonly string[];
}

export interface NodeStatus {
  readonly id: string;
  /** `ready`, `starting` (answers, is not ready), `active` (has no HTTP port, others hear it), or `down` (does not answer). */
  readonly state: "ready" | "starting" | "active" | "down";
  /** It answers, or a node that does hears it. */
  readonly isHeard: boolean;
  readonly isDraining: boolean;
  /** Why it does not answer, where that is known. */
  readonly problem?: string;
  /** Empty for none. */
  readonly zone: string;
  readonly respAddress: string;
  readonly httpAddress: string;
  readonly version: string | undefined;
  readonly uptimeSeconds: number | undefined;
  /** Partitions that it leads and that it holds a replica of, one that is to go too. */
  readonly leads: number;
  readonly holds: number;
  /**
   * Log entries that its replicas are behind their leaders, and in eventual keyspaces others' writes that they have not
   * confirmed, all together; undefined when nobody knows.
   */
  readonly lag: number | undefined;
}

export interface ClusterView {
  readonly clusterId: string;
  readonly epoch: number;
  /** Undefined when only nodes of version 0.1.0 answer. */
  readonly formats: Formats | undefined;
  readonly nodes: readonly NodeStatus[];
  readonly keyspaces: readonly KeyspaceStatus[];
  readonly partitions: readonly PartitionView[];
  readonly backups?: BackupSchedule;
  readonly moves?: MovesView;
}

export type KeyspaceStatus = NodeView["keyspaces"][number] & {
  readonly withoutLeader: number;
  /** Of an eventual keyspace, when a node that answered holds replicas of it. */
  readonly replication: ReplicationStatus | undefined;
};

/**
 * @param views the answers of the nodes that answered, at least one
 * @param problemAt why the node with that HTTP address did not
 */
export function mergeViews(
  views: readonly NodeView[],
  problemAt: (httpAddress: string) => string | undefined = () => undefined,
): ClusterView {
  const newest = views.reduce((best, view) => (view.epoch > best.epoch ? view : best));
  const eventual = new Set(
    newest.keyspaces.filter((one) => one.consistency === "eventual").map((one) => one.id),
  );
  const partitions = newest.partitions.map((partition) =>
    eventual.has(partition.keyspace) ? togetherPartition(partition, views) : bestPartition(partition, views),
  );
  const byId = new Map(views.map((view) => [view.nodeId, view]));
  // Version 0.1.0, which tells no formats, knows no backups either.
  const { backups } = newest.formats === undefined ? (views.find((view) => view.backups) ?? newest) : newest;
  return {
    clusterId: newest.clusterId,
    epoch: newest.epoch,
    formats: mergeFormats(views.map(({ formats }) => formats)),
    nodes: newest.members.map((member) => {
      const own = byId.get(member.id);
      const problem = own === undefined ? problemAt(member.httpAddress) : undefined;
      return { ...nodeStatus(member, own, views, partitions), ...(problem === undefined ? {} : { problem }) };
    }),
    keyspaces: newest.keyspaces.map((keyspace) => {
      const { id, name, consistency, storage, replicas, partitions: count, splittingInto } = keyspace;
      // Partitions of eventual keyspaces need none.
      const leaderless = partitions.filter(
        (one) => consistency === "strong" && one.keyspace === id && one.leader === null,
      );
      const status = {
        id,
        name,
        consistency,
        storage,
        replicas,
        partitions: count,
        withoutLeader: leaderless.length,
        replication: eventual.has(id) ? mergeReplication(id, views) : undefined,
      };
      return splittingInto === undefined ? status : Object.assign(status, { splittingInto });
    }),
    partitions,
    ...(backups === undefined ? {} : { backups }),
    ...(newest.moves === undefined ? {} : { moves: newest.moves }),
  };
}

function nodeStatus(
  member: NodeView["members"][number],
  own: NodeView | undefined,
  views: readonly NodeView[],
  partitions: readonly PartitionView[],
): NodeStatus {
  const replicas = partitions.flatMap((one) => one.replicas.filter((replica) => replica.node === member.id));
  const lags = replicas.map((replica) => replica.lag);
  const isHeard = views.some(({ members }) =>
    members.some(({ id, state }) => id === member.id && state === "active"),
  );
  const unasked = isHeard && member.httpAddress === "" ? "active" : "down";
  return {
    id: member.id,
    state: own === undefined ? unasked : own.ready ? "ready" : "starting",
    isHeard,
    isDraining: member.draining === true,
    zone: member.zone ?? "",
    respAddress: member.respAddress,
    httpAddress: member.httpAddress,
    version: own?.version,
    uptimeSeconds: own?.uptimeSeconds,
    leads: partitions.filter((one) => one.leader === member.id).length,
    holds:
      member.replicas ??
      replicas.length + partitions.filter(({ leaving }) => leaving?.includes(member.id)).length,
    lag: lags.some((lag) => lag < 0) ? undefined : lags.reduce((sum, lag) => sum + lag, 0),
  };
}

function sightingsOf(partition: PartitionView, views: readonly NodeView[]) {
  return views.flatMap((view) =>
    view.partitions
      .filter((one) => one.keyspace === partition.keyspace && one.partition === partition.partition)
      .map((one) => ({ view, one })),
  );
}

/**
 * Each replica as its own node sees it, or else another. Its lag is what it misses of the writes of the others that answer:
 * unknown when one of them cannot tell, as the sum of the rest would be too low.
 */
function togetherPartition(partition: PartitionView, views: readonly NodeView[]): PartitionView {
  const sightings = sightingsOf(partition, views);
  const holders = new Set([...partition.replicas.map(({ node }) => node), ...(partition.leaving ?? [])]);
  const replicas = partition.replicas.map(({ node, role }) => {
    const seen = sightings.flatMap(({ view, one }) =>
      one.replicas
        .filter((replica) => replica.node === node)
        .map((replica) => ({ by: view.nodeId, role: replica.role, lag: replica.lag })),
    );
    const lags = seen.filter(({ by, lag }) => lag >= 0 || holders.has(by)).map(({ lag }) => lag);
    const best = seen.find(({ by }) => by === node) ?? seen.find((one) => one.role === "learner");
    const lag = lags.length === 0 || lags.includes(-1) ? -1 : lags.reduce((sum, one) => sum + one, 0);
    return { node, role: best?.role ?? role, lag };
  });
  return { ...partition, replicas };
}

/** The partition as its leader sees it; else as somebody does who knows a leader that answers; else as it is. */
function bestPartition(partition: PartitionView, views: readonly NodeView[]): PartitionView {
  const sightings = sightingsOf(partition, views);
  const leaders = sightings.filter(({ view, one }) => one.leader === view.nodeId);
  if (leaders.length > 0) return leaders[0].one;
  const answering = new Set(views.map((view) => view.nodeId));
  const led = sightings.find(({ one }) => one.leader !== null && answering.has(one.leader));
  // A leader that does not answer may be one that is not known to be gone yet.
  return led?.one ?? partition;
}
