/** The origin's side of writes, against a host that does what each test says: what is sent, and who is told what. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FRAME_BYTES_MAX } from "../../../../../src/codec/frame.js";
import { LongList, OK, type Reply, Slice } from "../../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { allocBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { keyspaceDropped } from "../../../../../src/node/protocol/refusal.js";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { codesOf, ScriptedHost, type Sent, TIMEOUT_MS } from "./writer-fixture.js";

test("what is submitted in one turn is one batch, and the next turn's is the next number", () => {
  const host = new ScriptedHost();
  const first = host.send("a", "b");
  const second = host.send("c");
  assert.deepEqual(
    host.sent.map(({ sequence, keys }) => [sequence, keys]),
    [
      [1, ["a", "b"]],
      [2, ["c"]],
    ],
  );
  host.result(host.sent[0]);
  host.result(host.sent[1]);
  assert.deepEqual([first, second], [[OK, OK], [OK]]);
  assert.equal(host.writer.pending, 0);
  assert(host.writer.isIdle);
});

test("a command that fits no frame is refused and takes no number, and later writes go on", () => {
  const host = new ScriptedHost();
  const partBytes = FRAME_BYTES_MAX / 64;
  const args = makeArgs(["RPUSH", "k", allocBytes(partBytes)]);
  for (let i = 1; i < 64; i += 1) args.push(args.start(2), args.end(2));
  const answers: Reply[] = [];
  const sink = { onReply: (reply: Reply) => answers.push(reply) };
  host.writer.submit(COMMANDS.byName("RPUSH")!.opcode, args, "majority", sink, undefined);
  assert.deepEqual(codesOf(answers), ["VALUE_TOO_LARGE"]);
  host.send("a");
  assert.deepEqual([host.last.sequence, host.last.keys], [1, ["a"]]);
});

test("another level starts another batch", () => {
  const host = new ScriptedHost();
  host.set(["a"], "majority");
  host.set(["b"], "all");
  host.writer.flush();
  assert.deepEqual(
    host.sent.map(({ level, keys }) => [level, keys]),
    [
      ["majority", ["a"]],
      ["all", ["b"]],
    ],
  );
});

test("what is done is acknowledged with the next batch, but nothing behind a gap", () => {
  const host = new ScriptedHost();
  for (const key of ["a", "b", "c"]) host.send(key);
  host.result(host.sent[0]);
  host.result(host.sent[2]);
  host.send("d");
  assert.equal(host.last.acked, 1);
  host.result(host.sent[1]);
  host.send("e");
  assert.equal(host.last.acked, 3);
});

test("a batch that was answered before the one in front of it is not answered again at its deadline", () => {
  const host = new ScriptedHost();
  const first = host.send("a");
  const second = host.send("b");
  host.result(host.sent[1]);
  host.at(TIMEOUT_MS);
  assert.deepEqual(codesOf(first), ["OUTCOME_UNKNOWN"]);
  assert.deepEqual(second, [OK]);
  assert.equal(host.writer.pending, 0);
});

test("what was never sent is certainly not applied at its deadline, and its number is sent empty", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.result(host.last);
  host.canSend = false;
  const answers = host.send("b");
  host.at(TIMEOUT_MS);
  assert.deepEqual(codesOf(answers), ["NO_QUORUM"]);
  host.canSend = true;
  host.at(TIMEOUT_MS + 1);
  assert.deepEqual([host.last.sequence, host.last.keys], [2, []]);
});

test("what a leader refused is certainly not applied, what it may have proposed is not certain", () => {
  for (const isRefused of [true, false]) {
    const host = new ScriptedHost();
    const answers = host.send("a");
    if (isRefused) host.writer.onRefused(host.last.session, host.last.sequence, "unreachable");
    host.canSend = false;
    host.at(TIMEOUT_MS);
    assert.deepEqual(codesOf(answers), [isRefused ? "NO_QUORUM" : "OUTCOME_UNKNOWN"]);
  }
});

test("what a leader that has too much to do refused until the deadline is told so, and what waited behind it", () => {
  for (const isRemote of [true, false]) {
    const host = new ScriptedHost();
    host.refusal = "overloaded";
    host.canSend = isRemote;
    const answers = Array.from({ length: 65 }, (_, i) => host.send(`k${i}`));
    for (const { session, sequence } of host.sent) host.writer.onRefused(session, sequence, "overloaded");
    host.canSend = false;
    host.at(TIMEOUT_MS);
    assert.deepEqual(new Set(answers.flatMap(codesOf)), new Set(["OVERLOADED"]));
  }
});

test("the last refusal counts: a leader that went after it had refused is told of", () => {
  const host = new ScriptedHost();
  const answers = host.send("a");
  host.writer.onRefused(host.last.session, host.last.sequence, "overloaded");
  host.canSend = false;
  host.at(50);
  host.at(TIMEOUT_MS);
  assert.deepEqual(codesOf(answers), ["NO_QUORUM"]);
});

test("what waits for a transaction's lock for 5 s is told so", () => {
  const host = new ScriptedHost();
  const answers = host.send("a");
  host.result(host.last, "blocked", 0);
  for (let nowMs = 500; nowMs <= 5_000; nowMs += 500) {
    assert.deepEqual(answers, [], "the locks of a slow transaction last 4 s");
    host.nowMs = nowMs - 1;
    host.writer.flush();
    host.result(host.last, "blocked", 0);
    host.at(nowMs);
  }
  assert.deepEqual(codesOf(answers), ["CONFLICT"]);
});

test("what waits for a transaction's lock goes on as soon as the replica here shows that it is gone", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.isLocked = true;
  host.result(host.last, "blocked", 0);
  const sentBefore = host.sent.length;
  host.writer.onApplied();
  host.at(1);
  assert.equal(host.sent.length, sentBefore, "the lock is there");
  host.isLocked = false;
  host.writer.onApplied();
  host.at(1);
  assert.equal(host.sent.length, sentBefore + 1);
  assert.deepEqual(host.last.keys, ["a"]);
});

test("a write that the next transaction has overtaken is sent again at once, and then waits for that one's end", () => {
  const host = new ScriptedHost();
  const isSentAgain = (): boolean => {
    const sentBefore = host.sent.length;
    host.at(1);
    return host.sent.length > sentBefore;
  };
  const meetLock = () => {
    host.isLocked = true;
    host.result(host.last, "blocked", 0);
  };
  host.send("a");
  meetLock();
  host.isLocked = false;
  host.writer.onApplied();
  assert.ok(isSentAgain());
  meetLock();
  assert.ok(isSentAgain());
  meetLock();
  assert.ok(!isSentAgain());
});

test("without a leader for long, what none can have taken is refused at once, and the rest at its deadline", () => {
  const host = new ScriptedHost();
  const uncertain = host.send("a");
  host.canSend = false;
  const waiting = host.send("b");
  host.at(50);
  assert.deepEqual([...uncertain, ...waiting], []);
  host.lost = true;
  host.at(100);
  assert.deepEqual([codesOf(uncertain), codesOf(waiting)], [[], ["NO_QUORUM"]]);
  host.at(TIMEOUT_MS);
  assert.deepEqual(codesOf(uncertain), ["OUTCOME_UNKNOWN"]);
  host.lost = false;
  host.canSend = true;
  host.writer.onLeaderFound();
  const later = host.send("c");
  for (const batch of host.sent) host.result(batch);
  assert.deepEqual(later, [OK]);
});

test("a batch that may lie in one log keeps its commands, though another copy of it was refused there", () => {
  const host = new ScriptedHost();
  host.send("a");
  const answers = host.send("b");
  const second = host.last;
  // Another leader: both are sent again, and now two copies of each may be proposed.
  host.writer.onLeaderFound();
  // One copy met a gap. Two nodes say so: this node's own replica, and the leader.
  host.result(second, "refused", 0);
  host.result(second, "refused", 0);
  host.canSend = false;
  host.at(TIMEOUT_MS);
  assert.deepEqual(codesOf(answers), ["OUTCOME_UNKNOWN"], "the other copy may be applied yet");
  host.canSend = true;
  host.at(TIMEOUT_MS + 5_000);
  const copies = host.sent.filter(({ sequence }) => sequence === second.sequence);
  assert(
    copies.every(({ keys }) => keys.length === 1),
    "one number stands for the same commands always",
  );
});

test("a batch that was refused because another was missing is sent again soon", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.send("b");
  host.result(host.sent[1], "refused", 0);
  host.at(60);
  assert.deepEqual(
    host.sent.map(({ sequence }) => sequence),
    [1, 2, 2],
  );
});

test("a repeat whose replies are forgotten ends, and its commands hear that they may be done", () => {
  const host = new ScriptedHost();
  const answers = host.send("a");
  host.result(host.last, "acknowledged", 0);
  assert.deepEqual(codesOf(answers), ["OUTCOME_UNKNOWN"]);
  assert(host.writer.isIdle, "else it is sent for ever");
});

test("writes go on in a new session when one whose replies are forgotten has closed the old", () => {
  const host = new ScriptedHost();
  const answers = [host.send("a"), host.send("b")];
  const [a, b] = host.sent;
  host.result(a, "acknowledged", 0);
  host.result(b, "refused", 0);
  assert.deepEqual(codesOf(answers.flat()), ["OUTCOME_UNKNOWN", "OUTCOME_UNKNOWN"]);
  host.send("c");
  assert.notEqual(host.last.session, a.session);
  assert.deepEqual([host.last.sequence, host.last.keys], [1, ["c"]]);
});

test("behind a lock, what is left goes on in a new session, in order, and what came before is still waited for", () => {
  const host = new ScriptedHost();
  const first = host.send("a");
  const second = host.send("b", "c", "d");
  const third = host.send("e");
  const [a, bcd] = host.sent;
  host.result(bcd, "blocked", 1);
  assert.deepEqual([first, second, third], [[], [OK], []]);
  host.at(50);
  const again = host.sent.slice(3).filter(({ session }) => session !== a.session);
  assert.deepEqual(
    again.map(({ sequence, keys }) => [sequence, keys]),
    [
      [1, ["c", "d"]],
      [2, ["e"]],
    ],
  );
  host.result(a);
  for (const batch of again) host.result(batch);
  assert.deepEqual([first, second, third], [[OK], [OK, OK, OK], [OK]]);
  assert(host.writer.isIdle);
  host.writer.close(new MinikeyError("STOPPING", "the test is over"));
  assert.deepEqual([...host.openSessions], [], "sessions that are over are forgotten");
});

test("what a close refused is not sent by a flush that was due", () => {
  const host = new ScriptedHost();
  const first = host.set(["a"]);
  host.writer.flush();
  const second = host.set(["b"]);
  host.writer.close(new MinikeyError("STOPPING", "the test is over"));
  host.writer.flush();
  host.at(50);
  assert.deepEqual(
    host.sent.map(({ keys }) => keys),
    [["a"]],
  );
  const codes = [first, second].map(([reply]) => (reply instanceof MinikeyError ? reply.code : reply));
  assert.deepEqual(codes, ["OUTCOME_UNKNOWN", "STOPPING"]);
});

test("what waits behind a lock until its deadline does not count as waiting any more", {
  skip: IN_SHORT_RUNS,
}, () => {
  const host = new ScriptedHost();
  const big = "k".repeat(1_000);
  // 64 MiB may wait; many times that passes through here.
  for (let round = 1; round <= 3_000; round += 1) {
    const roundMs = round * 2 * TIMEOUT_MS;
    host.nowMs = roundMs;
    host.canSend = true;
    host.send("locked");
    const locked = host.last;
    const answers = host.send(...Array.from({ length: 60 }, () => big));
    assert.notEqual(codesOf(answers)[0], "OVERLOADED", `round ${round}`);
    host.result(locked, "blocked", 0);
    host.canSend = false;
    host.at(roundMs + TIMEOUT_MS);
    assert.equal(answers.length, 60);
  }
});

test("too much that waits is refused at once", () => {
  const host = new ScriptedHost();
  host.canSend = false;
  const value = "k".repeat(1_000_000);
  const answers: Reply[] = [];
  for (let i = 0; i < 200; i += 1) {
    answers.push(...host.set([value]));
    host.writer.flush();
  }
  assert(codesOf(answers).includes("OVERLOADED"));
});

test("no more than the window is under way, and what waits is cut into batches of a bounded size", () => {
  const host = new ScriptedHost();
  for (let i = 0; i < 100; i += 1) host.send(`k${i}`);
  assert.equal(host.sent.length, 64);
  host.result(host.sent[0]);
  host.writer.flush();
  assert.equal(host.last.sequence, 65);
  assert.equal(host.last.keys.length, 36, "what gathered meanwhile is one batch");
});

test("a session that was not used for long is not used again", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.result(host.last);
  host.nowMs = 61_000;
  host.send("b");
  assert.notEqual(host.sent[0].session, host.last.session);
  assert.equal(host.last.sequence, 1);
  assert.deepEqual([...host.openSessions], [host.last.session]);
});

function forgotten(host: ScriptedHost, batch: Sent, second: number): void {
  const { session, sequence } = batch;
  host.writer.onResult({ session, sequence, status: "forgotten", replies: [second] });
}

test("a session that a partition may have forgotten is opened anew, later, when nothing was carried out in it", () => {
  const host = new ScriptedHost();
  host.nowMs = 5_000;
  const answers = [host.send("a"), host.send("b")];
  const [first] = host.sent;
  assert.equal(first.acked, 5, "opened in second 5");
  forgotten(host, first, 70);
  forgotten(host, first, 70);
  host.writer.flush();
  const again = host.sent.slice(2);
  assert.deepEqual(
    again.map(({ sequence, acked, keys }) => [sequence, acked, keys]),
    [
      [1, 71, ["a"]],
      [2, 0, ["b"]],
    ],
  );
  assert.notEqual(again[0].session, first.session);
  for (const batch of again) host.result(batch);
  assert.deepEqual(answers, [[OK], [OK]]);
  assert(host.writer.isIdle);
});

test("what may have been carried out in a forgotten session is not sent in another", () => {
  for (const isFirst of [true, false]) {
    const host = new ScriptedHost();
    if (!isFirst) {
      host.send("earlier");
      host.result(host.last);
    }
    const answers = host.send("a");
    // Two copies of it may lie in logs.
    host.writer.onLeaderFound();
    forgotten(host, host.last, 0);
    host.writer.flush();
    assert.deepEqual(codesOf(answers), ["OUTCOME_UNKNOWN"]);
    const later = host.send("b");
    assert.deepEqual([host.last.sequence, host.last.acked, host.last.keys], [1, 1, ["b"]]);
    host.result(host.last);
    assert.deepEqual(later, [OK]);
    assert.equal(host.writer.pending, 0);
  }
});

test("a batch that finds no room when it is sent again is tried soon, whatever became of its first sending", () => {
  const host = new ScriptedHost();
  const answers = host.send("a");
  const batch = host.last;
  host.result(batch, "refused", 0);
  host.at(50);
  assert.equal(host.sent.length, 2);
  host.writer.onRefused(batch.session, batch.sequence, "overloaded");
  host.canSend = false;
  host.refusal = "overloaded";
  host.at(100);
  host.canSend = true;
  host.at(150);
  assert.equal(host.sent.length, 3);
  host.result(host.last);
  assert.deepEqual(answers, [OK]);
});

test("reads wait for a write until it is answered, or applied by a replica that was opened meanwhile", () => {
  for (const isOpened of [false, true]) {
    const places = new WritePlaces();
    const host = new ScriptedHost(places);
    host.send("a", "b");
    assert(!places.isSettled(2));
    host.isReplicaHere = isOpened;
    host.result(host.last);
    assert.equal(places.isSettled(2), !isOpened);
    assert.equal(places.enter(host.last.session, host.last.sequence) !== undefined, isOpened);
  }
});

test("a write counts as made elsewhere when it is answered, also one before a lock, and beside a replica that serves no more", () => {
  for (const status of ["applied", "blocked"] as const) {
    const host = new ScriptedHost();
    host.isReplicaHere = status === "applied";
    host.send("a", "b");
    assert.equal(host.writtenElsewhere.size, 0);
    host.result(host.last, status, status === "applied" ? 2 : 1);
    assert.equal(host.writtenElsewhere.size, 1, status);
  }
});

// --- Sinks that wait for the reply to an overdue write ---

/** Sends one batch: a plain write, and one whose sink waits. Returns what that is told. */
function sendAwaited(host: ScriptedHost): string[] {
  const told: string[] = [];
  host.set(["plain"]);
  const sink = {
    onReply: (reply: Reply) => told.push(...codesOf([reply])),
    onOverdue: () => told.push("overdue"),
  };
  const { opcode } = COMMANDS.byName("SET") ?? assert.fail();
  host.writer.submit(opcode, makeArgs(["SET", "awaited", "v"]), "majority", sink, undefined);
  host.writer.flush();
  return told;
}

