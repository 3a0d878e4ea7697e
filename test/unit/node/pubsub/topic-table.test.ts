import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { atOnce } from "../../../../src/core/work.js";
import type { ChannelKind, Subscriber } from "../../../../src/node/protocol/pubsub-control.js";
import { TopicTable } from "../../../../src/node/pubsub/topic-table.js";

const newSubscriber = (): Subscriber => ({ onMessage: () => true });
const [n2, n3] = [nodeId("n2"), nodeId("n3")];

function reached(table: TopicTable, kind: ChannelKind, channel: string): string[] {
  const names: string[] = [];
  table.reach(kind, channel, ({ name }) => names.push(name));
  return names;
}

test("a message reaches its channel and the patterns that match, and a shard channel nothing else", () => {
  const table = new TopicTable();
  const subscriber = newSubscriber();
  for (const name of ["news.*", "*", "news.[ab]"]) table.add("pattern", name, subscriber);
  for (const name of ["news.a", "other"]) table.add("channel", name, subscriber);
  table.add("shard", "news.b", subscriber);
  assert.deepEqual(reached(table, "channel", "news.a"), ["news.a", "news.*", "*", "news.[ab]"]);
  assert.deepEqual(reached(table, "channel", "news.b"), ["news.*", "*", "news.[ab]"]);
  assert.deepEqual(reached(table, "shard", "news.b"), ["news.b"]);
  assert.deepEqual(reached(table, "shard", "news.a"), []);
});

test("topics are there as long as a client of any node listens to them", () => {
  const table = new TopicTable();
  const [a, b] = [newSubscriber(), newSubscriber()];
  const topic = table.add("channel", "c", a);
  assert.equal(table.add("channel", "c", a), undefined, "it has it already");
  table.add("channel", "c", b);
  table.setElsewhere("channel", "c", n2, 3);
  table.setElsewhere("channel", "c", n3, 1);
  table.setElsewhere("pattern", "p*", n2, 2);
  assert.equal(topic?.count, 6);
  assert.equal(topic?.ownCount, 2);
  assert.equal(table.ownCount, 1);

  assert.equal(table.remove("channel", "c", a), topic);
  assert.equal(table.remove("channel", "c", a), undefined);
  table.remove("channel", "c", b);
  assert.equal(table.ownCount, 0);
  assert.deepEqual([...table.ofKind("channel")], [topic]);
  table.setElsewhere("channel", "c", n3, 0);
  atOnce(table.forget(n2)!);
  assert.deepEqual([table.size("channel"), table.size("pattern")], [0, 0]);
});

test("a node's clients count no more once it is forgotten, and the sweep spares what it has told since", () => {
  const table = new TopicTable();
  for (let i = 0; i < 1_000; i += 1) table.setElsewhere("channel", `c${i}`, n2, 1);
  const sweep = table.forget(n2)!;
  assert.equal(table.get("channel", "c999")?.count, 0);
  table.setElsewhere("channel", "c999", n2, 5);
  sweep.next();
  assert(table.size("channel") > 500, "one step has dropped most of them");
  atOnce(sweep);
  assert.deepEqual([table.size("channel"), table.get("channel", "c999")?.count], [1, 5]);
});
