/** Finds out that all replicas of a keyspace have on disk what was committed so far, as `WAIT` asks. */
import { OK } from "../../commands/reply.js";
import { makeArgs } from "../../commands/types.js";
import type { Keyspace } from "../cluster/map/cluster-map.js";
import { groupIn } from "../cluster/router.js";
import { TXN_ABORT } from "../partition/node-commands.js";
import { gatherAll } from "./gather.js";
import type { Requests } from "./requests.js";

/** No transaction has this id: it changes nothing, meets no lock, and nodes of every version know it. */
const NO_OP = makeArgs([TXN_ABORT.name, "barrier"]);

/** By a write of level `all` to each partition. False when not all have confirmed that in a request's time. */
export function awaitAllReplicas(
  requests: Pick<Requests, "writeBarrier">,
  keyspace: Keyspace | undefined,
): Promise<boolean> {
  return new Promise((resolve) => {
    if (keyspace?.consistency !== "strong") {
      resolve(false);
      return;
    }
    const finish = gatherAll(keyspace.partitions, (replies) =>
      resolve(replies.every((reply) => reply === OK)),
    );
    for (let i = 0; i < keyspace.partitions; i += 1) {
      requests.writeBarrier(groupIn(keyspace, i), TXN_ABORT, NO_OP, {
        onReply: (reply) => finish(i, reply),
      });
    }
  });
}
