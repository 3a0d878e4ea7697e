/** What `GET /cluster` answers: the node's view of the cluster, with keyspaces by the numbers that clients know them by. */
import type { ClusterStatus, MovesInfo } from "../../../node/protocol/database.js";
import type { BackupSchedule } from "../../backup/schedule.js";
import { numbersIn, publicKeyspace } from "../../public-keyspaces.js";

export type ClusterAnswer = ReturnType<typeof clusterAnswer>;

/** `backups`: undefined while the cluster takes none by itself. */
export function clusterAnswer(status: ClusterStatus, backups: BackupSchedule | undefined, moves?: MovesInfo) {
  const numberOf = numbersIn(status);
  const keyspaces = status.keyspaces.map(publicKeyspace);
  const partitions = status.partitions.map((partition) => ({
    ...partition,
    keyspace: numberOf(partition.keyspace),
    leader: partition.leader ?? null,
  }));
  const replication = status.replication.map((one) => ({
    ...one,
    keyspace: numberOf(one.keyspace),
    lastRepair:
      one.lastRepair === undefined ? null : { ...one.lastRepair, with: one.lastRepair.with ?? null },
  }));
  return {
    ...status,
    keyspaces,
    partitions,
    replication,
    ...(backups === undefined ? {} : { backups }),
    ...(moves === undefined ? {} : { moves: movesAnswer(moves, numberOf) }),
  };
}

const movesAnswer = ({ copies, pace, secondsLeft }: MovesInfo, numberOf: ReturnType<typeof numbersIn>) => ({
  copies: copies.map((copy) => ({ ...copy, keyspace: numberOf(copy.keyspace) })),
  pace,
  secondsLeft: secondsLeft ?? null,
});
