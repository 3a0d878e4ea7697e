/** The way to a keyspace for single commands, as those of an append-only file. */
import type { ConnectOptions } from "../../client/connect.js";
import type { FailoverChannel } from "../../client/failover-channel.js";
import { MinikeyError } from "../../core/errors.js";
import type { Endpoints } from "../endpoints.js";

/** Before a command is offered again: a node was lost, overloaded or without quorum. */
export const RETRY_AFTER_MS = 100;

/** Undefined when the cluster has no such keyspace. */
export async function openIfThere(
  endpoints: Endpoints,
  options: ConnectOptions,
): Promise<FailoverChannel | undefined> {
  try {
    return await endpoints.openReady(options);
  } catch (error) {
    if (error instanceof MinikeyError && !error.retryable) return undefined;
    throw error;
  }
}
