/**
 * Nodes of the first release are replaced by today's one after the other, while clients write and read; two go back, and are
 * upgraded again. Their clocks are an hour ahead, and right from the upgrade on: so today's nodes have something to write
 * into the log, a correction of the time, that the others cannot apply.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type { Client } from "../../src/client/index.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { connect, MinikeyError } from "../support/library.js";
import { buildRelease, FIRST_RELEASE, skipWithoutRelease } from "../support/release.js";
import { minikeyPath } from "../support/repository.js";
import { runMinikey } from "../support/run-minikey.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const ROUNDS_A_PHASE = 10;
/** What a majority of the replicas has is read, in eventual keyspaces too. */
const QUORUM = { consistency: "quorum" } as const;
const HOUR_AHEAD = "const { now } = Date; Date.now = () => now() + 3_600_000;";

/** A client that writes and reads all the time, and knows what must be there. */
class Worker {
  readonly #client: Client;
  readonly #name: string;
  /** The library sends again what was lost on the way, and it applies once. */
  readonly #isStrong: boolean;
  readonly #ended: Promise<void>;
  #isOver = false;
  rounds = 0;

  constructor(client: Client, name: string, isStrong: boolean) {
    this.#client = client;
    this.#name = name;
    this.#isStrong = isStrong;
    this.#ended = this.#work();
    // Whoever waits for rounds in vain hears of it by `stop`.
    this.#ended.catch(() => undefined);
  }

  async #work(): Promise<void> {
    while (!this.#isOver) {
      const next = this.rounds + 1;
      await this.#put(next);
      if (this.#isStrong) assert.equal(await this.#client.incr(`${this.#name}:count`), next);
      await this.#check(next);
      this.rounds = next;
    }
  }

  /** A write of an eventual keyspace whose answer was lost is for the client to repeat. */
  async #put(round: number): Promise<void> {
    try {
      await this.#client.put(`${this.#name}:value`, { round }, QUORUM);
    } catch (error) {
      if (this.#isStrong || !(error instanceof MinikeyError) || error.outcome !== "unknown") throw error;
      await this.#put(round);
    }
  }

