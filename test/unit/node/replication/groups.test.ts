import assert from "node:assert/strict";
import { test } from "node:test";
import { term } from "../../../../src/core/ids.js";
import { BulkMessages } from "../../../../src/node/replication/bulk-messages.js";
import { Groups } from "../../../../src/node/replication/groups.js";
import { pass, startedCluster } from "../scenario.js";

test("a leader that is deposed drops the bulk messages of its group", async (t) => {
  const roleChanges = t.mock.method(Groups.prototype, "onRoleChange");
  const cluster = await startedCluster({ partitions: 1, storage: "model" });
  await pass(cluster, 2_000);
  const leader =
    roleChanges.mock.calls.map((call) => call.arguments[0]).findLast((group) => group.isLeader) ??
    assert.fail();
  const { core, replica: to } = leader;
  const from = core.configuration.voters.find((voter) => voter !== to) ?? assert.fail();
  const forget = t.mock.method(BulkMessages.prototype, "forget");
  leader.step({
    type: "vote-response",
    pre: false,
    reject: true,
    from,
    to,
    term: term(core.status().term + 1),
  });
  leader.advance();
  assert(!leader.isLeader);
  assert.deepEqual(
    forget.mock.calls.map((call) => call.arguments[0]),
    [leader.id],
  );
});
