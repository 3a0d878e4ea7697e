/** A replica that has come to a node may lack what the node's clients have written meanwhile. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { ContextOrder } from "../../../../../src/node/protocol/context-order.js";
import { batchOf, commandEntry, GROUP } from "../../partition/partition-fixture.js";
import { writeEntry } from "../../replication/lone-replica.js";
import { bytesReply, codeOf, confirmReads, followerWith, lockOf, ScriptedHost } from "./reader-fixture.js";

test("it answers stale reads when it has caught up, those that have waited first", async () => {
  const replica = await followerWith(["SET", "k", "v"]);
  const host = new ScriptedHost(replica.group);
  host.laggingReplicas.noteWrittenElsewhere(GROUP);
  const asked = host.get("key2", "stale");
  host.reader.flush();
  host.laggingReplicas.sweep();
  await confirmReads(replica, 2);
  const gathered = host.get("key2", "stale");
  assert.deepEqual([asked, gathered], [[], []]);
  replica.append(1, { index: 1, term: 1 }, [writeEntry(2)], 2);
  await replica.pass();
  assert.deepEqual([asked, gathered, host.get("key2", "stale")], [["value2"], ["value2"], ["value2"]]);
});

test("a stale read that waits for it goes before a later linearizable one", async () => {
  const replica = await followerWith(["SET", "k", "v"]);
  const host = new ScriptedHost(replica.group);
  host.laggingReplicas.noteWrittenElsewhere(GROUP);
  const answers = [host.get("k", "stale"), host.get("k")];
  host.reader.flush();
  await confirmReads(replica, 1);
  assert.deepEqual(answers, [["v"], ["v"]]);
});

test("a ReadIndex from before another node was asked for an earlier read is asked for anew", async (t) => {
  const replica = await followerWith(["SET", "key2", "old"]);
  const host = new ScriptedHost(replica.group);
  const context = newContext();
  const [first, second] = [0, 300].map((timeMs) => {
    host.at(timeMs);
    const answers = host.get("key2", "linearizable", context);
    host.reader.flush();
    return answers;
  });
  const { mock } = t.mock.getter(replica.group, "isInstalling", () => true);
  host.at(500);
  host.onRemoteResult(1, [bytesReply("value2")]);
  mock.restore();
  await confirmReads(replica, 1);
  assert.deepEqual([first, second], [["value2"], []]);
  replica.append(1, { index: 1, term: 1 }, [writeEntry(2)], 2);
  host.at(600);
  await confirmReads(replica, 2);
  assert.deepEqual(second, ["value2"]);
});

for (const isOwnWrite of [false, true]) {
  test(`nor is that read carried out at its place, before a write of ${isOwnWrite ? "its own" : "another"} connection`, async (t) => {
    const replica = await followerWith(["SET", "key2", "old"]);
    const host = new ScriptedHost(replica.group);
    const { reader } = host;
    const order = new ContextOrder();
    const context = { ...newContext(), order };
    const [first, second] = [0, 300].map((timeMs) => {
      host.at(timeMs);
      const answers = host.get("key2", "linearizable", context);
      reader.flush();
      return answers;
    });
    const { mock } = t.mock.getter(replica.group, "isInstalling", () => true);
    host.at(500);
    host.onRemoteResult(1, [bytesReply("value2")]);
    mock.restore();
    reader.writes.given = 1;
    reader.writes.onSent(7, 1, 1, 1);
    if (isOwnWrite) order.noteWrite(GROUP, 1);
    reader.enter(7, 1);
    reader.beforeCommand(0);
    reader.leave(1, true);
    replica.append(1, { index: 1, term: 1 }, [writeEntry(2)], 2);
    host.at(600);
    await confirmReads(replica, 2);
    host.at(700);
    await confirmReads(replica, 2);
    assert.deepEqual([first, codeOf(second)], [["value2"], isOwnWrite ? "NO_QUORUM" : "value2"]);
  });
}

/** Two reads are confirmed and put off. The first has its turn while a snapshot is installed, and goes to another node. */
async function withOneForwarded(t: TestContext) {
  const replica = await followerWith(["SET", "key2", "old"]);
  const host = new ScriptedHost(replica.group);
  const { reader, replyBudget } = host;
  const context = newContext();
  const get = (): unknown[] => {
    const answers = host.get("key2", "linearizable", context);
    reader.flush();
    return answers;
  };
  const first = get();
  const release = replyBudget.hold(context);
  let releaseSecond = (): void => assert.fail("the first read has not had its turn");
  replyBudget.putOff(context, () => (releaseSecond = replyBudget.hold(context)));
  const second = get();
  await confirmReads(replica, 1);
  const { mock } = t.mock.getter(replica.group, "isInstalling", () => true);
  release();
  host.nextTurn();
  host.at(20);
  mock.restore();
  assert.equal(host.asked.length, 1);
  const catchUp = async (): Promise<void> => {
    replica.append(1, { index: 1, term: 1 }, [writeEntry(2)], 2);
    host.at(40);
    await confirmReads(replica, 2);
  };
  return { replica, host, get, first, second, releaseSecond, catchUp };
}

