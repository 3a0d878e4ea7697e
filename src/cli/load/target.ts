/** A keyspace that is loaded into, and the ways to its partitions. */
import type { Channel } from "../../client/wire.js";
import { MinikeyError } from "../../core/errors.js";
import { partitionTable } from "../../sharding/partitions.js";
import type { Endpoints } from "../endpoints.js";
import { findKeyspace, Routes } from "./routes.js";

export interface TargetOptions {
  readonly endpoints: Endpoints;
  readonly timeoutMs: number;
}

export class Target {
  readonly routes: Routes;
  /** Its name or number; undefined for the default. */
  readonly keyspace: string | undefined;

  private constructor(routes: Routes, keyspace: string | undefined) {
    this.routes = routes;
    this.keyspace = keyspace;
  }

  static async open({ endpoints, timeoutMs }: TargetOptions, keyspace: string | undefined): Promise<Target> {
    const options = { timeoutMs, ...(keyspace === undefined ? {} : { keyspace }) };
    const channel = await endpoints.openReady(options);
    try {
      return new Target(await Routes.discover(channel, endpoints, options), keyspace);
    } finally {
      await channel.close();
    }
  }

  /** To any node that answers, also to those that were not named. */
  get channel(): Channel {
    return this.routes.channels[0];
  }

  /** Slot → partition, as it is now; undefined when the cluster does not tell. */
  async partitionsNow(): Promise<Uint16Array | undefined> {
    try {
      const found = await findKeyspace(this.channel, this.keyspace ?? "default");
      return found && partitionTable(found.partitions);
    } catch (error) {
      if (error instanceof MinikeyError) return undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.routes.close();
  }
}
