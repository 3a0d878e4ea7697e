/** `SELECT` of a number that the node does not know: its map may lag. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MinikeyError } from "../../../../src/core/errors.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";

/** `one` has sent `SELECT 20` with a write behind it. */
async function selecting(t: TestContext, catchUp: (database: MemoryDatabase) => Promise<void>) {
  const database = new MemoryDatabase({ clock: systemClock() });
  t.mock.method(database, "catchUpWithMap", () => catchUp(database));
  const server = await startMemoryServer(0, database);
  const port = Number(server.address.split(":")[1]);
  const [one, other] = [await RawConnection.open(port), await RawConnection.open(port)];
  t.after(async () => {
    for (const connection of [one, other]) connection.close();
    await server.stop();
  });
  one.send(Buffer.concat([encodeRequest(["SELECT", "20"]), encodeRequest(["SET", "a", "1"])]));
  return { one, other };
}

test("a keyspace that has just been made through another node is selected", async (t) => {
  const { one, other } = await selecting(t, async (database) => {
    for (let i = 0; database.keyspaceByNumber(20) === undefined; i += 1) {
      await database.createKeyspace({ name: `made-${i}`, consistency: "strong", storage: "disk" });
    }
  });
  assert.equal(String(await one.reply()) + String(await one.reply()), "+OK\r\n+OK\r\n");
  assert.equal(String(await other.call("GET", "a")), "$-1\r\n");
});

test("a node that cannot tell ends the connection, before anything lands in another keyspace", async (t) => {
  const { one, other } = await selecting(t, () =>
    Promise.reject(new MinikeyError("NO_QUORUM", "no majority")),
  );
  assert.equal(String(await one.reply()), "-CLUSTERDOWN no majority\r\n");
  await assert.rejects(one.reply());
  assert.equal(String(await other.call("SELECT", "1024")), "-ERR DB index is out of range\r\n");
  assert.equal(String(await other.call("GET", "a")), "$-1\r\n");
});
