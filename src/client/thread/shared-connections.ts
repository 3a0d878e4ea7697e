/**
 * The connections of a program to the node in its thread: one for each keyspace in use, shared by all clients, so that a program
 * may ask for a client whenever it needs one, as it may where the node is in its own thread.
 */
import type { MinikeyError } from "../../core/errors.js";
import type { FailoverChannel } from "../failover-channel.js";

export type Keyspace = string | number;

export class SharedConnections {
  readonly #open: (keyspace: Keyspace) => FailoverChannel;
  readonly #connections = new Map<string, FailoverChannel>();
  /** Why no more are opened. */
  #refusal: MinikeyError | undefined;

  constructor(open: (keyspace: Keyspace) => FailoverChannel) {
    this.#open = open;
  }

  of(keyspace: Keyspace): FailoverChannel {
    const name = String(keyspace);
    let connection = this.#connections.get(name);
    if (connection === undefined) {
      connection = this.#open(keyspace);
      if (this.#refusal !== undefined) connection.abandon(this.#refusal);
      this.#connections.set(name, connection);
    }
    return connection;
  }

  /** Its keyspace is gone: another may get the name, which only a new connection finds. The default one is never gone. */
  retire(keyspace: Keyspace, connection: FailoverChannel): void {
    const name = String(keyspace);
    if (name === "0") return;
    if (this.#connections.get(name) === connection) this.#connections.delete(name);
    connection.close().catch((error: unknown) => {
      setImmediate(() => {
        throw error;
      });
    });
  }

  /** Resolves when all that was asked is answered; what comes later is refused. */
  async close(refusal: MinikeyError): Promise<void> {
    this.#refusal ??= refusal;
    await Promise.all([...this.#connections.values()].map((connection) => connection.close(refusal)));
  }

  /** Answers everything with `reason`, now and from now on. */
  abandon(reason: MinikeyError): void {
    this.#refusal = reason;
    for (const connection of this.#connections.values()) connection.abandon(reason);
  }
}
