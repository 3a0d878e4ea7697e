/** Reads of one partition, with a real replica or another node that answers: who gets which answer, and when. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { keyspaceId } from "../../../../../src/core/ids.js";
import { PURGE } from "../../../../../src/node/partition/node-commands.js";
import { ContextOrder } from "../../../../../src/node/protocol/context-order.js";
import type { RequestContext } from "../../../../../src/node/protocol/database.js";
import { keyspaceDropped } from "../../../../../src/node/protocol/refusal.js";
import { PartitionReader } from "../../../../../src/node/requests/reads/partition-reader.js";
import { batchOf, commandEntry, GROUP, readOf } from "../../partition/partition-fixture.js";
import { snapshotAt } from "../../replication/lone-replica.js";
import {
  bytesReply,
  codeOf,
  confirmReads,
  followerWith,
  lockOf,
  ScriptedHost,
  TIMEOUT_MS,
} from "./reader-fixture.js";

test("the reads of a turn are confirmed together and carried out here", async () => {
  const replica = await followerWith(["SET", "a", "1"], ["SET", "b", "2"]);
  const host = new ScriptedHost(replica.group);
  const a = host.get("a");
  const b = host.get("b");
  host.reader.flush();
  await replica.pass();
  assert.equal(replica.sent.filter(({ type }) => type === "read-index").length, 1);
  assert.deepEqual([a, b], [[], []]);
  await confirmReads(replica, 2);
  assert.deepEqual([a, b], [["1"], ["2"]]);
  assert.equal(host.reader.pending, 0);
});

test("a read waits until this replica has applied what was committed when it was asked", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const answers = host.get("a");
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual(answers, []);
  const entry = commandEntry(2, batchOf({ session: 5, sequence: 2, commands: [["SET", "a", "2"]] }));
  replica.append(1, { index: 1, term: 1 }, [entry], 2);
  await replica.pass();
  assert.deepEqual(answers, ["2"]);
});

test("without a replica another node is asked, and again when its answer does not come", () => {
  const host = new ScriptedHost();
  const answers = host.get("a");
  host.reader.flush();
  host.at(401);
  assert.deepEqual(
    host.asked.map(({ request, keys }) => [request, keys]),
    [
      [1, ["a"]],
      [2, ["a"]],
    ],
  );
  host.onRemoteResult(1, [new MinikeyError("NO_QUORUM", "no leader")]);
  assert.deepEqual(answers, [], "a refusal of an older question is not taken");
  host.onRemoteResult(1, [bytesReply("1")]);
  host.onRemoteResult(2, [bytesReply("2")]);
  assert.deepEqual(answers, ["1"]);
});

test("another node's answers go to the reads that it was asked for, whatever was answered meanwhile", async () => {
  const replica = await followerWith(["SET", "free", "f"], ["SET", "held", "h"], lockOf("held"));
  const host = new ScriptedHost(replica.group);
  const free = host.get("free");
  const held = host.get("held");
  host.reader.flush();
  await replica.pass();
  // No answer from the leader, but a snapshot begins to arrive: another node is asked.
  const { meta, first } = await snapshotAt(9);
  replica.snapshotChunk(1, meta, 0, first, false);
  await replica.pass();
  host.at(401);
  assert.deepEqual(
    host.asked.map(({ keys }) => keys),
    [["free", "held"]],
  );
  // The leader's answer comes after all.
  await confirmReads(replica, 3);
  assert.deepEqual([free, held], [["f"], []]);
  host.onRemoteResult(1, [bytesReply("f"), bytesReply("h")]);
  assert.deepEqual([free, held], [["f"], ["h"]]);
});

test("a read of a key that a transaction holds waits for its end", async () => {
  const replica = await followerWith(["SET", "held", "h"], lockOf("held"));
  const host = new ScriptedHost(replica.group);
  const answers = host.get("held");
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual(answers, []);
  const abort = commandEntry(3, batchOf({ session: 5, sequence: 3, commands: [["TXN.ABORT", "t"]] }));
  replica.append(1, { index: 2, term: 1 }, [abort], 3);
  await replica.pass();
  host.at(11);
  await confirmReads(replica, 3);
  assert.deepEqual(answers, ["h"]);
});

test("what is overdue by this node's clock is shown or not as the leader says", async () => {
  const replica = await followerWith(["SET", "early", "e", "PX", "100"], ["SET", "late", "l", "PX", "100"]);
  const host = new ScriptedHost(replica.group);
  host.clockMs = 1_000;
  const early = host.get("early");
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual(early, [], "not before the leader was asked");
  assert.deepEqual(
    host.purged.map(({ key }) => key),
    ["early"],
  );
  // The leader purges it.
  const purge = { session: 5, sequence: 3, commands: [[PURGE.name, "early"]], timeMs: 150 };
  replica.append(1, { index: 2, term: 1 }, [commandEntry(3, batchOf(purge))], 3);
  host.purged[0].done(1);
  await confirmReads(replica, 3);
  assert.deepEqual(early, [null]);
});

test("all overdue keys of a turn's reads are purged together, each once", async () => {
  const replica = await followerWith(["SET", "a", "1", "PX", "100"], ["SET", "b", "2", "PX", "100"]);
  const host = new ScriptedHost(replica.group);
  host.clockMs = 1_000;
  for (const key of ["a", "b", "a"]) host.get(key);
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual(
    host.purged.map(({ key }) => key),
    ["a", "b"],
  );
});

test("a key is purged before it is counted as missing, and no read looks for overdue keys unless it meets one", async (t) => {
  const replica = await followerWith(["SET", "due", "1", "PX", "100"], ["SET", "lasting", "2", "EX", "60"]);
  const host = new ScriptedHost(replica.group);
  const searches = t.mock.method(replica.group.machine, "overdueKeys").mock;
  host.clockMs = 1_000;
  const lasting = host.get("lasting");
  const { spec, args } = readOf("EXISTS", "due");
  host.reader.submit(spec, args, "linearizable", { onReply: () => assert.fail("answered") }, undefined);
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual([lasting, host.purged.map(({ key }) => key), searches.callCount()], [["2"], ["due"], 1]);
});

test("what is not overdue by the leader's clock is shown", async () => {
  const replica = await followerWith(["SET", "key", "value", "PX", "100"]);
  const host = new ScriptedHost(replica.group);
  host.clockMs = 1_000;
  const answers = host.get("key");
  host.reader.flush();
  await confirmReads(replica, 1);
  const purge = { session: 5, sequence: 2, commands: [[PURGE.name, "key"]], timeMs: 50 };
  replica.append(1, { index: 1, term: 1 }, [commandEntry(2, batchOf(purge))], 2);
  host.purged[0].done(0);
  await confirmReads(replica, 2);
  assert.deepEqual(answers, ["value"]);
  assert.equal(host.purged.length, 1);
});

test("a stale read is answered at once by this node's replica, and by any holder without one", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  assert.deepEqual(host.get("a", "stale"), ["1"]);
  const away = new ScriptedHost();
  const answers = away.get("a", "stale");
  away.reader.flush();
  assert.deepEqual(
    away.asked.map(({ guarantee }) => guarantee),
    ["stale"],
  );
  away.onRemoteResult(1, [bytesReply("1")]);
  assert.deepEqual(answers, ["1"]);
});

test("a read that nobody can confirm ends with its time", () => {
  const host = new ScriptedHost();
  host.canSend = false;
  const answers = host.get("a");
  host.reader.flush();
  host.at(TIMEOUT_MS - 1);
  assert.deepEqual(answers, []);
  host.at(TIMEOUT_MS);
  assert.equal(codeOf(answers), "NO_QUORUM");
  assert.equal(host.reader.pending, 0);
});

test("a node that could not carry reads out is followed by another try", () => {
  const host = new ScriptedHost();
  const answers = host.get("a");
  host.reader.flush();
  host.onRemoteResult(1, undefined);
  host.at(11);
  assert.equal(host.asked.length, 2);
  host.onRemoteResult(2, [bytesReply("1")]);
  assert.deepEqual(answers, ["1"]);
});

test("when the reader closes, what has gathered and what was asked is answered", () => {
  const host = new ScriptedHost();
  const asked = host.get("a");
  host.reader.flush();
  const gathered = host.get("b");
  host.reader.close(new MinikeyError("STOPPING", "the node is stopping"));
  assert.deepEqual([codeOf(asked), codeOf(gathered)], ["STOPPING", "STOPPING"]);
  assert.equal(host.reader.pending, 0);
});

test("too many reads are refused at once", () => {
  const host = new ScriptedHost();
  host.canSend = false;
  let refused = 0;
  for (let i = 0; i < 65_600; i += 1) if (codeOf(host.get("a")) === "OVERLOADED") refused += 1;
  assert.equal(refused, 64);
});

test("a linearizable read is refused at once when no leader was known for long, a stale one waits for its answer", () => {
  const host = new ScriptedHost();
  host.canSend = false;
  const linearizable = host.get("a");
  host.reader.flush();
  const stale = host.get("a", "stale");
  host.reader.flush();
  host.lost = true;
  host.at(50);
  assert.equal(codeOf(linearizable), "NO_QUORUM");
  assert.deepEqual(stale, []);
  host.canSend = true;
  host.at(500);
  host.onRemoteResult(host.asked[0].request, [bytesReply("value")]);
  assert.deepEqual(stale, ["value"]);
});

test("a read is told why it was not carried out in time", () => {
  for (const [refusal, code] of [
    ["overloaded", "OVERLOADED"],
    ["unreachable", "NO_QUORUM"],
  ] as const) {
    const host = new ScriptedHost();
    host.canSend = false;
    host.refusal = refusal;
    const answers = host.get("a");
    host.reader.flush();
    host.at(TIMEOUT_MS);
    assert.equal(codeOf(answers), code);
  }
});

const MEGABYTE = "x".repeat(1024 * 1024);

/** A connection that has asked for so many megabytes at once, of which one was answered. */
async function withLargeReads(count: number) {
  const replica = await followerWith(["SET", "large", MEGABYTE], ["SET", "small", "1"]);
  const host = new ScriptedHost(replica.group);
  const order = new ContextOrder();
  const context: RequestContext = {
    keyspace: keyspaceId(0),
    readLevel: "default",
    writeLevel: "default",
    order,
  };
  const answers = Array.from({ length: count }, () => host.get("large", "linearizable", context));
  const others = host.get("small");
  host.reader.flush();
  await confirmReads(replica, 2);
  const answered = () => answers.filter(([answer]) => answer === MEGABYTE).length;
  assert.equal(answered(), 1);
  return { replica, host, order, answered, others };
}

