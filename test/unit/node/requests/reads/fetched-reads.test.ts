/** The order of a connection's reads around one whose reply is fetched (docs/adr/0060). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { ReadGuarantee } from "../../../../../src/node/protocol/levels.js";
import { TOO_LONG } from "../../../../../src/node/requests/long-replies/frames.js";
import { readOf } from "../../partition/partition-fixture.js";
import { bytesReply, confirmReads, followerWith, ScriptedHost } from "./reader-fixture.js";

function hostThatFetches(guarantee: ReadGuarantee = "linearizable") {
  const host = new ScriptedHost();
  const context = newContext();
  const long = host.get("k", guarantee, context);
  host.reader.flush();
  host.onRemoteResult(1, [TOO_LONG]);
  assert.deepEqual([long, host.fetched.length], [[], 1]);
  return { host, context, long, wanted: host.fetched[0] };
}

test("a later read takes no answer that was asked for before the fetch had ended", () => {
  const { host, context, long, wanted } = hostThatFetches();
  const later = host.get("k", "linearizable", context);
  host.reader.flush();
  wanted.onEnd(bytesReply("second"));
  host.onRemoteResult(2, [bytesReply("first")]);
  assert.deepEqual([long, later], [["second"], []]);
  host.onRemoteResult(3, [bytesReply("third")]);
  assert.deepEqual(later, ["third"]);
});

test("another connection takes it, though its read has been asked for anew", () => {
  const { host, context, wanted } = hostThatFetches();
  const later = host.get("k", "linearizable", context);
  host.reader.flush();
  host.onRemoteResult(2, [bytesReply("held back")]);
  const other = host.get("k", "linearizable", newContext());
  host.reader.flush();
  wanted.onEnd(bytesReply("fetched"));
  assert.equal(host.asked.length, 5);
  host.onRemoteResult(3, [bytesReply("its own")]);
  assert.deepEqual([later, other], [[], ["its own"]]);
});

test("nobody takes the late answer of an earlier leader", () => {
  const host = new ScriptedHost();
  const answers = host.get("k");
  host.reader.flush();
  host.reader.onLeaderFound();
  host.onRemoteResult(1, [bytesReply("late")]);
  host.onRemoteResult(2, [bytesReply("in turn")]);
  assert.deepEqual(answers, ["in turn"]);
});

test("a fetch is wanted no more once its read is asked of a replica that has come here", async () => {
  const { host, context, long, wanted } = hostThatFetches();
  const replica = await followerWith(["SET", "k", "here"]);
  host.local = replica.group;
  const later = host.get("k", "linearizable", context);
  host.reader.flush();
  assert.equal(wanted.isWanted(), false);
  await confirmReads(replica, 1);
  assert.deepEqual([long, later], [["here"], ["here"]]);
});

test("a stale read at such a replica does not pass the fetch", async () => {
  const { host, context, long, wanted } = hostThatFetches("stale");
  host.local = (await followerWith(["SET", "k", "here"])).group;
  const later = host.get("k", "stale", context);
  assert.deepEqual([long, later, wanted.isWanted()], [["here"], ["here"], false]);
});

test("the reads that wait behind it are not asked for when their client has gone", () => {
  const { host, context, wanted } = hostThatFetches();
  const { spec, args } = readOf("GET", "k");
  const sink = { isAbandoned: false, onReply: () => undefined };
  host.reader.submit(spec, args, "linearizable", sink, context);
  host.reader.flush();
  host.onRemoteResult(2, [TOO_LONG]);
  sink.isAbandoned = true;
  wanted.onEnd(bytesReply("fetched"));
  assert.deepEqual([host.asked.length, host.reader.pending], [2, 0]);
});
