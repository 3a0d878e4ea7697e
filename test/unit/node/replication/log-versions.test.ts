import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId } from "../../../../src/core/ids.js";
import {
  BACKUPS,
  BUDGETS,
  COLLECTIONS,
  KEYSPACE_NUMBERS,
  LOG_VERSION,
  LogVersions,
  TIME_CORRECTIONS,
} from "../../../../src/node/replication/log-versions.js";
import { ask, pass, startedCluster, until } from "../scenario.js";

const [SELF, PEER, AWAY] = ["n1", "n2", "n3"].map(nodeId);

function threeNodes() {
  const members = [SELF, PEER, AWAY].map((id, i) => ({ id, number: i + 1 }));
  const map: { epoch: number; members: typeof members; formatsMax?: number } = { epoch: 10, members };
  const state: { nowMs: number; up: NodeId[] } = { nowMs: 0, up: [PEER] };
  const versions = new LogVersions({
    self: SELF,
    clock: { monotonicMs: () => state.nowMs },
    transport: { isUp: (node) => state.up.includes(node) },
    map: () => map,
    founders: () => 3,
  });
  return { state, map, versions, canAll: () => versions.canAllApply(TIME_CORRECTIONS) };
}

test("entries of a new kind wait until every node that is there has said that it knows them", () => {
  const { state, versions, canAll } = threeNodes();
  state.nowMs = 60_000;
  assert.equal(canAll(), false, "n2 has not said anything");
  versions.onTold(PEER, 2);
  assert.equal(canAll(), true, "n3 has been away all the time");
  versions.onTold(AWAY, undefined);
  assert.equal(canAll(), false, "n3 is of version 0.1.0");
  versions.onTold(AWAY, 2);
  assert.equal(canAll(), true);
});

test("what all writes would use waits for a node that is away, and for the end of a held upgrade", () => {
  const { state, map, versions } = threeNodes();
  state.nowMs = 60_000;
  versions.onTold(PEER, BUDGETS);
  assert.equal(versions.haveAllConfirmed(BUDGETS), false);
  versions.onTold(AWAY, BUDGETS);
  assert.equal(versions.haveAllConfirmed(BUDGETS), true);
  map.formatsMax = 1;
  assert.equal(versions.haveAllConfirmed(BUDGETS), false);
});

test("the nodes of an older version are named once all that are connected have said theirs", () => {
  const { versions } = threeNodes();
  assert.equal(versions.olderThan(KEYSPACE_NUMBERS), undefined, "n2 is connected");
  versions.onTold(PEER, undefined);
  assert.deepEqual(versions.olderThan(KEYSPACE_NUMBERS), [PEER]);
  versions.onTold(PEER, KEYSPACE_NUMBERS);
  assert.deepEqual(versions.olderThan(KEYSPACE_NUMBERS), []);
});

test("a node that has just started gives the others time to say it", () => {
  const { state, versions, canAll } = threeNodes();
  versions.onTold(PEER, 2);
  assert.equal(canAll(), false);
  state.nowMs = 5_000;
  assert.equal(canAll(), true);
});

test("a node that joins holds up no command before it has said its version", () => {
  const { state, map, versions } = threeNodes();
  versions.onTold(PEER, LOG_VERSION);
  versions.onTold(AWAY, LOG_VERSION);
  const newcomer = { id: nodeId("n4"), number: 4 };
  map.members.push(newcomer);
  state.up.push(newcomer.id);
  assert.equal(versions.mayClientsUse(COLLECTIONS), true);
  assert.equal(versions.canAllApply(COLLECTIONS), false, "replicas move to it once it has the map");
  versions.onTold(newcomer.id, BACKUPS);
  assert.equal(versions.mayClientsUse(COLLECTIONS), false, "what it says counts");
});

test("a node that has said nothing holds up no command that another lets its clients use", () => {
  const { map, versions } = threeNodes();
  versions.onTold(PEER, LOG_VERSION);
  assert.deepEqual([versions.mayClientsUse(COLLECTIONS), versions.news()], [false, {}]);
  versions.onNews({ logVersionUsable: LOG_VERSION });
  assert.equal(versions.mayClientsUse(COLLECTIONS), true);
  assert.deepEqual(versions.news(), { logVersionUsable: LOG_VERSION });
  map.epoch = 0;
  assert.deepEqual(versions.news(), {}, "it does not know yet who the members are");
  versions.onTold(AWAY, undefined);
  assert.equal(versions.mayClientsUse(COLLECTIONS), false, "what it says counts");
});

