/**
 * redis-server with one replica, both with `appendfsync always`. When the primary is killed, the replica is promoted
 * at once and gets a new replica: what Sentinel does, without its time to notice.
 */
import type { Store } from "../../test/support/job-queue/store.js";
import { RespClient, type RespValue } from "../../test/support/resp-client.js";
import { waitFor } from "../../test/support/wait.js";
import { DURABLE, RedisServer } from "../compare/redis.js";

export const REPLICATED = [...DURABLE, "--repl-diskless-sync-delay", "0"];
const SYNC_TIMEOUT_MS = 60_000;

async function ask({ port }: RedisServer, ...words: [string, ...string[]]): Promise<RespValue> {
  const client = await RespClient.connect(port);
  try {
    return await client.call(...words);
  } finally {
    client.close();
  }
}

/** Resolves when the replica has caught up. */
export async function follow(replica: RedisServer, primary: RedisServer): Promise<void> {
  await ask(replica, "REPLICAOF", "127.0.0.1", `${primary.port}`);
  const isConnected = async (): Promise<boolean> => {
    const role = await ask(replica, "ROLE");
    return Array.isArray(role) && role[3] === "connected";
  };
  await waitFor("the replica has caught up", isConnected, { timeoutMs: SYNC_TIMEOUT_MS });
}

export class ReplicatedRedis implements Store {
  #primary: RedisServer;
  #replica: RedisServer | undefined;

  private constructor(primary: RedisServer) {
    this.#primary = primary;
  }

  static async start(): Promise<ReplicatedRedis> {
    const pair = new ReplicatedRedis(await RedisServer.start(REPLICATED));
    await pair.#addReplica();
    return pair;
  }

  portOf(): number {
    return this.#primary.port;
  }

  /** Resolves when the new primary's replica has caught up. */
  async killAndRestart(): Promise<void> {
    const replica = this.#replica;
    if (replica === undefined) throw new Error("there is no replica to promote");
    await this.#primary.stop("SIGKILL");
    await ask(replica, "REPLICAOF", "NO", "ONE");
    this.#primary = replica;
    this.#replica = undefined;
    await this.#addReplica();
  }

  async #addReplica(): Promise<void> {
    const replica = await RedisServer.start(REPLICATED);
    this.#replica = replica;
    await follow(replica, this.#primary);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#primary.stop("SIGKILL"), this.#replica?.stop("SIGKILL")]);
  }
}