const FATES: readonly (readonly [fate: string, befall: (host: ScriptedHost) => void, code: string])[] = [
  ["is applied", (host) => host.result(host.sent[0]), "done"],
  ["meets a lock", (host) => host.result(host.sent[0], "blocked", 1), "CONFLICT"],
  ["has lost its replies", (host) => host.result(host.sent[0], "acknowledged", 0), "OUTCOME_UNKNOWN"],
  ["is closed", (host) => host.writer.close(new MinikeyError("STOPPING", "stops")), "OUTCOME_UNKNOWN"],
];

for (const [fate, befall, code] of FATES) {
  test(`an overdue write that ${fate} is answered once, and not sent again`, () => {
    const host = new ScriptedHost();
    const told = sendAwaited(host);
    host.at(TIMEOUT_MS);
    assert.deepEqual([told, host.writer.pending], [["overdue"], 0]);
    befall(host);
    host.nowMs += 100;
    host.writer.flush();
    host.at(10 * TIMEOUT_MS);
    assert.deepEqual([told, host.sent.length], [["overdue", code], 1]);
  });
}

test("an overdue write behind one that meets a lock is refused, and not sent in the next session", () => {
  const host = new ScriptedHost();
  host.send("a");
  const told = sendAwaited(host);
  host.at(TIMEOUT_MS);
  host.result(host.sent[0], "blocked", 0);
  host.nowMs += 100;
  host.writer.flush();
  assert.deepEqual([told, host.sent.length], [["overdue", "CONFLICT"], 2]);
});

