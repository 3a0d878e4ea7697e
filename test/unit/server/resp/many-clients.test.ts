/** Commands that each client may send do not look at all the others. A test counts the connections that are looked at. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Connection } from "../../../../src/server/resp/connection.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const CLIENTS = 100;

async function start(t: TestContext) {
  const clock = new HandClock();
  const server = await startMemoryServer(0, new MemoryDatabase({ clock }), clock);
  const port = Number(server.address.split(":")[1]);
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => RawConnection.open(port)));
  t.after(async () => {
    for (const client of clients) client.close();
    await server.stop();
  });
  await Promise.all(clients.map((client) => client.call("PING")));
  const ask = async (...words: string[]): Promise<string> => (await clients[0].call(...words)).toString();
  return { clock, clients, ask };
}

/** Returns a function that tells how many connections have been walked over since. */
function countVisits(t: TestContext): () => number {
  const walks = t.mock.method(Map.prototype, "values").mock;
  const isOfConnections = (map: unknown) => map instanceof Map && map.get(1) instanceof Connection;
  return () => CLIENTS * walks.calls.filter((call) => isOfConnections(call.this)).length;
}

test("CLIENT LIST ID and CLIENT UNBLOCK look at no other client", async (t) => {
  const { ask } = await start(t);
  const visits = countVisits(t);
  assert.deepEqual((await ask("CLIENT", "LIST", "ID", "7", "999", "3")).match(/^id=\d+/gm), ["id=7", "id=3"]);
  assert.equal(await ask("CLIENT", "UNBLOCK", "7"), ":0\r\n");
  assert.equal(visits(), 0);
  await ask("CLIENT", "LIST");
  assert.equal(visits(), CLIENTS);
});

test("when all clients send INFO at one moment, each is looked at once", async (t) => {
  const { clock, clients, ask } = await start(t);
  const visits = countVisits(t);
  for (const client of clients) assert.match(String(await client.call("INFO")), /connected_clients:100\r/);
  assert.equal(visits(), CLIENTS);

  clients[1].send(Buffer.from("*2\r\n$4\r\nECHO\r\n$100\r\nhalf"));
  await waitFor("what has come since is shown", async () => {
    clock.advance(1);
    return /client_recent_max_input_buffer:[1-9]/.test(await ask("INFO", "clients"));
  });
});
