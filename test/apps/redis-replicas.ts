/** node-redis as the client of a cluster that reads from replicas, too. */
import assert from "node:assert/strict";
import { createCluster } from "redis";
import { fail, name, urlOf } from "./support/program.js";

const cluster = createCluster({ rootNodes: [{ url: urlOf(0) }], useReplicas: true });
await cluster.on("error", fail).on("node-error", fail).connect();
assert.equal(await cluster.set(name, "value"), "OK");
const reads = await Promise.all(Array.from({ length: 10 }, () => cluster.get(name)));
assert.deepEqual(new Set(reads), new Set(["value"]));
assert.equal(await cluster.del(name), 1);
await cluster.close();