test("large values are answered in turns of their own, and nobody else waits for them", async () => {
  const { replica, host, answered, others } = await withLargeReads(3);
  assert.deepEqual(others, ["1"]);
  host.at(401);
  await replica.pass();
  assert.deepEqual(replica.sent, [], "what only waits for its turn is not confirmed again");
  host.nextTurn();
  assert.equal(answered(), 2);
  host.nextTurn();
  assert.equal(answered(), 3);
  assert.equal(host.reader.pending, 0);
});

test("a read that only waits for its turn is not refused with others of its batch", async () => {
  const replica = await followerWith(["SET", "large", MEGABYTE], lockOf("held"));
  const host = new ScriptedHost(replica.group);
  const large = [host.get("large"), host.get("large")];
  const held = host.get("held");
  host.reader.flush();
  await confirmReads(replica, 2);
  host.at(TIMEOUT_MS);
  assert.equal(codeOf(held), "CONFLICT");
  assert.deepEqual(
    large.map((answers) => answers.length),
    [1, 0],
  );
  host.nextTurn();
  assert.deepEqual(large, [[MEGABYTE], [MEGABYTE]]);
});

test("a read that is put off is carried out before the next write of its connection, and answered in its turn", async () => {
  const { replica, host, order, answered } = await withLargeReads(3);
  const { reader } = host;
  reader.writes.given = 2;
  const applyWrite = (number: number): void => {
    reader.writes.onSent(7, number, number, 1);
    assert(reader.enter(7, number));
    reader.beforeCommand(0);
    reader.leave(1, true);
  };
  // The first is another connection's.
  applyWrite(1);
  assert.equal(answered(), 1);
  order.noteWrite(GROUP, 2);
  applyWrite(2);
  const write = batchOf({
    session: 5,
    sequence: 3,
    commands: [["SET", "large", "y".repeat(MEGABYTE.length)]],
  });
  replica.append(1, { index: 2, term: 1 }, [commandEntry(3, write)], 3);
  await replica.pass();
  assert.deepEqual([answered(), reader.pending], [1, 2]);
  host.nextTurn();
  assert.equal(answered(), 2);
  host.nextTurn();
  assert.deepEqual([answered(), reader.pending], [3, 0]);
});

