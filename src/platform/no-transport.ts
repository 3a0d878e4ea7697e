/** The transport of a node that is alone: an embedded one-node cluster, which opens no port. */
import type { Transport } from "../ports/transport.js";

export function noTransport(): Transport {
  return {
    start: async () => await Promise.resolve(),
    setPeers: () => undefined,
    updateGreeting: () => undefined,
    send: () => false,
    flush: () => undefined,
    isUp: () => false,
    drain: () => true,
    hasRoom: () => false,
    ask: async (address) =>
      await Promise.resolve([
        { isReached: false, address, problem: "this node has no connections to others", isLasting: true },
      ]),
    arrivedBytes: () => 0,
    stop: async () => await Promise.resolve(),
  };
}
