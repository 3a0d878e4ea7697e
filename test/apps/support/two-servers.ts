/** Two socket.io servers with a client on each, for the programs about its adapters. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Server, type ServerOptions } from "socket.io";
import { io, type Socket } from "socket.io-client";
import { listen, until } from "./program.js";

type Adapter = ServerOptions["adapter"];

interface Site {
  readonly server: Server;
  readonly client: Socket;
}

const ANSWER_MS = 30_000;

const next = (client: Socket, event: string): Promise<unknown> =>
  new Promise((resolve) => client.once(event, resolve));

async function startSite(adapter: Adapter): Promise<Site> {
  const http = createServer();
  const server = new Server(http, { adapter });
  server.on("connection", (socket) => {
    socket.on("join", async (room: string, done: () => void) => {
      await socket.join(room);
      done();
    });
    socket.on("say", (room: string, text: string) => server.to(room).emit("said", text));
  });
  const client = io(await listen(http), { transports: ["websocket"] });
  await next(client, "connect");
  return { server, client };
}

/** Adapters do not say when they have begun to listen, and miss what is sent before. */
async function untilHeard(from: Site, to: Site): Promise<void> {
  let isHeard = false;
  to.client.once(`from ${from.client.id}`, () => (isHeard = true));
  await until("a server hears the other", async () => {
    from.server.emit(`from ${from.client.id}`);
    return (await from.server.fetchSockets()).length === 2 && isHeard;
  });
}

/** The sharded adapter has a channel for each room, and `join` does not wait until it listens there. */
async function untilHeardIn(room: string, from: Site, to: Site): Promise<void> {
  let isHeard = false;
  to.client.once(`in ${room}`, () => (isHeard = true));
  await until("a server hears the other in a room", () => {
    from.server.to(room).emit(`in ${room}`);
    return isHeard;
  });
}

/** Broadcasts, rooms and acknowledgements reach the client of the other server. */
export async function useTwoServers(adapterOf: (server: number) => Promise<Adapter>): Promise<void> {
  const a = await startSite(await adapterOf(0));
  const b = await startSite(await adapterOf(1));
  const sites = [a, b];
  await untilHeard(a, b);
  await untilHeard(b, a);

  const hello = next(b.client, "hello");
  a.server.emit("hello", { from: "a" });
  assert.deepEqual(await hello, { from: "a" });

  for (const { client } of sites) await client.emitWithAck("join", "room");
  await untilHeardIn("room", b, a);
  const said = Promise.all(sites.map(({ client }) => next(client, "said")));
  b.client.emit("say", "room", "hi");
  assert.deepEqual(await said, ["hi", "hi"]);
  assert.equal((await a.server.in("room").fetchSockets()).length, 2);

  for (const { client } of sites) client.on("ask", (n: number, answer: (n: number) => void) => answer(2 * n));
  assert.deepEqual(await b.server.timeout(ANSWER_MS).emitWithAck("ask", 21), [42, 42]);

  for (const { client, server } of sites) {
    client.close();
    await server.close();
  }
}