test("a read that is put off and then meets a lock waits for its end, at its place among the writes", async () => {
  const { replica, host, order, answered } = await withLargeReads(2);
  const { reader } = host;
  const append = async (index: number, words: Parameters<typeof batchOf>[0]["commands"][number]) => {
    const entry = commandEntry(index, batchOf({ session: 5, sequence: index, commands: [words] }));
    replica.append(1, { index: index - 1, term: 1 }, [entry], index);
    await replica.pass();
  };
  reader.writes.given = 2;
  reader.writes.onSent(7, 1, 1, 2);
  assert(reader.enter(7, 1));
  reader.beforeCommand(0);
  await append(3, lockOf("large"));
  host.nextTurn();
  assert.equal(answered(), 1);
  await append(4, ["TXN.ABORT", "t"]);
  order.noteWrite(GROUP, 2);
  reader.beforeCommand(1);
  assert.equal(answered(), 2);
});

test("what was put off is answered when the reader closes", async () => {
  const { host } = await withLargeReads(3);
  host.reader.close(new MinikeyError("STOPPING", "the node is stopping"));
  assert.equal(host.reader.pending, 0);
  host.nextTurn();
});

/** A connection with a write to the partition under way: this node's first. */
function contextWithOpenWrite(reader: PartitionReader): RequestContext {
  const order = new ContextOrder();
  assert(order.tryStart("write"));
  reader.writes.given += 1;
  order.noteWrite(GROUP, reader.writes.given);
  return { keyspace: keyspaceId(0), readLevel: "default", writeLevel: "default", order };
}

