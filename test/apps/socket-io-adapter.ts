/** socket.io's Redis adapter: two servers on different nodes, over publish and subscribe. */
import { createAdapter } from "@socket.io/redis-adapter";
import { createClient } from "redis";
import { fail, name, urlOf } from "./support/program.js";
import { useTwoServers } from "./support/two-servers.js";

const clients = [0, 0, 1, 1].map((node) => createClient({ url: urlOf(node) }).on("error", fail));
await Promise.all(clients.map((client) => client.connect()));
await useTwoServers((server) =>
  Promise.resolve(createAdapter(clients[2 * server], clients[2 * server + 1], { key: name })),
);
await Promise.all(clients.map((client) => client.close()));
// The adapter does not clear its timer for acknowledgements.
process.exit(0);
