/** One client's way to the node in a thread. */
import { MinikeyError } from "../../core/errors.js";
import { namesKeyspace, selectedBy } from "../command-kinds.js";
import { changesConnection } from "../connection-settings.js";
import {
  type Channel,
  clientClosed,
  type OnMessage,
  type StopListening,
  type WireReply,
  type WireRequest,
} from "../wire.js";
import type { Keyspace, SharedConnections } from "./shared-connections.js";

interface Selection {
  readonly keyspace: Keyspace;
}

export class SharedChannel implements Channel {
  readonly #connections: SharedConnections;
  /** The latest that is confirmed, and those behind it that have no answer yet. */
  readonly #selections: Selection[];
  readonly #listening = new Set<StopListening>();
  #open = 0;
  #isClosed = false;
  readonly #whenIdle: (() => void)[] = [];

  constructor(connections: SharedConnections, keyspace: Keyspace = 0) {
    this.#connections = connections;
    this.#selections = [{ keyspace }];
  }

  get #keyspace(): Keyspace {
    return this.#selections[this.#selections.length - 1].keyspace;
  }

  submit(request: WireRequest): void {
    if (this.#isClosed) {
      request.onReply(clientClosed());
      return;
    }
    const name = String(request.args[0]);
    if (changesConnection(request.args) && !/^select$/i.test(name)) {
      request.onReply(
        new MinikeyError("UNSUPPORTED", `${name} is about a connection, and clients here share theirs`),
      );
      return;
    }
    this.#open += 1;
    // A `SELECT` must not change a connection that others use: this client goes over to that of the keyspace.
    const selected = selectedBy(request.args);
    // What is no number is refused where the client is.
    const selection = selected !== undefined && /^\d+$/.test(selected) ? { keyspace: selected } : undefined;
    if (selection !== undefined) this.#selections.push(selection);
    const keyspace = this.#keyspace;
    const connection = this.#connections.of(keyspace);
    const onReply = (reply: WireReply): void => {
      const isRefused = reply instanceof MinikeyError;
      // Not for an error about another keyspace: calls on a new connection would overtake those on this one.
      const isMissing = isRefused && reply.code === "KEYSPACE_NOT_FOUND";
      if (isMissing && (selection !== undefined || !namesKeyspace(request.args)))
        this.#connections.retire(keyspace, connection);
      if (selection !== undefined) this.#settle(selection, isRefused);
      this.#open -= 1;
      request.onReply(reply);
      if (this.#open === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
    };
    connection.submit({ ...request, onReply });
  }

  /** A `SELECT` is answered, perhaps after a later one, which went over another connection. */
  #settle(selection: Selection, isRefused: boolean): void {
    const at = this.#selections.indexOf(selection);
    if (at === -1) return;
    if (isRefused) this.#selections.splice(at, 1);
    else this.#selections.splice(0, at);
  }

  /** On the connection of the default keyspace, which is never gone. */
  async listen(channel: string, onMessage: OnMessage): Promise<StopListening> {
    if (this.#isClosed) throw clientClosed();
    const stop = await this.#connections.of(0).listen(channel, onMessage);
    if (this.#isClosed) {
      await stop();
      throw clientClosed();
    }
    this.#listening.add(stop);
    return async () => {
      this.#listening.delete(stop);
      await stop();
    };
  }

  forKeyspace(keyspace: Keyspace): Channel {
    return new SharedChannel(this.#connections, keyspace);
  }

  async ready(): Promise<void> {
    if (this.#isClosed) throw clientClosed();
    await this.#connections.of(this.#keyspace).ready();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // They hear no more, also where the node could not be told.
    await Promise.allSettled([...this.#listening].map((stop) => stop()));
    if (this.#open === 0) return;
    await new Promise<void>((resolve) => {
      this.#whenIdle.push(resolve);
    });
  }
}