test("a read whose confirmation was lost is carried out before those that came later", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const order: string[] = [];
  const read = (name: string) => {
    const { spec, args } = readOf("GET", "a");
    host.reader.submit(spec, args, "linearizable", { onReply: () => order.push(name) }, undefined);
    host.reader.flush();
  };
  read("first");
  await replica.pass();
  replica.append(2, { index: 1, term: 1 }, [], 1);
  await replica.pass();
  replica.sent.length = 0;
  read("second");
  await confirmReads(replica, 1, 2);
  assert.deepEqual(order, ["first", "second"]);
});

test("a read behind a write that has left by then needs a confirmation, whatever came in its turn before it", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const { reader } = host;
  host.get("a");
  const context = contextWithOpenWrite(reader);
  reader.writes.onSent(7, 1, 1, 1);
  const answers = host.get("a", "linearizable", context);
  reader.flush();
  assert(reader.enter(7, 1));
  reader.beforeCommand(0);
  reader.leave(1, true);
  assert.deepEqual(answers, []);
  await confirmReads(replica, 1);
  assert.deepEqual(answers, ["1"]);
});

test("a read with a write of its connection behind it asks nobody, and is carried out before that write", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const { reader } = host;
  const awaitReadable = mock.method(replica.group, "awaitReadable");
  const context = contextWithOpenWrite(reader);
  reader.writes.onSent(7, 1, 1, 1);
  const answers = host.get("a", "linearizable", context);
  assert(reader.mayWaitFor("round"));
  reader.writes.given = 2;
  context.order?.noteWrite(GROUP, 2);
  reader.writes.onSent(7, 2, 2, 1);
  assert(!reader.mayWaitFor("round"), "it needs its place now");
  reader.flush();
  assert(reader.enter(7, 2));
  reader.beforeCommand(0);
  assert.deepEqual([answers, awaitReadable.mock.callCount()], [["1"], 0]);
});

test("neither a stale read waits for a round, nor one of a connection that waits for no write", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const context = contextWithOpenWrite(host.reader);
  host.get("a", "stale", context);
  assert(!host.reader.mayWaitFor("round"));
  host.get("a", "linearizable", context);
  assert(host.reader.mayWaitFor("round"));
  host.get("a");
  assert(!host.reader.mayWaitFor("round"));
});

test("reads wait for company only while their connection has many under way, and stale ones never", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const mayWait = (reads: number, guarantee: "linearizable" | "stale"): boolean => {
    const host = new ScriptedHost(replica.group);
    const context = contextWithOpenWrite(host.reader);
    if (guarantee === "linearizable") context.order?.finish("write");
    for (let i = 0; i < reads; i += 1) context.order?.tryStart("read");
    host.get("a", guarantee, context);
    return host.reader.mayWaitFor("company");
  };
  assert.deepEqual(
    [mayWait(1, "linearizable"), mayWait(20, "linearizable"), mayWait(20, "stale")],
    [false, true, false],
  );
});

test("another node is not asked for what has to show a write that is still under way", () => {
  const host = new ScriptedHost();
  const { reader } = host;
  const context = contextWithOpenWrite(reader);
  reader.writes.onSent(7, 1, 1, 1);
  const own = host.get("own", "linearizable", context);
  const others = host.get("others");
  reader.flush();
  assert.deepEqual(
    host.asked.map(({ keys }) => keys),
    [["others"]],
  );
  host.onRemoteResult(1, [bytesReply("1")]);
  assert.deepEqual([own, others], [[], ["1"]]);
  context.order?.finish("write");
  host.at(11);
  assert.deepEqual(host.asked[1]?.keys, ["own"]);
  host.onRemoteResult(2, [bytesReply("2")]);
  assert.deepEqual(own, ["2"]);
});

