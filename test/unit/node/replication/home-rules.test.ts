/** When nodes that take turns on keys make one of them a home, by what they tell each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, type NodeId, nodeId } from "../../../../src/core/ids.js";
import { HOME_RULES, Homes } from "../../../../src/node/replication/homes.js";

const KEYSPACE = keyspaceId(0);
const NODES = ["a", "b", "c"].map(nodeId);

/** Commands a second of one node, and how many of them take turns. */
type Load = readonly [asked: number, inTurns: number];

/** `even`: a node that is never a home. */
function threeNodes(even?: string) {
  const all = NODES.map((id) => new Homes(id, id === even ? undefined : HOME_RULES, 0));
  let nowMs = 0;
  const passSecond = (loads: readonly Load[]): void => {
    nowMs += 1_000;
    for (const [i, [asked, inTurns]] of loads.entries()) {
      for (let left = asked; left > 0; left -= 1) all[i].count(KEYSPACE);
      if (inTurns > 0) all[i].countInTurn(KEYSPACE, inTurns);
      all[i].judge(nowMs);
    }
    for (const [i, from] of all.entries()) for (const to of all) to.onTold(NODES[i], from.news());
  };
  /** Those that say they are a home after ten seconds with these loads. */
  return (...loads: readonly Load[]): NodeId[] => {
    for (let second = 0; second < 10; second += 1) passSecond(loads);
    return NODES.filter((_, i) => all[i].news().homeOf !== undefined);
  };
}

const onEach = (inTurns: number): Load[] => NODES.map(() => [100, inTurns]);

test("a home begins when a fifth of the commands take turns, and ends below a tenth", () => {
  const homesAfter = threeNodes();
  assert.deepEqual(homesAfter(...onEach(19)), []);
  assert.deepEqual(homesAfter(...onEach(20)), ["a"]);
  assert.deepEqual(homesAfter(...onEach(10)), ["a"]);
  assert.deepEqual(homesAfter(...onEach(9)), []);
});

test("a node that is asked nearly everything takes the place of one that is a home for its turns", () => {
  const homesAfter = threeNodes();
  assert.deepEqual(homesAfter(...onEach(100)), ["a"]);
  assert.deepEqual(homesAfter([50, 50], [50, 50], [900, 200]), ["c"]);
});

test("a node that leads its share only leaves it to the next", () => {
  assert.deepEqual(threeNodes("a")(...onEach(100)), ["b"]);
});
