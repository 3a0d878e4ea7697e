/**
 * Where a key's record goes: its partition, and the node that led it when the load began. Any node takes any key,
 * so an old answer about leaders costs a hop and nothing else.
 */
import type { FailoverChannel } from "../../client/failover-channel.js";
import { requestOf } from "../../client/request.js";
import { expectArray, type KeyspaceEntry, toKeyspaces } from "../../client/values.js";
import type { Channel, WireReply } from "../../client/wire.js";
import { MinikeyError } from "../../core/errors.js";
import { partitionId } from "../../core/ids.js";
import { partitionTable, slotRangeOf } from "../../sharding/partitions.js";
import type { Endpoints } from "../endpoints.js";
import { findPartitions } from "../partitions.js";
import { inSameCluster } from "./same-cluster.js";

export interface RouteOptions {
  readonly keyspace?: string;
  readonly timeoutMs: number;
}

export class Routes {
  /** The cluster has the keyspace; one that is selected by an unused number is made by its first write. */
  readonly isKnown: boolean;
  readonly isEventual: boolean;
  /** Slot → partition. */
  readonly partitionOfSlot: Uint16Array;
  /** Partition → the way to it. */
  readonly channels: readonly Channel[];
  readonly #open: readonly FailoverChannel[];

  private constructor(
    isKnown: boolean,
    isEventual: boolean,
    partitionOfSlot: Uint16Array,
    channels: readonly Channel[],
    open: readonly FailoverChannel[],
  ) {
    this.isKnown = isKnown;
    this.isEventual = isEventual;
    this.partitionOfSlot = partitionOfSlot;
    this.channels = channels;
    this.#open = open;
  }

  /** Asks the node behind `channel` who leads what. Without an answer everything goes through the addresses. */
  static async discover(channel: Channel, endpoints: Endpoints, options: RouteOptions): Promise<Routes> {
    const keyspace = await findKeyspace(channel, options.keyspace ?? "default");
    // Nobody tells: a server that is no cluster.
    const partitions = keyspace?.partitions ?? 1;
    const ranges = await leadersOf(channel, endpoints);
    const leaders = [...new Set(ranges.map(({ leader }) => leader))];
    const targets = leaders.length === 0 ? [undefined] : leaders;
    const open = targets.map((leader) => {
      const others = [...new Set([...leaders, ...endpoints.addresses])].filter(
        (address) => address !== leader,
      );
      return endpoints.open(options, leader === undefined ? others : [leader, ...others]);
    });
    const channels = Array.from({ length: partitions }, (_, partition) => {
      const [slot] = slotRangeOf(partitionId(partition), partitions);
      const range = ranges.find(({ first, last }) => first <= slot && slot <= last);
      return open[range === undefined ? 0 : leaders.indexOf(range.leader)];
    });
    return new Routes(
      keyspace !== undefined,
      keyspace?.consistency === "eventual",
      partitionTable(partitions),
      channels,
      open,
    );
  }

  async close(): Promise<void> {
    await Promise.all(this.#open.map((channel) => channel.close()));
  }
}

/** By its name or number. */
export async function findKeyspace(channel: Channel, keyspace: string): Promise<KeyspaceEntry | undefined> {
  const keyspaces = toKeyspaces(await listed(askKeyspaces(channel)));
  return keyspaces.find(({ id, name }) => name === keyspace || id === Number(keyspace));
}

interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly leader: string;
}

/** Those that can be reached from here. */
async function leadersOf(channel: Channel, endpoints: Endpoints): Promise<SlotRange[]> {
  const rows = await listed(findPartitions(channel));
  const ranges = rows.map(({ first, last, holders }) => ({ first, last, leader: holders[0].address }));
  const addresses = ranges.map(({ leader }) => leader);
  const same = await inSameCluster(addresses, channel, endpoints);
  return ranges.filter(({ leader }) => same.has(leader));
}

async function askKeyspaces(channel: Channel): Promise<readonly WireReply[]> {
  return expectArray(await requestOf(channel, ["KEYSPACE", "LIST"]));
}

/** A server that is no cluster knows neither; the load works without. */
async function listed<T>(answer: Promise<readonly T[]>): Promise<readonly T[]> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof MinikeyError && !error.retryable) return [];
    throw error;
  }
}
