/**
 * What travels between a client and a node, before it is bytes: arguments of a command, and replies as the
 * protocol gave them. `Client` turns these into plain JavaScript; the shell prints them as they are, because
 * a status `OK` and a stored value "OK" look different there.
 *
 * Replies follow RESP3 (https://redis.io/docs/latest/develop/reference/protocol-spec/): a bulk string is a
 * `Buffer`, which may be a view into a larger one (copy what is kept).
 */
import type { DoubleReply, Status, VerbatimReply } from "../commands/reply.js";
import { MinikeyError } from "../core/errors.js";
import type { ReadLevel, WriteLevel } from "../node/protocol/database.js";

export { READ_LEVELS, type ReadLevel, WRITE_LEVELS, type WriteLevel } from "../node/protocol/database.js";

/** Text is sent as UTF-8, numbers in decimal. */
export type Argument = string | Uint8Array | number | bigint;

/** A RESP3 map, in the order received. */
export class WireMap {
  readonly entries: readonly (readonly [WireReply, WireReply])[];
  constructor(entries: readonly (readonly [WireReply, WireReply])[]) {
    this.entries = entries;
  }
}

/** A RESP3 set, in the order received. */
export class WireSet {
  readonly items: readonly WireReply[];
  constructor(items: readonly WireReply[]) {
    this.items = items;
  }
}

export type WireReply =
  | Buffer
  | number
  | bigint
  | boolean
  | null
  | Status
  | MinikeyError
  | DoubleReply
  | VerbatimReply
  | WireMap
  | WireSet
  | readonly WireReply[];

/**
 * Whether a command may be sent again when its answer was lost: `read` always, and so `repeatable` (a change of
 * settings); `write-once` (a write of one key) when it carries a session's number; `write` never.
 */
export type CommandKind = "read" | "repeatable" | "write-once" | "write";

/** One command on its way. `onReply` is called exactly once; errors are replies too. */
export interface WireRequest {
  readonly args: readonly Argument[];
  readonly kind: CommandKind;
  readonly readLevel?: ReadLevel | undefined;
  readonly writeLevel?: WriteLevel | undefined;
  /** From submission to answer, retries included. The channel's default when absent. */
  readonly timeoutMs?: number | undefined;
  /** All bytes of the reply will be read as UTF-8: a channel may give `VerbatimReply`s in their place. */
  readonly wantsText?: boolean | undefined;
  /** Nobody will read the version in the reply to its `KV.GET` or `KV.PUT`. */
  readonly ignoresVersion?: boolean | undefined;
  readonly onReply: (reply: WireReply) => void;
}

/** Gets what was published: bytes that may be a view into a larger buffer. */
export type OnMessage = (bytes: Buffer) => void;

/** Hands a message to those who were `present` as it came: not to a listener that is added meanwhile, nor to one that is ended. */
export function deliver(listeners: ReadonlySet<OnMessage>, bytes: Buffer, present = [...listeners]): void {
  for (const listener of present) if (listeners.has(listener)) listener(bytes);
}

/** Resolves when the node knows. */
export type StopListening = () => Promise<void>;

/** A way to a node: over a socket, or inside the process. Commands are carried out in the order submitted. */
export interface Channel {
  submit(request: WireRequest): void;
  /**
   * Has `onMessage` called with what is published to a channel, on any node: with all of it once this has resolved, but for
   * what is published while there is no connection. Rejects with `MinikeyError`.
   */
  listen(channel: string, onMessage: OnMessage): Promise<StopListening>;
  /** The same way, in another keyspace. Closed by its own `close`. */
  forKeyspace(keyspace: string | number): Channel;
  /** Resolves when a node has answered; rejects when every address has been tried and none did. */
  ready(): Promise<void>;
  /** Refuses new commands, waits for those on their way, and closes. */
  close(): Promise<void>;
}

/** The answer to whatever comes after `close`. */
export const clientClosed = (): MinikeyError => new MinikeyError("BAD_REQUEST", "the client is closed");
