/** A replica that has come to a node may lack what the node's clients have written meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LoneReplica, snapshotAt, writeEntry } from "../replication/lone-replica.js";
import { confirmReads, ScriptedHost } from "./reader-fixture.js";

test("it answers stale reads by itself only when it has caught up once", async () => {
  const replica = await new LoneReplica().start({ voters: [], votersOutgoing: [], learners: [] });
  const { meta, first, rest } = await snapshotAt(2);
  let offsetBytes = 0;
  for (const [i, chunk] of [first, ...rest].entries()) {
    replica.snapshotChunk(1, meta, offsetBytes, chunk, i === rest.length);
    offsetBytes += chunk.length;
    await replica.pass();
  }
  assert.ok(replica.group.isServing);
  const host = new ScriptedHost(replica.group);
  const early = host.get("key3", "stale");
  host.reader.flush();
  replica.group.sweep();
  await confirmReads(replica, 3);
  assert.deepEqual(early, []);
  replica.append(1, { index: 2, term: 1 }, [writeEntry(3)], 3);
  await replica.pass();
  assert.deepEqual([early, host.get("key3", "stale")], [["value3"], ["value3"]]);
});
