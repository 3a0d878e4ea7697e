/** For how long stale reads of a transaction's keys are not answered by the replica at hand. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EndingKeys } from "../../../../src/node/requests/ending-keys.js";
import { UnappliedCommits } from "../../../../src/node/requests/unapplied-commits.js";
import { GROUP } from "../partition/partition-fixture.js";
import { confirmReads, followerWith, ScriptedHost, TIMEOUT_MS } from "./reads/reader-fixture.js";

test("a commit that the replica does not know of is waited for until a ReadIndex, its deadline, or the replica's end", async () => {
  for (const end of ["confirmed", "late", "gone"]) {
    const replica = await followerWith(["SET", "k", "v"]);
    const host = new ScriptedHost(replica.group);
    const commits = new UnappliedCommits(host);
    let shown = 0;
    commits.add("t", [GROUP], () => (shown += 1));
    commits.sweep();
    assert.equal(shown, 0);
    if (end === "confirmed") await confirmReads(replica, 1);
    else if (end === "late") host.timeMs = TIMEOUT_MS;
    else host.local = undefined;
    commits.sweep();
    assert.equal(shown, 1, end);
  }
});

test("a key is ending until all of its transactions have ended, in whichever order", () => {
  const keys = new EndingKeys();
  const [first, second] = [keys.begin(["a"]), keys.begin(["a"])];
  assert.ok(keys.has("a"));
  second();
  second();
  assert.ok(keys.has("a"));
  first();
  assert.ok(keys.isEmpty);
});
