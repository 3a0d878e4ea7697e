/** Reads of many large values on a node: others are answered meanwhile, and the answer may be sent by and by. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext, plain } from "../../../../../sim/cluster/client.js";
import { LongList, type Reply } from "../../../../../src/commands/reply.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { keyspaceId } from "../../../../../src/core/ids.js";
import { eventualCluster } from "../../eventual/eventual-cluster.js";
import { ask, keysApart, pass, until } from "../../scenario.js";

const VALUE = "v".repeat(1024 * 1024);

test("an MGET of large values, of one partition or several, lets others be answered first", async () => {
  const { cluster, keyspace: eventual } = await eventualCluster(3);
  const [sim] = cluster.nodes;
  const [a, b, c] = keysApart(3, 3);
  const oneTag = [`{${a}}1`, `{${a}}2`, `{${a}}3`];
  // In the partition of the first: whether it may be read is known when that is known of the large ones, or before.
  const short = `{${a}}short`;
  for (const [keyspace, keys] of [
    [keyspaceId(0), [a, b, c]],
    [keyspaceId(0), oneTag],
    [eventual, [a, b, c]],
    [eventual, oneTag],
  ] as const) {
    assert.equal(await ask(cluster, sim, ["SET", short, "s"], { keyspace }), "OK");
    for (const key of keys) assert.equal(await ask(cluster, sim, ["SET", key, VALUE], { keyspace }), "OK");
    // What this node has not applied yet it could not read by itself.
    await pass(cluster, 200);
    const answers: [string, Reply][] = [];
    const submit = (...words: string[]) =>
      sim.node?.submit(makeArgs(words), newContext({ keyspace }), {
        onReply: (reply) => answers.push([words[0], reply]),
      });
    submit("MGET", ...keys, "none");
    submit("MGET", short);
    submit("GET", short);
    await until(cluster, "all are answered", () => answers.length === 3);
    assert.deepEqual(answers.map(([name]) => name).at(-1), "MGET");
    const reply = answers.at(-1)?.[1];
    assert.ok(reply instanceof LongList);
    assert.deepEqual(plain(reply), [VALUE, VALUE, VALUE, null]);
  }
});
