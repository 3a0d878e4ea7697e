/** The way to a keyspace for single commands, as those of an append-only file. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectOptions } from "../../client/connect.js";
import type { FailoverChannel } from "../../client/failover-channel.js";
import { requestOf } from "../../client/request.js";
import type { Argument, Channel, WireReply } from "../../client/wire.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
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

/** For a command that may be carried out twice: it is sent again while its errors may pass, for `timeoutMs`. */
export async function requestRepeatable(
  channel: Channel,
  args: readonly Argument[],
  timeoutMs: number,
): Promise<WireReply> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await requestOf(channel, args, { timeoutMs });
    } catch (error) {
      if (!mayPass(error) || performance.now() >= deadlineMs) throw error;
    }
    await sleep(RETRY_AFTER_MS);
  }
}
