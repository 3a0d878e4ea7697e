/**
 * Which of the addresses that a cluster's nodes tell lead to that cluster from here. Seen through a tunnel or from outside a
 * container, one may lead nowhere, or to another database.
 */
import { requestOf } from "../../client/request.js";
import { expectText } from "../../client/values.js";
import type { Channel } from "../../client/wire.js";
import { MinikeyError } from "../../core/errors.js";
import type { Endpoints } from "../endpoints.js";

/** `channel`: to a node that the user has named. Those addresses are not in doubt. */
export async function inSameCluster(
  addresses: readonly string[],
  channel: Channel,
  endpoints: Endpoints,
): Promise<ReadonlySet<string>> {
  const same = new Set(endpoints.addresses);
  const others = [...new Set(addresses)].filter((address) => !same.has(address));
  const id = others.length === 0 ? undefined : await clusterIdAt(channel);
  if (id === undefined) return same;
  await Promise.all(
    others.map(async (address) => {
      const other = endpoints.open({}, [address]);
      if ((await clusterIdAt(other)) === id) same.add(address);
      await other.close();
    }),
  );
  return same;
}

/** Undefined when it does not tell: it is away, or refuses the question. */
async function clusterIdAt(channel: Channel): Promise<string | undefined> {
  try {
    await channel.ready();
    return /^cluster_id:(\w+)/m.exec(expectText(await requestOf(channel, ["INFO", "cluster"])))?.[1];
  } catch (error) {
    if (error instanceof MinikeyError) return undefined;
    throw error;
  }
}
