/** What commands answer in a database without keys must be what they answer in an empty one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../sim/cluster/client.js";
import { MapReply, type Reply } from "../../../src/commands/reply.js";
import { runOnNothing } from "../../../src/commands/run-on-nothing.js";
import { COMMANDS } from "../../../src/commands/table.js";
import { makeArgs } from "../../../src/commands/types.js";
import { HandClock } from "../../support/hand-clock.js";
import { MemoryDatabase } from "../../support/memory-database.js";

function onNothing(words: readonly string[]): Reply | undefined {
  const args = makeArgs(words);
  const spec = COMMANDS.byName(words[0]);
  assert(spec !== undefined, words[0]);
  return runOnNothing(spec, args, 1_000, { valueBytesMax: 100 });
}

const values = (reply: Reply | undefined): unknown =>
  reply instanceof MapReply ? reply.entries : reply === undefined ? undefined : plain(reply);

/** They store nothing where nothing is. */
const WITHOUT_A_TRACE = `
  GET k|MGET k l|STRLEN k|GETRANGE k 0 9|EXISTS k l|TOUCH k l|TYPE k|TTL k|PTTL k|EXPIRETIME k|PEXPIRETIME k|KEYS *
  SCAN 0|SCAN 0 MATCH a* COUNT 100|RANDOMKEY|DBSIZE|FLUSHDB|DEL k l|UNLINK k|EXPIRE k 10|PEXPIRE k 10|PERSIST k
  GETDEL k|GETEX k|GETEX k EX 10|SET k v XX|SET k v XX GET|RENAME k l|RENAMENX k l|COPY k l|QUERY a.b|KV.QUERY a.b
  COMPUTE 1+1|COMPUTE x WHERE x = QUERY a.b|JSON.GET k|JSON.MGET k l $|JSON.DEL k|JSON.TYPE k|JSON.NUMINCRBY k $ 1
  KV.GET k|KV.DELETE k 0|KV.DELETE k 5|KV.PUT k string xx 0 0 v|KV.PUT k string match 3 0 v`;

for (const line of WITHOUT_A_TRACE.split(/[|\n]/)
  .map((text) => text.trim())
  .filter((text) => text !== "")) {
  test(`${line} answers as in an empty database`, () => {
    const words = line.split(" ");
    const empty = new MemoryDatabase({ clock: new HandClock() });
    assert.deepEqual(values(onNothing(words)), values(empty.execute(makeArgs(words))));
  });
}

test("a command that would store something has no answer yet", () => {
  const lines = `SET k v|SET k v NX|SETNX k v|INCR k|APPEND k v|SETRANGE k 3 v|MSET k v l w|MSETNX k v l w|GETSET k v
    PUT k v|JSON.SET k $ 1|JSON.MSET k $ 1|KV.PUT k string any 0 0 v|KV.PUT k json nx 0 0 1|INCRBYFLOAT k 1.5`;
  for (const line of lines.split(/[|\n]/)) assert.equal(onNothing(line.trim().split(" ")), undefined, line);
});
