/** Redis connections and subscribers of simulated nodes, for tests that tell one story. */
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { RedisConnections } from "../../../sim/library/redis-connection.js";
import { outcomeOf } from "./scenario.js";

type Words = readonly string[];

/** All are sent at once. */
export const send = (cluster: SimCluster, sim: SimNode, commands: readonly Words[]): Promise<unknown[]> =>
  sendTogether(cluster, sim, [commands]).then(([answers]) => answers);

/** Each list on a connection of its own, to the same server. */
export function sendTogether(cluster: SimCluster, sim: SimNode, lists: readonly (readonly Words[])[]) {
  const connections = new RedisConnections(cluster);
  connections.heal();
  const sendAll = (commands: readonly Words[]): Promise<unknown[]> => {
    const connection = connections.open(sim);
    return Promise.all(commands.map((words) => connection.send(words, 60_000)));
  };
  return Promise.all(lists.map(sendAll));
}

export const replies = async (cluster: SimCluster, sim: SimNode, commands: readonly Words[]) =>
  (await outcomeOf(cluster, "all are answered", send(cluster, sim, commands))) as unknown[];

/** Fills with `channel message`. */
export async function listen(cluster: SimCluster, { node }: SimNode, pattern: string, onHeard?: () => void) {
  const heard: string[] = [];
  const subscribed = node?.pubsub.subscribe("pattern", [pattern], {
    onMessage: ({ channel, bytes, start, end }) => {
      heard.push(`${channel} ${bytes.latin1Slice(start, end)}`);
      onHeard?.();
      return true;
    },
  });
  await outcomeOf(cluster, "the subscription is confirmed", Promise.resolve(subscribed));
  return heard;
}
