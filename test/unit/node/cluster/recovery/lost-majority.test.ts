import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId, keyspaceId, nodeId, replicaId, replicaOf, term } from "../../../../../src/core/ids.js";
import { foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { withPlacement } from "../../../../../src/node/cluster/map/moved-partitions.js";
import {
  hasLostMajority,
  mayLackWrites,
  newestOf,
  type ReplicaLog,
  replicasLeft,
  withoutLost,
} from "../../../../../src/node/cluster/recovery/lost-majority.js";
import {
  encodeRecoveryAnswer,
  parseRecoveryAnswer,
  parseRecoveryQuestion,
} from "../../../../../src/node/cluster/recovery/recovery-questions.js";

const replicas = (...ids: readonly number[]) => ids.map(replicaId);
const logOf = (replica: number, lastTerm: number, lastIndex: number): ReplicaLog => ({
  group: groupId(7),
  replica: replicaId(replica),
  term: term(9),
  lastTerm,
  lastIndex,
  members: { voters: replicas(1, 2, 3), votersOutgoing: replicas() },
});

test("the newest log is the one that would win an election, and of equal ones always the same", () => {
  assert.equal(newestOf([logOf(1, 2, 90), logOf(2, 3, 10), logOf(3, 3, 9)])?.replica, 2);
  assert.equal(newestOf([logOf(3, 3, 10), logOf(2, 3, 10)])?.replica, 2);
  assert.equal(newestOf([logOf(2, 3, 10), logOf(3, 3, 10)])?.replica, 2);
  assert.equal(newestOf([]), undefined);
});

test("a group has lost its majority when half of its voters are gone, of either half of a joint configuration", () => {
  const isLost = (voters: readonly number[], votersOutgoing: readonly number[], ...left: readonly number[]) =>
    hasLostMajority(
      { voters: replicas(...voters), votersOutgoing: replicas(...votersOutgoing) },
      replicas(...left),
    );
  assert.equal(isLost([1, 2, 3], [], 1, 2), false);
  assert.equal(isLost([1, 2, 3], [], 1), true);
  assert.equal(isLost([1, 2], [], 1), true);
  assert.equal(isLost([1, 2], [1, 3, 4], 1, 2), true);
  assert.equal(isLost([1, 2], [1, 3, 4], 1, 2, 3), false);
  assert.equal(isLost([], [], 1), true);
});

test("writes may be lacking when the lost voters were enough to answer them", () => {
  const mayLack = (
    voters: readonly number[],
    votersOutgoing: readonly number[],
    ...left: readonly number[]
  ) =>
    mayLackWrites(
      { voters: replicas(...voters), votersOutgoing: replicas(...votersOutgoing) },
      replicas(...left),
    );
  assert.equal(mayLack([1, 2], [], 1), false);
  assert.equal(mayLack([1, 2, 3], [], 1), true);
  assert.equal(mayLack([1, 2, 3, 4], [], 1, 2), false);
  // They needed 1 and 4 until 1 had the joint configuration, and no longer.
  assert.equal(mayLack([1, 2, 3], [1, 4], 1), true);
  assert.equal(mayLack([2, 3, 4], [4, 5], 1), true);
});

test("lost members leave the map with their keys, and each of their partitions has a node again", () => {
  const members = ["n1", "n2", "n3", "n4"].map((id) => ({ id: nodeId(id), peerAddress: `${id}:1` }));
  const founded = foundingMap({ members, replicas: 2, partitions: 12, valueBytesMax: 1 });
  const [first, second, third, fourth] = founded.members.map(({ id }) => id);
  // One partition is on its way from a node that is left to lost ones.
  const moving = withPlacement(founded, keyspaceId(0), 0, [first]);
  const map = withPlacement(moving, keyspaceId(0), 0, [third, fourth]);
  const next = withoutLost(map, [third, fourth]);
  assert.deepEqual(
    next.members.map(({ id }) => id),
    [first, second],
  );
  assert.deepEqual(next.removed?.map(({ number }) => number).sort(), [3, 4]);
  assert.deepEqual(next.recovering, [third, fourth]);
  assert.equal(next.nextMember, 5);
  const [keyspace] = next.keyspaces;
  assert(keyspace.placement.every((nodes) => nodes.length > 0));
  assert(keyspace.placement.flat().every((node) => node === first || node === second));
  assert(keyspace.placement[0].includes(first), "who was about to leave has the data");
  assert(replicasLeft(next, keyspace, 0).includes(replicaOf(1, 1)));
  assert.equal(withoutLost(next, [third]), next);
});

test("what nodes tell each other of their replicas arrives as it was, and nothing else is taken", () => {
  const answer = { answer: "logs", epoch: 4, hears: [nodeId("n1")], logs: [logOf(1, 2, 3)] } as const;
  assert.deepEqual(parseRecoveryAnswer(encodeRecoveryAnswer(answer)), answer);
  for (const text of [
    "",
    "null",
    '{"answer":"logs"}',
    '{"answer":"logs","epoch":1,"hears":[],"logs":[[1]]}',
  ]) {
    assert.equal(parseRecoveryAnswer(text), undefined, text);
  }
  const asked = { clusterId: "c", ask: "give-up", lost: [{ id: nodeId("n2"), number: 2 }] };
  assert.deepEqual(parseRecoveryQuestion(JSON.stringify(asked)), asked);
  for (const bad of [
    { ...asked, lost: [{}] },
    { ...asked, ask: "join" },
    { ...asked, clusterId: 1 },
    7,
    null,
  ]) {
    assert.equal(parseRecoveryQuestion(JSON.stringify(bad)), undefined);
  }
});
