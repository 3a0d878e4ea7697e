/** socket.io's Redis adapters with clients for a cluster, which add up how many servers listen on each node. */
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { Cluster } from "ioredis";
import { createCluster } from "redis";
import { addressOf, fail, name, urlOf } from "../support/program.js";
import { useTwoServers } from "../support/two-servers.js";

const ioredis = (node: number): Cluster => new Cluster([addressOf(node)]).on("error", fail);

async function nodeRedis(node: number) {
  const client = createCluster({ rootNodes: [{ url: urlOf(node) }] }).on("error", fail);
  await client.connect();
  return client;
}

await useTwoServers((server) =>
  Promise.resolve(createAdapter(ioredis(server), ioredis(server), { key: name })),
);
await useTwoServers(async (server) =>
  createShardedAdapter(await nodeRedis(server), await nodeRedis(server), { channelPrefix: name }),
);
// The adapter does not clear its timer for acknowledgements.
process.exit(0);