  async #check(round: number): Promise<void> {
    assert.deepEqual(await this.#client.get(`${this.#name}:value`, QUORUM), { round });
    if (this.#isStrong) assert.equal(await this.#client.get(`${this.#name}:count`), String(round));
  }

  async hasGoneOn(): Promise<void> {
    const enough = this.rounds + ROUNDS_A_PHASE;
    await Promise.race([waitFor(`${this.#name} goes on`, () => this.rounds >= enough), this.#ended]);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#ended;
    await this.#check(this.rounds);
  }
}

/** The reply of one node, in the keyspace with that number, or the error's text. */
async function ask(
  cluster: Cluster,
  id: string,
  number: number,
  ...args: readonly string[]
): Promise<unknown> {
  const client = await cluster.resp(id);
  try {
    await client.call("SELECT", String(number));
    return await client.call(...args);
  } catch (error) {
    return String(error);
  } finally {
    client.close();
  }
}

/** The first release refuses commands while the partitions of a new keyspace have no leaders yet. */
async function untilServed(cluster: Cluster, number: number): Promise<void> {
  for (const id of cluster.ids) {
    const isServed = async () => (await ask(cluster, id, number, "DBSIZE")) === 0;
    await waitFor(`${id} serves keyspace ${number}`, isServed);
  }
}

const CREATE = ["KEYSPACE", "CREATE"] as const;
const FAST_PACE = ["rebalance-pace", "fast"] as const;
const KEYS = Array.from({ length: 12 }, (_, i) => `key:${i}`);

/** Today's nodes lead partitions, and write nothing into their logs that n3 would end at. */
async function checkLogs(cluster: Cluster, upgraded: string): Promise<void> {
  const isLeading = async (): Promise<boolean> =>
    (await cluster.view(upgraded)).partitions.some(
      ({ keyspace, leader }) => keyspace === 0 && leader === upgraded,
    );
  await waitFor(`${upgraded} leads a partition`, isLeading);
  for (const key of KEYS) assert.equal(await ask(cluster, upgraded, 0, "SET", key, upgraded), "OK");
  for (const key of KEYS) assert.equal(await ask(cluster, "n3", 0, "GET", key), upgraded);
}

/** A keyspace has the same number on nodes of both releases; a number that n3 would take for another one waits. */
async function checkNumbers(cluster: Cluster, upgraded: string, number: number): Promise<void> {
  assert.equal(await ask(cluster, upgraded, number, "SET", "made on", upgraded), "OK");
  await waitFor(
    "n3 knows the keyspace",
    async () => (await ask(cluster, "n3", number, "GET", "made on")) === upgraded,
  );
  const refusal = await ask(cluster, upgraded, 0, ...CREATE, "chosen", "NUMBER", "1");
  assert.match(String(refusal), /number 1 while nodes run version 0\.1\.0: upgrade .* first/);
}

/** Today's command on a node of the first release. */
async function checkCommand(cluster: Cluster): Promise<void> {
  const connection = ["--connect", `127.0.0.1:${cluster.node("n3").respPort}`];
  const created = await runMinikey(["keyspace", "create", "chosen", "--number", "1", ...connection]);
  assert.match(created.err, /a node of version 0\.1\.0 takes no number/);
  const listed = await runMinikey(["keyspace", "list", "--json", ...connection]);
  assert.deepEqual(
    (JSON.parse(listed.out) as { number: number }[]).map(({ number }) => number),
    [0, 2, 3, 7],
  );
}

/** `minikey upgrade …` on a node of this version. */
async function upgrade(cluster: Cluster, ...words: readonly string[]): Promise<string> {
  const { out, err } = await runMinikey(["upgrade", ...words, "--connect", cluster.addresses[0] ?? ""]);
  assert.equal(err, "");
  return out;
}

/** What every replica of the keys holds, with their versions. */
async function checkReplicas(cluster: Cluster): Promise<void> {
  const stored = async (id: string): Promise<string> => {
    const client = await cluster.resp(id);
    await client.call("CONSISTENCY", "READ", "stale");
    const records = await Promise.all(KEYS.map((key) => client.call("KV.GET", key)));
    client.close();
    return JSON.stringify(records);
  };
  await waitFor("the replicas are the same", async () => {
    const [first, ...others] = await Promise.all(cluster.ids.map(stored));
    return others.every((other) => other === first);
  });
}

test("a cluster of the first release is upgraded node by node, in use: nothing is lost, what old nodes do not know waits, and nodes go back", {
  skip: skipWithoutRelease(FIRST_RELEASE),
}, async (t) => {
  const timesMs: string[] = [];
  const directory = makeTempDir(t);
  const release = await buildRelease(FIRST_RELEASE, directory);
  const program = join(directory, "hour-ahead.mjs");
  writeFileSync(
    program,
    `${HOUR_AHEAD}\nawait import(${JSON.stringify(pathToFileURL(release.program).href)});`,
  );
  await withCluster({ program, partitions: 3 }, async (cluster) => {
    assert.equal(await ask(cluster, "n1", 0, ...CREATE, "dropped"), "OK");
    assert.equal(await ask(cluster, "n1", 0, "KEYSPACE", "DROP", "dropped"), "OK");
    assert.equal(await ask(cluster, "n1", 0, ...CREATE, "shared", "CONSISTENCY", "EVENTUAL"), "OK");
    assert.equal(await ask(cluster, "n1", 0, ...CREATE, "quick", "STORAGE", "MEMORY"), "OK");
    for (const number of [0, 2, 3]) await untilServed(cluster, number);
    const options = { timeoutMs: 20_000 };
    const reversed = cluster.addresses.toReversed();
    const clients = [
      release.library.connect(cluster.addresses, options),
      connect(reversed, options),
      connect(reversed, { ...options, keyspace: "quick" }),
      connect(reversed, { ...options, keyspace: "shared" }),
    ];
    t.after(async () => {
      await Promise.all(clients.map((client) => client.close()));
    });
    const workers = clients.map((client, i) => new Worker(client, `worker ${i}`, i < 3));
    const haveGoneOn = async () => await Promise.all(workers.map((worker) => worker.hasGoneOn()));
    await haveGoneOn();
    const startWith = async (id: string, next: string): Promise<void> => {
      const startMs = performance.now();
      await (id === "n2" ? cluster.kill(id) : cluster.stop(id));
      cluster.node(id).program = next;
      await cluster.restart(id);
      await haveGoneOn();
      timesMs.push(`${id} ${(performance.now() - startMs).toFixed(0)}`);
    };
    for (const [i, id] of cluster.ids.entries()) {
      await startWith(id, minikeyPath);
      if (id === "n3") break;
      await checkLogs(cluster, id);
      await checkNumbers(cluster, id, 7 + i);
      if (id === "n1") await checkCommand(cluster);
      if (id === "n1") assert.equal(await ask(cluster, id, 0, "CONFIG", "SET", ...FAST_PACE), "OK");
      if (id === "n1")
        assert.match(await upgrade(cluster, "hold"), /^upgrade: n2, n3 still to come; .* finish`$/m);
    }
    assert.match(await upgrade(cluster), /^upgrade: all nodes run the new version, and can go back/);
    const refusal = await ask(cluster, "n1", 0, ...CREATE, "chosen", "NUMBER", "1");
    assert.match(String(refusal), /type `minikey upgrade finish` first/);
    for (const id of ["n3", "n2"]) await startWith(id, program);
    assert.match(await upgrade(cluster), /^upgrade: n2, n3 still to come/);
    for (const id of ["n2", "n3"]) await startWith(id, minikeyPath);
    assert.match(await upgrade(cluster, "finish"), /earlier ones cannot read/);
    t.diagnostic(`ms until all went on: ${timesMs.join(", ")}`);
    await Promise.all(workers.map((worker) => worker.stop()));
    await checkReplicas(cluster);
    for (const id of cluster.ids)
      assert.deepEqual(await ask(cluster, id, 0, "CONFIG", "GET", FAST_PACE[0]), FAST_PACE);
    // What has waited works by itself.
    assert.equal(await ask(cluster, "n1", 0, ...CREATE, "chosen", "NUMBER", "1"), "OK");
    // Set anew each time: a key that comes before its partition's time is set back is due an hour later.
    await waitFor("the keys expire", async () => {
      for (const key of KEYS) assert.equal(await ask(cluster, "n1", 0, "SET", key, "x", "PX", "100"), "OK");
      await sleep(200);
      return (await ask(cluster, "n1", 0, "EXISTS", ...KEYS)) === 0;
    });
  });
});
