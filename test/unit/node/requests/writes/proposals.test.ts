import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../../../../src/core/bytes.js";
import { type GroupId, groupId, META_GROUP, nodeId, replicaId } from "../../../../../src/core/ids.js";
import { makeBatch } from "../../../../../src/node/partition/batch.js";
import type { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import { Proposals } from "../../../../../src/node/requests/writes/proposals.js";

/** A node that leads every group, and whether it knows the time. */
function leader(time: { isSettled: boolean }) {
  const proposed: GroupId[] = [];
  const replica = (id: GroupId) =>
    ({
      isLeader: true,
      core: { configuration: { voters: [replicaId(1)], votersOutgoing: [], learners: [] } },
      propose() {
        proposed.push(id);
        return { ok: true };
      },
    }) as unknown as GroupReplica;
  const proposals = new Proposals({
    self: nodeId("n1"),
    transport: undefined as never,
    time: { nowMs: () => 0, ...time },
    replica,
    nodeOf: () => nodeId("n1"),
    writeSpecOf: () => undefined,
    storageLag: () => "none",
  });
  return {
    proposed,
    propose: (id: GroupId) => proposals.propose(id, makeBatch("majority", EMPTY_BYTES, 0, 0)),
  };
}

test("a leader proposes nothing but changes of the map before it knows what time the others have", () => {
  const early = leader({ isSettled: false });
  assert.equal(early.propose(groupId(0)), "not-leader");
  assert.equal(early.propose(META_GROUP), "proposed");
  assert.deepEqual(early.proposed, [META_GROUP]);
  assert.equal(leader({ isSettled: true }).propose(groupId(0)), "proposed");
});
