import type { Bytes } from "../core/bytes.js";
import type { NodeId } from "../core/ids.js";

/** What a node says of itself when a connection opens, before any frame. */
export interface Greeting {
  readonly nodeId: NodeId;
  /** 0 while the node has no place in a cluster yet. */
  readonly incarnation: number;
  /** Empty while the node belongs to no cluster yet. */
  readonly clusterId: string;
  /** `fresh`: an empty data directory. `forming`: knows its cluster, may not vote yet. `formed`: a full member. */
  readonly stage: "fresh" | "forming" | "formed";
  /** Where peers reach this node: `host:port`. */
  readonly address: string;
}

/** What somebody at an address has answered, or why nobody did. */
export type Answer = Reached | NotReached;

export interface Reached {
  readonly isReached: true;
  readonly address: string;
  readonly from: Greeting;
  readonly text: string;
}

export interface NotReached {
  readonly isReached: false;
  readonly address: string;
  /** For people. */
  readonly problem: string;
  /** Only people can repair the cause. */
  readonly isLasting: boolean;
}

/** How long a frame waits for company that nobody waits for. */
export const WAITS_MS_MAX = 5;

/**
 * Frames between nodes, one connection a peer and direction. A frame arrives whole, at most once, and in the
 * order sent, or not at all; a lost connection loses what was under way and reconnects by itself.
 */
export interface Transport {
  /** Starts listening and connecting. Rejects when the address cannot be had. */
  start(events: TransportEvents): Promise<void>;
  /** Replaces the peers to be connected to. */
  setPeers(addresses: ReadonlyMap<NodeId, string>): void;
  /** Sends this node's greeting again to all peers, after it changed. */
  updateGreeting(greeting: Greeting): void;
  /**
   * Queues one frame; the transport writes all of a turn's frames at once. Keeps `parts` until sent: do not
   * change them. Returns false, and drops the frame, when the peer is down or its queue is full.
   * @param mayWait nobody waits for the frame: it leaves with the next one to the peer, or after `WAITS_MS_MAX`
   */
  send(peer: NodeId, parts: readonly Uint8Array[], mayWait?: boolean): boolean;
  /**
   * Writes what is queued now. For a node that sends at the end of its turn: what it queues there would otherwise
   * wait for the end of the next.
   */
  flush(): void;
  /**
   * As `flush`, for one peer. True when all of it has arrived, but for what the line carries in a moment, or when the peer is down.
   * Else `onDrained` is called once that is so, whatever has been queued behind it since.
   */
  drain(peer: NodeId, onDrained: () => void): boolean;
  isUp(peer: NodeId): boolean;
  /** Whether `send` would take a frame of so many bytes now: to ask before a long one is made. */
  hasRoom(peer: NodeId, bodyBytes: number): boolean;
  /**
   * Asks whoever is at `address`, `host:port`: for nodes that do not know each other's names yet. A host name may stand for
   * several of them, and each answers. Never rejects.
   */
  ask(address: string, question: string): Promise<readonly Answer[]>;
  /** 0 between the peer's frames. Within one, how much has come since the connection last rested between two. */
  arrivedBytes(peer: NodeId): number;
  stop(): Promise<void>;
}

export interface TransportEvents {
  /** `frame` may be kept. */
  onFrame(from: NodeId, frame: Bytes): void;
  /** Both on the first contact and whenever the peer's greeting changes. */
  onGreeting(greeting: Greeting): void;
  onUp(peer: NodeId): void;
  onDown(peer: NodeId): void;
  /** Set by a node that has no peers yet: it only asks, and answers. */
  readonly isGuest?: true;
  /** A node that may be a stranger has asked; resolves with the answer. Where it is left out, nobody is answered. */
  onQuestion?(from: Greeting, question: string): Promise<string>;
}