test("another node's answer is not taken where an earlier read of the connection waits for this one's replica", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const context: RequestContext = { keyspace: keyspaceId(0), readLevel: "default", writeLevel: "default" };
  const first = host.get("a", "linearizable", context);
  host.reader.flush();
  host.local = undefined;
  const second = host.get("a", "linearizable", context);
  const others = host.get("a");
  host.reader.flush();
  host.onRemoteResult(1, [bytesReply("1"), bytesReply("1")]);
  assert.deepEqual([first, second, others], [[], [], ["1"]]);
  await confirmReads(replica, 1);
  host.at(11);
  host.onRemoteResult(2, [bytesReply("1")]);
  assert.deepEqual([first, second], [["1"], ["1"]]);
});

test("an answer is not taken that may be older than what the connection was shown of a later part", () => {
  const host = new ScriptedHost();
  const context: RequestContext = { keyspace: keyspaceId(0), readLevel: "default", writeLevel: "default" };
  for (const key of ["a", "b"]) host.get(key, "linearizable", context);
  host.reader.flush();
  const last = host.get("c", "linearizable", context);
  host.reader.flush();
  host.onRemoteResult(1, [bytesReply("a")]);
  host.onRemoteResult(3, [bytesReply("b")]);
  host.onRemoteResult(2, [bytesReply("older than b")]);
  host.at(11);
  host.onRemoteResult(4, [bytesReply("c")]);
  assert.deepEqual(last, ["c"]);
});

test("when other partitions take over, a read stays while a later write of its connection was carried out here", async () => {
  const replica = await followerWith(["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const { reader } = host;
  const context = contextWithOpenWrite(reader);
  host.get("a", "linearizable", context);
  reader.flush();
  reader.writes.given = 2;
  context.order?.noteWrite(GROUP, 2);
  assert(!reader.hasLeft(3), "elsewhere it would show the second write");
  assert(reader.hasLeft(2), "the second write goes on behind it");
  assert.deepEqual(
    reader.takeRest().map(({ place }) => place),
    [3],
  );
});

test("slow reads of one connection are spread over turns, and those of others pass them", async (t) => {
  const replica = await followerWith(["RPUSH", "list", "x"], ["SET", "a", "1"]);
  const host = new ScriptedHost(replica.group);
  const { machine } = replica.group;
  const read = machine.read.bind(machine);
  t.mock.method(machine, "read", (...asked: Parameters<typeof read>) => {
    host.timeMs += 3;
    return read(...asked);
  });
  const { spec, args } = readOf("LPOS", "list", "x");
  const answers: unknown[] = [];
  const sink = { onReply: (reply: unknown) => answers.push(reply), owner: {} };
  for (let i = 0; i < 5; i += 1) host.reader.submit(spec, args, "linearizable", sink, undefined);
  const other = host.get("a");
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual([answers, other], [[0, 0], ["1"]]);
  host.nextTurn();
  assert.equal(answers.length, 4);
  host.nextTurn();
  assert.equal(answers.length, 5);
});

test("a read that a write of its connection has passed while there was no replica here is refused by one that comes", async () => {
  const host = new ScriptedHost();
  const { reader } = host;
  const context = contextWithOpenWrite(reader);
  const [passed, others] = [context, undefined].map((own) => host.get("a", "linearizable", own));
  reader.flush();
  reader.writes.given = 2;
  context.order?.noteWrite(GROUP, 2);
  reader.writes.onSent(7, 1, 1, 2);
  reader.writes.onAppliedElsewhere({ session: 7, sequence: 1, first: 1, count: 2 });
  const replica = await followerWith(["SET", "a", "later"]);
  host.local = replica.group;
  host.at(TIMEOUT_MS / 2);
  await confirmReads(replica, 1);
  assert.deepEqual([codeOf(passed), others], ["NO_QUORUM", ["later"]]);
});

test("another node's late answer is not taken once a later read is asked of the replica that has come", async () => {
  const host = new ScriptedHost();
  const context: RequestContext = { keyspace: keyspaceId(0), readLevel: "default", writeLevel: "default" };
  const first = host.get("a", "linearizable", context);
  host.reader.flush();
  const replica = await followerWith(["SET", "a", "1"]);
  host.local = replica.group;
  const second = host.get("a", "linearizable", context);
  host.reader.flush();
  host.onRemoteResult(1, [bytesReply("2")]);
  await confirmReads(replica, 1);
  assert.deepEqual([first, second], [["1"], ["1"]]);
});

test("a read during a handover is refused as its node says: the keyspace may have been dropped since", (t) => {
  const host = new ScriptedHost();
  t.mock.method(host, "refusalOf", keyspaceDropped);
  host.reader.beginHandover();
  assert.equal(codeOf(host.get("a")), "KEYSPACE_NOT_FOUND");
});
