/** A batch is lost on its way, or its result is, and the results of those behind it tell. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import { OfferedResults } from "../../../../../src/node/requests/long-replies/offered-results.js";
import { GROUP } from "../../partition/partition-fixture.js";
import { codesOf, ScriptedHost } from "./writer-fixture.js";

const SWEEP_MS = 50;

const numbersSentBy = ({ sent }: ScriptedHost): number[] => sent.map(({ sequence }) => sequence);

/** The partition refuses all that comes before the first batch has come again. Returns when that is. */
function refuseUntilFirstIsBack(host: ScriptedHost, onSweep?: () => void): number {
  for (let heard = 1; host.nowMs < 60_000; host.at(host.nowMs + SWEEP_MS)) {
    const arrived = host.sent.slice(heard);
    if (arrived[0]?.sequence === 1) return host.nowMs;
    heard = host.sent.length;
    for (const batch of arrived) host.result(batch, "refused", 0);
    onSweep?.();
  }
  return assert.fail("it was never sent again");
}

test("a lost batch is sent again within its time, ahead of the refused ones", () => {
  const host = new ScriptedHost();
  const answers = [host.send("a"), host.send("b"), host.send("c")];
  assert.equal(refuseUntilFirstIsBack(host), 150);
  const again = host.sent.slice(-3);
  assert.deepEqual(
    again.flatMap(({ keys }) => keys),
    ["a", "b", "c"],
  );
  for (const batch of again) host.result(batch);
  assert.deepEqual(codesOf(answers.flat()), ["done", "done", "done"]);
});

test("while the partition is busy that takes longer, and no dozens of seconds", () => {
  const host = new ScriptedHost();
  host.send("a");
  host.send("b");
  const backMs = refuseUntilFirstIsBack(host, () => host.writer.requestClock.noteBusy());
  assert.ok(backMs > 1_000 && backMs < 1_500, `${backMs} ms`);
});

test("refusals of copies that left before it was sent again do not have it sent once more", () => {
  const host = new ScriptedHost();
  for (const key of ["a", "b", "c"]) host.send(key);
  const [, b, c] = host.sent;
  for (const nowMs of [100, 150]) {
    host.result(b, "refused", 0);
    host.at(nowMs);
  }
  host.result(c, "refused", 0);
  host.at(500);
  assert.deepEqual(numbersSentBy(host), [1, 2, 3, 2, 1, 2, 3]);
});

test("several lost ones are sent again together", () => {
  const host = new ScriptedHost();
  for (const key of ["a", "b"]) host.send(key);
  host.at(100);
  host.send("c");
  host.result(host.last, "refused", 0);
  host.at(150);
  assert.deepEqual(numbersSentBy(host), [1, 2, 3, 1, 2, 3]);
});

test("one of level all is sent again once: its result may wait for a replica that is down", () => {
  const host = new ScriptedHost();
  host.set(["a"], "all");
  host.send("b");
  const [, b] = host.sent;
  while (host.nowMs < 1_900) {
    host.result(b, "refused", 0);
    host.at(host.nowMs + SWEEP_MS);
  }
  assert.equal(numbersSentBy(host).filter((sequence) => sequence === 1).length, 2);
});

test("one whose result is lost is sent again as soon as a later one is applied, and once", () => {
  const host = new ScriptedHost();
  const answers = ["a", "b", "c"].map((key) => host.send(key));
  const [a, b, c] = host.sent;
  host.result(b);
  host.at(50);
  host.result(c);
  host.at(100);
  assert.deepEqual(numbersSentBy(host), [1, 2, 3, 1]);
  host.result(a);
  assert.deepEqual(codesOf(answers.flat()), ["done", "done", "done"]);
});

test("a result that waits for all replicas, or is being fetched, is not taken for lost", () => {
  const host = new ScriptedHost();
  host.set(["a"], "all");
  for (const key of ["b", "c"]) host.send(key);
  const [, { session, sequence }, c] = host.sent;
  const results = new OfferedResults({
    clock: host,
    random: { below: () => 0 },
    transport: { send: () => true, isUp: () => true },
    congestion: { graceMs: () => 0 },
  });
  const subject = { kind: "result", group: GROUP, session, sequence } as const;
  results.onOffer(nodeId("leader"), { kind: "offer", status: "applied", subject }, host.writer);
  host.result(c);
  host.at(500);
  assert.deepEqual(numbersSentBy(host), [1, 2, 3]);
});