test("nobody can go back once another node has taken an older one that is away for upgraded", () => {
  const { versions } = threeNodes();
  versions.onTold(PEER, LOG_VERSION);
  versions.onTold(AWAY, undefined);
  assert.equal(versions.inUse, 1);
  versions.onNews({ logVersionUsable: LOG_VERSION });
  assert.deepEqual([versions.inUse, versions.earlier], [LOG_VERSION, [AWAY]]);
});

test("what others remember of an upgrade lets no client use more", () => {
  const { versions } = threeNodes();
  versions.onTold(PEER, LOG_VERSION);
  versions.onNews({ logVersionUsed: LOG_VERSION });
  assert.equal(versions.mayClientsUse(COLLECTIONS), false);
});

test("a node that has been alone since its start does not take those that connect for upgraded", () => {
  const { state, versions } = threeNodes();
  state.up = [];
  state.nowMs = 60_000;
  versions.onNews(versions.news());
  state.up = [PEER, AWAY];
  assert.equal(versions.mayClientsUse(COLLECTIONS), false);
});

test("a node that starts while another is away takes collections once it is ready, and while that one comes back", async () => {
  const cluster = await startedCluster();
  const [, restarted, away] = cluster.nodes;
  await pass(cluster, 1_000);
  for (const sim of [away, restarted]) cluster.crash(sim);
  await cluster.start(restarted);
  await until(cluster, "it is ready", () => restarted.node?.status().ready === true);
  assert.equal(await ask(cluster, restarted, ["RPUSH", "list", "first"]), 1);
  await pass(cluster, 6_000);
  const started = cluster.start(away);
  for (let length = 2; away.node?.status().ready !== true; length += 1) {
    assert.equal(await ask(cluster, restarted, ["RPUSH", "list", "next"]), length);
  }
  await started;
});

test("while an upgrade is held nothing new is written, also by nodes that have not heard of it", () => {
  const { state, map, versions, canAll } = threeNodes();
  state.nowMs = 60_000;
  map.formatsMax = 1;
  versions.onTold(PEER, LOG_VERSION);
  assert.equal(canAll(), false);
  assert.deepEqual([versions.own, versions.inUse], [1, 1]);
  // This node has not heard of it, and another has.
  delete map.formatsMax;
  assert.equal(canAll(), true);
  versions.onTold(PEER, 1, LOG_VERSION);
  assert.equal(canAll(), false);
  assert.deepEqual([versions.own, versions.inUse], [LOG_VERSION, 1]);
  assert.deepEqual(versions.earlier, [], "it runs this version all the same");
  assert.deepEqual(versions.olderThan(BACKUPS), [PEER], "nothing can be restored");
  assert.deepEqual(versions.unawareOf(BACKUPS), [], "but a backup can be taken");
  versions.onTold(AWAY, undefined);
  assert.deepEqual(versions.earlier, [AWAY]);
});

test("what a node kept to while the upgrade was held binds nobody once a later map ends that", () => {
  const { state, map, versions, canAll } = threeNodes();
  state.nowMs = 60_000;
  versions.onTold(PEER, LOG_VERSION);
  versions.onTold(AWAY, 1, LOG_VERSION, 11);
  assert.equal(canAll(), false, "this node has yet to hear that it is held");
  map.epoch = 11;
  map.formatsMax = 1;
  assert.equal(canAll(), false);
  map.epoch = 12;
  delete map.formatsMax;
  assert.equal(canAll(), true, "n3 has died since");
  assert.deepEqual([versions.inUse, versions.olderThan(BACKUPS)], [LOG_VERSION, []]);
  versions.onTold(AWAY, undefined);
  assert.equal(canAll(), false, "it has gone back to version 0.1.0");
});

test("a node that joins under the name of one that has left is not taken for it", () => {
  const { map, versions } = threeNodes();
  versions.onTold(AWAY, undefined);
  assert.deepEqual(versions.earlier, [AWAY]);
  map.members = map.members.with(2, { id: AWAY, number: 4 });
  assert.deepEqual([versions.earlier, versions.olderThan(BACKUPS)], [[], undefined]);
});

test("what all nodes run is known when those that are there have said it", () => {
  const { state, map, versions } = threeNodes();
  versions.onTold(PEER, LOG_VERSION);
  assert.equal(versions.isSettled, false, "n3 may be on its way");
  assert.equal(versions.inUse, LOG_VERSION, "nobody is said to be able to go back");
  state.nowMs = 5_000;
  assert.equal(versions.isSettled, true);
  state.up.push(AWAY);
  assert.equal(versions.isSettled, false);
  versions.onTold(AWAY, undefined);
  assert.deepEqual([versions.isSettled, versions.inUse], [true, 1]);
  map.epoch = 0;
  assert.equal(versions.isSettled, false, "nor before it is known who they are");
});