test("a closed session is asked for an overdue reply, for five minutes", () => {
  for (const isAnswered of [true, false]) {
    const host = new ScriptedHost();
    const told = sendAwaited(host);
    host.send("b");
    host.result(host.sent[1], "blocked", 0);
    host.at(TIMEOUT_MS);
    host.at(10 * TIMEOUT_MS);
    assert.deepEqual(host.last.keys, ["plain", "awaited"]);
    if (isAnswered) host.result(host.last);
    host.at(TIMEOUT_MS + 300_000);
    assert.deepEqual(told, ["overdue", isAnswered ? "done" : "OUTCOME_UNKNOWN"]);
    assert(!host.openSessions.has(host.sent[0].session));
  }
});

test("an overdue write of a forgotten session is refused only if it was sent once", () => {
  for (const [nowMs, code] of [
    [TIMEOUT_MS, "NO_QUORUM"],
    [10 * TIMEOUT_MS, "OUTCOME_UNKNOWN"],
  ] as const) {
    const host = new ScriptedHost();
    const told = sendAwaited(host);
    host.at(nowMs);
    host.writer.onResult({ ...host.sent[0], status: "forgotten", replies: [5] });
    assert.deepEqual(told, ["overdue", code]);
  }
});

test("an overdue write keeps up a handover for a request's time at most", () => {
  const host = new ScriptedHost();
  sendAwaited(host);
  host.at(TIMEOUT_MS);
  host.writer.beginHandover();
  assert(!host.writer.hasLeft);
  host.at(2 * TIMEOUT_MS);
  assert(host.writer.hasLeft);
});

