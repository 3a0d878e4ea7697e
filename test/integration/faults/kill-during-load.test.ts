/** `minikey load` of an append-only file with busy keys, whose node dies while a script is on its way. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, type ClusterNode, clusterOfFile } from "../../support/cluster.js";
import { runMinikey } from "../../support/run-minikey.js";

const ROUNDS = 1_000;
const KEYS = ["a", "b", "c"];
const ITEMS = Array.from({ length: ROUNDS }, (_, i) => `item-${i}`);
/** The node that is sent this one dies. */
const FATAL_ITEM = ITEMS[ROUNDS / 2];

const withCluster = clusterOfFile({ partitions: 4 });

const encode = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;

const FILE = ITEMS.flatMap((item) =>
  KEYS.map((key) => encode("RPUSH", `list:${key}`, item) + encode("INCR", `counter:${key}`)),
).join("");

/** Stands before each node, so that the kill meets the same moment in each run. */
class Relays {
  victim: ClusterNode | undefined;
  readonly #lost: "request" | "answer";
  readonly #servers: Server[] = [];

  constructor(lost: "request" | "answer") {
    this.#lost = lost;
  }

  /** Resolves with the address that stands for the node's. */
  async listenFor(node: ClusterNode): Promise<string> {
    const server = createServer((client) => this.#relay(client, node)).listen(0, "127.0.0.1");
    this.#servers.push(server);
    await once(server, "listening");
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }

  #relay(client: Socket, node: ClusterNode): void {
    const upstream = connect(node.respPort, "127.0.0.1");
    upstream.on("error", () => undefined).on("close", () => client.destroy());
    client.on("error", () => undefined).on("close", () => upstream.destroy());
    const kill = (): void => {
      if (node.isRunning) node.signal("SIGKILL");
    };
    let sent = "";
    let isDoomed = false;
    client.on("data", (chunk: Buffer) => {
      sent += chunk.toString("latin1");
      if (this.victim === undefined && sent.includes(FATAL_ITEM)) {
        this.victim = node;
        isDoomed = true;
      }
      if (isDoomed && this.#lost === "request") kill();
      else upstream.write(chunk);
    });
    upstream.on("data", (chunk: Buffer) => {
      if (isDoomed) kill();
      else client.write(chunk);
    });
  }
}

async function assertLoadsOnce(cluster: Cluster, relays: Relays): Promise<void> {
  const path = join(cluster.directory, "appendonly.aof");
  writeFileSync(path, FILE);
  const addresses = await Promise.all(cluster.nodes.map((node) => relays.listenFor(node)));
  const { status, out, err } = await runMinikey(["load", path, "--json", "--connect", addresses.join(",")]);
  relays.close();
  assert.equal(status, 0, err);
  assert(relays.victim !== undefined, "no node was killed");
  assert.equal((await relays.victim.exited).signal, "SIGKILL");

  const client = await cluster.resp(cluster.others(relays.victim.id)[0].id);
  for (const key of KEYS) {
    assert.equal(await client.call("GET", `counter:${key}`), `${ROUNDS}`);
    assert.deepEqual(await client.call("LRANGE", `list:${key}`, "0", "-1"), ITEMS);
  }
  assert.equal((JSON.parse(out) as { commands: number }).commands, 2 * KEYS.length * ROUNDS);
  assert.deepEqual(await client.call("KEYS", "minikey:*"), []);
}

test("each push and increment takes effect once and in order when kill -9 takes a script's answer", async () => {
  await withCluster((cluster) => assertLoadsOnce(cluster, new Relays("answer")));
});

test("so it does when kill -9 takes the script itself", async () => {
  await withCluster((cluster) => assertLoadsOnce(cluster, new Relays("request")));
});
