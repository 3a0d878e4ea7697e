/** When nodes that take turns on keys make one of them a home, by what they tell each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { HOME_RULES, Homes } from "../../../../src/node/replication/homes.js";

const KEYSPACE = keyspaceId(0);
const NODES = ["a", "b", "c"].map(nodeId);

/** Commands a second of one node, and how many of them take turns. */
type Load = readonly [asked: number, inTurns: number];

/** `even`: a node that is never a home. */
function threeNodes(even?: string) {
  const all = NODES.map((id) => new Homes(id, id === even ? undefined : HOME_RULES, 0));
  let nowMs = 0;
  const passSecond = (loads: readonly Load[], cutOff: string | undefined): void => {
    nowMs += 1_000;
    for (const [i, [asked, inTurns]] of loads.entries()) {
      for (let left = asked; left > 0; left -= 1) all[i].count(KEYSPACE);
      if (inTurns > 0) all[i].countInTurn(KEYSPACE, inTurns);
      all[i].judge(nowMs);
    }
    for (const [i, from] of NODES.entries()) {
      for (const [j, to] of NODES.entries()) {
        if ((from === cutOff) === (to === cutOff)) all[j].onTold(from, all[i].news());
        else all[j].onDown(from);
      }
    }
  };
  /** Second by second, the names of those that say they are a home. */
  const homesDuring = (seconds: number, loads: readonly Load[], cutOff?: string): string[] =>
    listOf(seconds, () => {
      passSecond(loads, cutOff);
      return NODES.filter((_, i) => all[i].news().homeOf !== undefined).join("");
    });
  const homesAfter = (...loads: readonly Load[]): string | undefined => homesDuring(10, loads).at(-1);
  return { homesDuring, homesAfter };
}

const onEach = (inTurns: number): Load[] => NODES.map(() => [100, inTurns]);

test("a home begins when a fifth of the commands take turns, and ends below a tenth", () => {
  const { homesAfter } = threeNodes();
  assert.equal(homesAfter(...onEach(19)), "");
  assert.equal(homesAfter(...onEach(20)), "a");
  assert.equal(homesAfter(...onEach(10)), "a");
  assert.equal(homesAfter(...onEach(9)), "");
});

test("a node that is asked nearly everything takes the place of one that is a home for its turns", () => {
  const { homesAfter } = threeNodes();
  assert.equal(homesAfter(...onEach(100)), "a");
  assert.equal(homesAfter([50, 50], [50, 50], [900, 200]), "c");
});

test("a node that leads its share only leaves it to the next", () => {
  assert.equal(threeNodes("a").homesAfter(...onEach(100)), "b");
});

test("a node with next to no part in the turns neither becomes the home, nor stays it", () => {
  assert.equal(threeNodes().homesAfter([1, 1], [700, 120], [300, 120]), "b");
  const { homesAfter } = threeNodes();
  assert.equal(homesAfter(...onEach(100)), "a");
  assert.equal(homesAfter([20, 20], [100, 100], [100, 100]), "a");
  assert.equal(homesAfter([1, 1], [100, 100], [100, 100]), "b");
});

test("of two homes one stays, when a network heals and when another node's burst is over", () => {
  const { homesDuring } = threeNodes();
  assert.equal(homesDuring(10, onEach(100), "a").at(-1), "ab");
  assert.deepEqual(homesDuring(6, onEach(100)), ["ab", "ab", "ab", "a", "a", "a"]);
  const burst = homesDuring(3, [...onEach(100).slice(1), [1_000, 100]]);
  assert.equal(burst.at(-1), "ac");
  assert.deepEqual(homesDuring(6, onEach(100)), ["ac", "ac", "a", "a", "a", "a"]);
});

test("a node that joins the turns leaves the home where it is", () => {
  const { homesAfter, homesDuring } = threeNodes();
  assert.equal(homesAfter([0, 0], [100, 100], [100, 100]), "b");
  assert.deepEqual(new Set(homesDuring(10, onEach(100))), new Set(["b"]));
});