test("a write during a handover is refused as its node says: the keyspace may have been dropped since", (t) => {
  const host = new ScriptedHost();
  const dropped = keyspaceDropped();
  t.mock.method(host, "refusalOf", () => dropped);
  host.writer.beginHandover();
  assert.deepEqual(host.send("a"), [dropped]);
});

test("large replies that no later write acknowledges get one empty batch, and small ones none", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.result(host.last);
  host.at(10_000);
  assert.equal(host.sent.length, 1);
  host.send("b");
  const replies = [new Slice(allocBytes(100_000), 0, 100_000)];
  host.writer.onResult({ ...host.last, status: "applied", replies });
  host.at(11_000);
  assert.equal(host.sent.length, 2, "the next write may come yet");
  host.at(16_000);
  const { session, sequence, acked, keys } = host.last;
  assert.deepEqual([session, sequence, acked, keys], [host.sent[0].session, 3, 2, []]);
  host.result(host.last);
  host.at(30_000);
  assert.deepEqual([host.sent.length, host.writer.isIdle], [3, true]);
});

test("a list that checkpoints wait for is acknowledged at once, and one of hundreds of items by the next write", () => {
  const sentFor = (length: number) => {
    const host = new ScriptedHost();
    host.send("a");
    const replies = [new LongList(length, 10 * length, () => null)];
    host.writer.onResult({ ...host.last, status: "applied", replies });
    host.at(100);
    return host.sent.length;
  };
  assert.deepEqual([500, 9_000].map(sentFor), [1, 2]);
});

test("a write asks for a lull by how long locks have kept it out, not by how long it has waited for a leader", (t) => {
  const host = new ScriptedHost();
  const asked = t.mock.method(host.lulls, "onLockMet").mock;
  host.send("a");
  host.at(500);
  host.result(host.last, "blocked", 0);
  assert.equal(asked.callCount(), 0);
  host.at(750);
  host.result(host.last, "blocked", 0);
  assert.deepEqual(
    asked.calls.map((call) => (call.arguments as unknown[])[1]),
    [250],
  );
});