for (const when of ["before", "after"]) {
  test(`a read that was put off is confirmed anew, when another node answers an earlier one ${when} its turn`, async (t) => {
    const { host, first, second, releaseSecond, catchUp } = await withOneForwarded(t);
    if (when === "before") host.onRemoteResult(1, [bytesReply("value2")]);
    releaseSecond();
    host.nextTurn();
    if (when === "after") host.onRemoteResult(1, [bytesReply("value2")]);
    await catchUp();
    assert.deepEqual([first, second], [["value2"], ["value2"]]);
  });
}

test("a later read's confirmation holds for it, so that it is not passed", async (t) => {
  const { replica, host, get, second, releaseSecond } = await withOneForwarded(t);
  host.onRemoteResult(1, [bytesReply("old")]);
  const third = get();
  await confirmReads(replica, 1);
  releaseSecond();
  host.nextTurn();
  assert.deepEqual([second, third], [["old"], ["old"]]);
});

test("the reads that other connections have put off need no new confirmation", async (t) => {
  const replica = await followerWith(["SET", "k", "v"]);
  const host = new ScriptedHost(replica.group);
  const context = newContext();
  const release = host.replyBudget.hold(context);
  const answers = host.get("k", "linearizable", context);
  host.reader.flush();
  await confirmReads(replica, 1);
  const { mock } = t.mock.getter(replica.group, "isInstalling", () => true);
  host.get("k", "linearizable", newContext());
  host.reader.flush();
  mock.restore();
  release();
  host.nextTurn();
  assert.deepEqual([host.asked.length, answers], [1, ["v"]]);
});

test("a read that has met a lock is confirmed anew, when another node has answered an earlier one", async (t) => {
  const replica = await followerWith(["SET", "due", "d", "PX", "100"], lockOf("held"));
  const host = new ScriptedHost(replica.group);
  host.clockMs = 1_000;
  const context = newContext();
  const [first, second] = ["due", "held"].map((key) => {
    const answers = host.get(key, "linearizable", context);
    host.reader.flush();
    return answers;
  });
  await confirmReads(replica, 2);
  const { mock } = t.mock.getter(replica.group, "isInstalling", () => true);
  host.purged[0].done(1);
  host.onRemoteResult(1, [bytesReply("set anew")]);
  mock.restore();
  const abort = commandEntry(3, batchOf({ session: 5, sequence: 3, commands: [["TXN.ABORT", "t"]] }));
  replica.append(1, { index: 2, term: 1 }, [abort], 3);
  await replica.pass();
  host.reader.onApplied(replica.group);
  const write = commandEntry(4, batchOf({ session: 5, sequence: 4, commands: [["SET", "held", "new"]] }));
  replica.append(1, { index: 3, term: 1 }, [write], 4);
  host.at(20);
  await confirmReads(replica, 4);
  assert.deepEqual([first, second], [["set anew"], ["new"]]);
});

test("a read that a snapshot has overtaken is refused, also where it was held back behind another", async () => {
  const replica = await followerWith(["SET", "k", "later"]);
  const host = new ScriptedHost();
  const { reader } = host;
  const order = new ContextOrder();
  const context = { ...newContext(), order };
  const answers = [1, 2].map(() => {
    const answer = host.get("k", "stale", context);
    reader.flush();
    return answer;
  });
  host.onRemoteResult(2, [bytesReply("earlier")]);
  // The write that `followerWith` has applied is this connection's, and came behind both reads.
  reader.writes.given = 1;
  order.noteWrite(GROUP, 1);
  reader.writes.onSent(5, 1, 1, 1);
  host.local = replica.group;
  reader.onInstalled(replica.group);
  assert.deepEqual(answers.map(codeOf), ["NO_QUORUM", "NO_QUORUM"]);
});

test("a read is refused whose later write is confirmed when the replica here retires", async () => {
  const replica = await followerWith(["SET", "k", "earlier"]);
  const host = new ScriptedHost(replica.group);
  const { reader } = host;
  const order = new ContextOrder();
  const answers = host.get("k", "linearizable", { ...newContext(), order });
  reader.flush();
  reader.writes.given = 1;
  order.noteWrite(GROUP, 1);
  reader.writes.onSent(7, 1, 1, 1);
  reader.writes.onConfirmed(1);
  reader.onReplicaRetired();
  assert.equal(codeOf(answers), "NO_QUORUM");
});

test("one that replays its log answers stale reads afterwards, those that have waited first", async (t) => {
  const replica = await followerWith(["SET", "k", "v"]);
  const host = new ScriptedHost(replica.group);
  const { mock } = t.mock.getter(replica.group, "isReplaying", () => true);
  const asked = host.get("k", "stale");
  host.reader.flush();
  host.laggingReplicas.sweep();
  mock.mockImplementation(() => false);
  const later = host.get("k", "stale");
  assert.deepEqual([asked, later], [[], []]);
  host.laggingReplicas.sweep();
  assert.deepEqual([asked, later, host.get("k", "stale")], [["v"], ["v"], ["v"]]);
});
