import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { ServedConsumers } from "../../../../src/server/resp/served-consumers.js";

const reading = (streams: string) =>
  makeArgs(`XREADGROUP GROUP g c BLOCK 0 STREAMS ${streams} > >`.split(" "));

test("a consumer is known only to the streams of the keyspace that it was served in", () => {
  const [served, context] = [new ServedConsumers(), newContext()];
  served.note(context, reading("a b"), 0);
  assert.equal(served.announceAfterMs(context, reading("a b"), 100), 900);
  assert.equal(served.announceAfterMs(context, reading("a c"), 100), 20);
  context.keyspace = keyspaceId(1);
  assert.equal(served.announceAfterMs(context, reading("a b"), 100), 20);
});
