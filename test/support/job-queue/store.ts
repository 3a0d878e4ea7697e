/** Where the queue program keeps its jobs, and how its connections find the server again after a kill. */
import { connect, type Socket } from "node:net";
import { AbstractConnector, type RedisOptions } from "ioredis";
import type { Cluster } from "../cluster.js";

const RECONNECT_AFTER_MS = 50;

export interface Store {
  /** The port on 127.0.0.1 that the client with this number is to connect to now. */
  portOf(client: number): number;
}

/** Options of ioredis that ask the store for the port at every connect, as a load balancer or Sentinel would. */
export function connectionTo(store: Store, client: number): Omit<RedisOptions, "replyMapping"> {
  class Connector extends AbstractConnector {
    constructor() {
      super(0);
    }

    connect(): Promise<Socket> {
      const socket = connect(store.portOf(client), "127.0.0.1");
      this.stream = socket;
      socket.once("error", (error) => (this.firstError = error));
      return Promise.resolve(socket);
    }
  }
  return { Connector, retryStrategy: () => RECONNECT_AFTER_MS, maxRetriesPerRequest: null };
}

/** Spreads the clients over the nodes, or puts all on the first. Those of a node that is down go to the next. */
export class ClusterStore implements Store {
  readonly #cluster: Cluster;
  readonly #isOneNode: boolean;
  #down: string | undefined;

  constructor(cluster: Cluster, isOneNode = false) {
    this.#cluster = cluster;
    this.#isOneNode = isOneNode;
  }

  portOf(client: number): number {
    const { nodes } = this.#cluster;
    const home = this.#isOneNode ? 0 : client % nodes.length;
    const node = [...nodes.slice(home), ...nodes].find(({ id }) => id !== this.#down);
    if (node === undefined) throw new Error("no node is up");
    return node.respPort;
  }

  /** `kill -9` of one node after the other, by the number of the kill. Resolves when the node is ready again. */
  async killAndRestart(kill: number): Promise<void> {
    const { ids } = this.#cluster;
    const id = ids[kill % ids.length] ?? "";
    this.#down = id;
    await this.#cluster.kill(id);
    await this.#cluster.restart(id);
    this.#down = undefined;
  }
}
