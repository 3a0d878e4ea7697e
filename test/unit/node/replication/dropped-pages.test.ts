/** The pages of collections that are gone leave a partition that gets no writes, too. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { countMarks } from "../../../../sim/checks/pages.js";
import type { Tables } from "../../../../sim/disk/durable.js";
import { StorePages } from "../../../../src/node/partition/store-pages.js";
import { ask, keysApart, startedCluster, until } from "../scenario.js";
import { LoneReplica, snapshotAt } from "./lone-replica.js";

const pagesIn = (tables: Tables): number => tables.meta.size - countMarks(tables);

test("every replica frees the pages of deleted lists without further writes, a bounded number a tick and node", async () => {
  const cluster = await startedCluster({ partitions: 2 });
  const keys = keysApart(2, 2);
  const elements = Array.from({ length: 1_500 }, () => "x".repeat(600));
  for (const key of keys) await ask(cluster, cluster.nodes[0], ["RPUSH", key, ...elements]);
  const pagesOfNodes = () =>
    cluster.nodes.map(({ diskEngine }) =>
      [...diskEngine!.groups.values()].reduce((sum, group) => sum + pagesIn(group.captureTables()), 0),
    );
  await until(cluster, "every replica has the lists", () => pagesOfNodes().every((pages) => pages >= 3_000));
  await ask(cluster, cluster.nodes[0], ["DEL", ...keys]);
  let before = pagesOfNodes();
  assert(before.every((pages) => pages > 2_000));
  await until(cluster, "all pages are gone", () => {
    const now = pagesOfNodes();
    const most = Math.max(...now.map((pages, i) => before[i] - pages));
    assert(most < 600, `${most} pages went at once`);
    before = now;
    return now.every((pages) => pages === 0);
  });
});

test("a replica removes no pages while a snapshot is stored, nor once it is closed", async (t) => {
  const replica = await new LoneReplica().start();
  const { group } = replica;
  t.mock.method(StorePages.prototype, "removeDropped", () => 1);
  const { meta, first } = await snapshotAt(5);
  replica.snapshotChunk(1, meta, 0, first, false);
  group.advance();
  assert.equal(group.removeDroppedPages(1), 0);
  await replica.pass();
  assert.equal(group.removeDroppedPages(1), 1);
  const closed = group.close();
  assert.equal(group.removeDroppedPages(1), 0);
  await replica.pass();
  await closed;
});
