import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import * as fc from "fast-check";
import { keyspaceId, type NodeId, nodeId } from "../../../src/core/ids.js";
import { placeReplicas } from "../../../src/sharding/ring.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";

const nodesNamed = (count: number, prefix = "n"): NodeId[] =>
  Array.from({ length: count }, (_, i) => nodeId(`${prefix}${i + 1}`));

const place = (nodes: NodeId[], partitions: number, replicas: number, salt = 0): NodeId[][] =>
  placeReplicas({ nodes, partitions, replicas, salt: keyspaceId(salt) });

function loadsOf(placement: NodeId[][], nodes: NodeId[]): number[] {
  return nodes.map((node) => placement.filter((replicas) => replicas.includes(node)).length);
}

/** Replicas that `after` has and `before` has not. */
function movesBetween(before: NodeId[][], after: NodeId[][]): number {
  let moves = 0;
  for (const [partition, nodes] of after.entries()) {
    moves += nodes.filter((node) => !before[partition].includes(node)).length;
  }
  return moves;
}

const cluster = fc.record({
  nodes: fc.uniqueArray(fc.string({ minLength: 1, maxLength: 8 }), { minLength: 1, maxLength: 12 }),
  partitions: fc.integer({ min: 1, max: 80 }),
  replicas: fc.integer({ min: 1, max: 7 }),
  salt: fc.integer({ min: 0, max: 65_534 }),
});

