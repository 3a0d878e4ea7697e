/** Reads of fields of large documents, with a write behind them: they are not all carried out in that write's turn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import type { PlacedCommand } from "../../../../../src/node/requests/dispatch/placed-command.js";
import { ReadBatch } from "../../../../../src/node/requests/reads/read-batch.js";
import { outcomeOf, pass, startedCluster } from "../../scenario.js";

const READS = 40;

for (const [textLength, waits] of [
  [1_000, false],
  [200_000, true],
] as const) {
  test(`a write ${waits ? "waits" : "does not wait"} for many reads in a document of ${textLength} bytes`, async (t) => {
    const cluster = await startedCluster({ distanceMs: 5 });
    const connections = new RedisConnections(cluster);
    connections.heal();
    const connection = connections.open(cluster.nodes[0]);
    const send = (...all: string[][]) =>
      outcomeOf(cluster, "all are answered", Promise.all(all.map((words) => connection.send(words, 60_000))));
    await send(["JSON.SET", "doc", "$", JSON.stringify({ text: "x".repeat(textLength), n: 1 })]);
    await pass(cluster, 500);

    const reads = t.mock.method(ReadBatch.prototype, "take").mock;
    const start = Reflect.get(CommandStarter.prototype, "start");
    const readsAtWrites: number[] = [];
    t.mock.method(CommandStarter.prototype, "start", function (this: CommandStarter, command: PlacedCommand) {
      if (command.spec.access === "write") readsAtWrites.push(reads.callCount());
      start.call(this, command);
    });
    const read = ["JSON.GET", "doc", "$.n"];
    const write = (n: number) => ["JSON.SET", "doc", "$.n", `${n}`];
    const answers = await send(write(2), ...listOf(READS, () => read), write(3), read);
    assert.deepEqual(answers, ["OK", ...listOf(READS, () => "[2]"), "OK", "[3]"]);
    assert.deepEqual(readsAtWrites, [0, waits ? READS : 0]);
  });
}
