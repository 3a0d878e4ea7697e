/**
 * All nodes are restarted one after the other while clients work: SIGTERM, and a new start. No program notices anything, and
 * every increment counts once, also for clients that know one address and send again whatever was not answered.
 */
import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { test } from "node:test";
import { Redis } from "ioredis";
import type { Cluster } from "../../support/cluster.js";
import { clusterOfFile } from "../../support/cluster.js";
import { connect } from "../../support/library.js";
import { waitFor } from "../../support/wait.js";

/** A program: it works until it is told to end, and then looks whether all is as it should be. */
interface Program {
  readonly name: string;
  /** Once more; rejects when anything at all goes wrong. */
  step(round: number): Promise<void>;
  /** Looks at the result of so many rounds. */
  end(rounds: number): Promise<void>;
  close(): Promise<void>;
}

const SIDE_BY_SIDE = 10;
/** A program with one address waits for the start of its node. */
const TIMEOUT_MS = 60_000;

/** With one address and its defaults: it waits about 70 s for its node, longer than a start may take here. */
function ioredis(port: number, name: string): Program {
  const redis = new Redis(port);
  // The connection breaks, which it says here; what counts is that no command fails.
  redis.on("error", () => undefined);
  return {
    name: `ioredis ${name}`,
    async step(round) {
      assert.equal(await redis.incr(`${name}:one by one`), round);
      const counts = Array.from({ length: SIDE_BY_SIDE }, () => redis.incr(`${name}:side by side`));
      const first = (round - 1) * SIDE_BY_SIDE + 1;
      assert.deepEqual(
        await Promise.all(counts),
        counts.map((_, i) => first + i),
      );
      const answers = await redis.pipeline().incr(`${name}:piped`).get(`${name}:piped`).exec();
      assert.deepEqual(answers, [
        [null, round],
        [null, String(round)],
      ]);
    },
    end: async () => undefined,
    close: async () => redis.disconnect(),
  };
}

/** Also with commands that it must not send twice: those of several keys, and all that write to eventual keyspaces. */
function library(addresses: readonly string[], name: string): Program {
  const client = connect(addresses, { timeoutMs: TIMEOUT_MS });
  const eventual = connect(addresses, { timeoutMs: TIMEOUT_MS, keyspace: "shared" });
  return {
    name: `library ${name}`,
    async step(round) {
      assert.equal(await client.incr(`${name}:count`), round);
      await client.command("MSET", `${name}:a`, round, `${name}:b`, round);
      assert.equal(await client.command("DEL", `${name}:a`, `${name}:b`), 2);
      await eventual.incr(`${name}:count`);
    },
    async end(rounds) {
      await waitFor(
        "the replicas agree",
        async () => (await eventual.get(`${name}:count`)) === String(rounds),
      );
    },
    async close() {
      await Promise.all([client.close(), eventual.close()]);
    },
  };
}

/** Keeps its connection. A node that takes none is passed over: nothing else may be repeated in good faith. */
function http(ports: readonly number[], name: string): Program {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  let at = 0;
  let isClosed = false;
  const send = async (method: string, body?: string): Promise<string> => {
    try {
      return await new Promise((resolve, reject) => {
        const headers = body === undefined ? {} : { "content-type": "application/json" };
        const options = { agent, method, headers, port: ports[at], host: "127.0.0.1", path: `/kv/${name}` };
        const sent = request(options, (response) => {
          let text = "";
          response.on("data", (chunk: Buffer) => {
            text += chunk.toString();
          });
          response.once("error", reject);
          response.once("end", () => resolve(`${response.statusCode} ${text}`));
        });
        sent.once("error", reject);
        sent.end(body);
      });
    } catch (error) {
      if (isClosed || (error as NodeJS.ErrnoException).code !== "ECONNREFUSED") throw error;
      at = (at + 1) % ports.length;
      return await send(method, body);
    }
  };
  return {
    name: `HTTP ${name}`,
    async step(round) {
      assert.match(await send("PUT", JSON.stringify({ value: round })), /^20[01] /);
      assert.match(await send("GET"), new RegExp(`^200 .*"value":${round}\\b`));
    },
    end: async () => undefined,
    async close() {
      isClosed = true;
      agent.destroy();
    },
  };
}

class Running {
  readonly #program: Program;
  readonly #ended: Promise<void>;
  #isOver = false;
  #rounds = 0;
  longestMs = 0;

  constructor(program: Program) {
    this.#program = program;
    this.#ended = this.#work();
    // Whoever waits for it in vain hears of it by `stop`.
    this.#ended.catch(() => undefined);
  }

  async #work(): Promise<void> {
    try {
      while (!this.#isOver) {
        const startMs = performance.now();
        await this.#program.step(this.#rounds + 1);
        this.#rounds += 1;
        this.longestMs = Math.max(this.longestMs, performance.now() - startMs);
      }
      await this.#program.end(this.#rounds);
    } catch (error) {
      throw new Error(`${this.#program.name}, round ${this.#rounds + 1}`, { cause: error });
    }
  }

  async goesOn(): Promise<void> {
    const enough = this.#rounds + 5;
    const goesOn = waitFor(`${this.#program.name} goes on`, () => this.#rounds >= enough, {
      timeoutMs: TIMEOUT_MS,
    });
    await Promise.race([goesOn, this.#ended]);
  }

  async stop(): Promise<string> {
    this.#isOver = true;
    await this.#ended;
    return `${this.#program.name}: ${this.#rounds} rounds, the longest ${this.longestMs.toFixed(0)} ms`;
  }
}

const inCluster = clusterOfFile();

function programsFor({ nodes, addresses }: Cluster): Program[] {
  const httpPorts = nodes.map(({ httpPort }) => httpPort);
  return [
    ...nodes.map(({ respPort, id }) => ioredis(respPort, id)),
    library(addresses, "all"),
    library(addresses.slice(1, 2), "n2"),
    http(httpPorts, "first"),
    http(httpPorts.toReversed(), "last"),
  ];
}

test("no program notices that all nodes are restarted one after the other, and every increment counts once", async (t) => {
  await inCluster(async (cluster) => {
    const admin = await cluster.resp("n1");
    assert.equal(await admin.call("KEYSPACE", "CREATE", "shared", "CONSISTENCY", "EVENTUAL"), "OK");
    admin.close();
    const programs = programsFor(cluster);
    t.after(async () => {
      await Promise.all(programs.map((program) => program.close()));
    });
    const running = programs.map((program) => new Running(program));
    const allGoOn = async () => await Promise.all(running.map((one) => one.goesOn()));
    await allGoOn();
    for (const id of cluster.ids) {
      const startMs = performance.now();
      assert.deepEqual(await cluster.stop(id), { code: 0, signal: null });
      const stoppedMs = performance.now();
      await cluster.restart(id);
      const readyMs = performance.now();
      t.diagnostic(
        `${id}: stopped in ${(stoppedMs - startMs).toFixed(0)} ms, ready ${(readyMs - stoppedMs).toFixed(0)} ms later`,
      );
      await allGoOn();
    }
    for (const one of running) t.diagnostic(await one.stop());
  });
});