describe("the ring", () => {
  it("places each partition on distinct nodes: as many as wanted, or all there are", () => {
    fc.assert(
      fc.property(cluster, ({ nodes, partitions, replicas, salt }) => {
        const placement = place(nodes.map(nodeId), partitions, replicas, salt);
        assert.equal(placement.length, partitions);
        for (const chosen of placement) {
          assert.equal(chosen.length, Math.min(replicas, nodes.length));
          assert.equal(new Set(chosen).size, chosen.length);
          for (const node of chosen) assert.ok(nodes.includes(node));
        }
      }),
    );
  });

  it("leaves no node with next to nothing, and none with less than its zone can give it", () => {
    for (let count = 4; count <= 20; count += 1) {
      const nodes = nodesNamed(count);
      for (const partitions of [12, 24, 64]) {
        const least = Math.min(...loadsOf(place(nodes, partitions, 3), nodes));
        assert.ok(
          least >= Math.floor((0.7 * 3 * partitions) / count),
          `${least} of ${partitions} on ${count}`,
        );
      }
    }
    const nodes = nodesNamed(5);
    const zones = new Map(nodes.map((node, i) => [node, `zone ${i >> 1}`]));
    const placement = placeReplicas({ nodes, zones, partitions: 12, replicas: 3, salt: keyspaceId(0) });
    assert.deepEqual(loadsOf(placement, nodes), [5, 7, 7, 5, 12]);
    for (const chosen of placement) assert.equal(new Set(chosen.map((node) => zones.get(node))).size, 3);
  });

  it("does not depend on the order in which nodes are named", () => {
    fc.assert(
      fc.property(cluster, ({ nodes, partitions, replicas, salt }) => {
        const named = nodes.map(nodeId);
        assert.deepEqual(
          place([...named].toReversed(), partitions, replicas, salt),
          place(named, partitions, replicas, salt),
        );
      }),
    );
  });

  it("places as it always has: a changed hash would move every cluster's data", () => {
    const texts = place(nodesNamed(5), 8, 3).map((nodes) => nodes.join(" "));
    assert.deepEqual(texts, [
      "n3 n5 n2",
      "n2 n3 n4",
      "n4 n2 n5",
      "n3 n2 n4",
      "n5 n3 n4",
      "n1 n3 n2",
      "n3 n5 n1",
      "n4 n2 n1",
    ]);
  });

  it("gives no node much more than its share", { skip: IN_SHORT_RUNS }, () => {
    fc.assert(
      fc.property(cluster, ({ nodes, partitions, replicas, salt }) => {
        const placement = place(nodes.map(nodeId), partitions, replicas, salt);
        const mean = (partitions * Math.min(replicas, nodes.length)) / nodes.length;
        const fullest = Math.max(...loadsOf(placement, nodes.map(nodeId)));
        assert.ok(fullest <= Math.ceil(1.25 * mean), `${fullest} replicas, mean ${mean}`);
      }),
      { numRuns: 300 },
    );
  });

  it("gives every partition its replicas even where a lopsided ring leaves too few nodes with room", () => {
    const nodes = nodesNamed(4);
    const salt = keyspaceId(2);
    const placement = placeReplicas({
      nodes,
      partitions: 40,
      replicas: 3,
      salt,
      virtualNodes: 1,
      hasNoLeast: true,
    });
    for (const chosen of placement) assert.equal(new Set(chosen).size, 3);
    // Room for 35 each: n3 and n4 are full before the last partitions have their three.
    assert.deepEqual(loadsOf(placement, nodes), [27, 20, 36, 37]);
  });

  it("moves about 1/N of the replicas when a node joins or leaves, and stays balanced", {
    skip: IN_SHORT_RUNS,
  }, (t: TestContext) => {
    for (const [count, partitions] of [
      [3, 64],
      [4, 64],
      [5, 64],
      [9, 64],
      [9, 256],
      [19, 256],
    ]) {
      let moved = 0;
      let worst = 0;
      let imbalance = 0;
      const trials = 20;
      for (let trial = 0; trial < trials; trial += 1) {
        const nodes = nodesNamed(count, `trial${trial}-`);
        const more = [...nodes, nodeId(`trial${trial}-new`)];
        const before = place(nodes, partitions, 3, trial);
        const after = place(more, partitions, 3, trial);
        const ideal = (partitions * 3) / (count + 1);
        // A node that joins takes what the one that leaves gives back: one figure for both.
        const ratio = movesBetween(before, after) / ideal;
        moved += ratio / trials;
        worst = Math.max(worst, ratio);
        imbalance = Math.max(imbalance, Math.max(...loadsOf(after, more)) / ideal);
      }
      t.diagnostic(
        `${count} ⇄ ${count + 1} nodes, ${partitions} partitions: moved ${moved.toFixed(2)} times the ideal 1/N ` +
          `(worst of ${trials}: ${worst.toFixed(2)}), fullest node ${imbalance.toFixed(2)} times the mean`,
      );
      assert.ok(moved < 1.25, `moved ${moved} times the ideal`);
      assert.ok(worst < 1.6, `once moved ${worst} times the ideal`);
      assert.ok(imbalance <= 1.25, `the fullest node has ${imbalance} times the mean`);
    }
  });

  it("places the partitions of different keyspaces differently", () => {
    const nodes = nodesNamed(6);
    assert.notDeepEqual(place(nodes, 64, 3, 0), place(nodes, 64, 3, 1));
  });

  it("refuses a node that is named twice", () => {
    assert.throws(() => place([nodeId("n1"), nodeId("n1")], 4, 1), /named twice/);
  });

  it("places nothing on no nodes", () => {
    assert.deepEqual(place([], 2, 3), [[], []]);
  });

  it("spreads the replicas of each partition over the zones, and is the same without any", () => {
    const nodes = nodesNamed(7);
    const placeIn = (zones: Readonly<Record<string, string>>) =>
      placeReplicas({
        nodes,
        partitions: 64,
        replicas: 3,
        salt: keyspaceId(0),
        zones: new Map(Object.entries(zones).map(([node, zone]) => [nodeId(node), zone])),
      });
    assert.deepEqual(placeIn({}), place(nodes, 64, 3));
    const three = { n1: "a", n2: "a", n3: "a", n4: "a", n5: "b", n6: "b", n7: "c" };
    for (const chosen of placeIn(three)) {
      assert.deepEqual(chosen.map((node) => three[node as keyof typeof three]).sort(), ["a", "b", "c"]);
    }
    const two = { n1: "a", n2: "a", n3: "a", n4: "a", n5: "a", n6: "b", n7: "b" };
    for (const chosen of placeIn(two)) {
      assert.equal(new Set(chosen.map((node) => two[node as keyof typeof two])).size, 2);
    }
  });
});
