/** Collections, transactions and scripts in an eventual keyspace, as a connection meets them. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { eventualRefusal } from "../../../../../src/commands/eventual.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { argsOf } from "../../../../support/commands.js";
import { replies } from "../../connections.js";
import { eventualCluster } from "../eventual-cluster.js";

before(loadLua);

const GROUPS = new Set(["hash", "list", "set", "sorted-set", "stream"]);

test("each command of a collection is refused by its own name", () => {
  for (const spec of COMMANDS.specs.filter(({ group, internal }) => GROUPS.has(group) && !internal)) {
    assert.equal(eventualRefusal(spec, argsOf(spec.name, "k"), "sessions")?.message.split(" ")[0], spec.name);
  }
});

test("a connection is told the name and the reason, waits for nothing, and has written nothing", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const lastReplyTo = async (...lines: string[]) => {
    const commands = [`SELECT ${keyspace}`, ...lines].map((line) => line.split(" "));
    return (await replies(cluster, cluster.nodes[0], commands)).at(-1);
  };
  for (const line of [
    ...["HSET k f v", "LPUSH k e", "SADD k m", "ZADD k 1 m", "XADD k * f v", "HGET k f", "LPOP k"],
    ...[
      "BLPOP k 0",
      "BZPOPMIN k 0",
      "XREAD BLOCK 0 STREAMS k 0",
      "EVAL redis.call('SET','k',1) 0",
      "WATCH k",
    ],
  ]) {
    const refusal = `${line.split(" ")[0]} cannot be kept in the eventual keyspace 'sessions': .+; use a keyspace`;
    assert.match(String(await lastReplyTo(line)), new RegExp(`\\b${refusal}`));
  }
  assert.match(String(await lastReplyTo("MULTI", "SET k 1", "EXEC")), /MULTI cannot be kept/);
  assert.equal(await lastReplyTo("EXISTS k"), 0);
});
