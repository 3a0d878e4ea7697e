/** A batch is lost on its way, and the partition refuses those behind it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codesOf, ScriptedHost } from "./writer-fixture.js";

const SWEEP_MS = 50;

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

test("it is sent again within its time, ahead of them", () => {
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
  assert.deepEqual(
    host.sent.map(({ sequence }) => sequence),
    [1, 2, 3, 2, 1, 2, 3],
  );
});
