/**
 * Three nodes that carry out commands of one eventual partition on real replicas, which nothing keeps alike but what
 * commands themselves do: so a test says who has what. A frame takes a millisecond.
 */

import { type ClientLevels, newContext, plain } from "../../../../sim/cluster/client.js";
import { SimProcess, World } from "../../../../sim/world/world.js";
import { ScanCursors } from "../../../../src/commands/listing/scan-cursor.js";
import type { Reply } from "../../../../src/commands/reply.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { type Bytes, concatBytes } from "../../../../src/core/bytes.js";
import { keyspaceId, type NodeId, nodeId, replicaOf } from "../../../../src/core/ids.js";
import { groupIn, type Route } from "../../../../src/node/cluster/router.js";
import { EventualCoordinator } from "../../../../src/node/eventual/commands/coordinator.js";
import type { EventualHost } from "../../../../src/node/eventual/parts.js";
import type { CommandKind } from "../../../../src/node/protocol/context-order.js";
import { eventualLevels } from "../../../../src/node/protocol/levels.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import { partitionFor } from "../../../../src/node/requests/dispatch/admission.js";

import type { Transport } from "../../../../src/ports/transport.js";
import { slotOfKey } from "../../../../src/sharding/slots.js";
import { GROUP, LoneEventual, specOf } from "./eventual-fixture.js";

export const REQUEST_TIMEOUT_MS = 2_500;
/** A key of another partition than that of the replicas. */
export const ELSEWHERE = "elsewhere";

const PARTITION = 7;

export class Peers {
  readonly world = new World(1);
  readonly nodes: Peer[] = [];
  /** From where to where nothing goes just now, though both seem to be up. */
  readonly silent = new Set<string>();
  /** From where to where frames take longer. */
  readonly delaysMs = new Map<string, number>();
  /** From where to where only short frames have room. */
  readonly full = new Set<string>();
  /** Other partitions have taken over from that of the replicas: with these, and each key in one of its own. */
  isSplit = false;
  /** How much has arrived of a large frame on its way. */
  arrivedBytes: Transport["arrivedBytes"] = () => 0;

  static async start(options: readonly { readonly hasReplica?: boolean; readonly isFounder?: boolean }[]) {
    const peers = new Peers();
    for (const [i, { hasReplica = true, isFounder = true }] of options.entries()) {
      const lone = new LoneEventual(peers.world, replicaOf(i + 1, 1), { isFounder });
      if (hasReplica) await lone.start();
      peers.nodes.push(new Peer(nodeId(`n${i + 1}`), peers, hasReplica ? lone : undefined));
    }
    return peers;
  }

  get holders(): NodeId[] {
    return this.nodes.filter(({ lone }) => lone !== undefined).map(({ id }) => id);
  }

  async pass(timeMs: number): Promise<void> {
    await this.world.run(timeMs, () => false);
  }

  deliver(from: NodeId, to: NodeId, frame: Bytes): void {
    if (this.silent.has(`${from}>${to}`)) return;
    this.world.schedule(this.delaysMs.get(`${from}>${to}`) ?? 1, () => {
      const target = this.nodes.find(({ id }) => id === to);
      if (target === undefined || target.isDown) return;
      const { body, group, type } = decodeFrame(frame) as { body: Bytes; group: typeof GROUP; type: string };
      if (type !== "request") throw new Error(`a frame of type ${type}`);
      target.sent.push(frame);
      target.commands.onFrame(from, group, body);
    });
  }
}

export class Peer {
  readonly id: NodeId;
  readonly lone: LoneEventual | undefined;
  readonly commands: EventualCoordinator;
  /** Frames that came. */
  readonly sent: Bytes[] = [];
  isDown = false;
  readonly #peers: Peers;

  constructor(id: NodeId, peers: Peers, lone: LoneEventual | undefined) {
    this.id = id;
    this.#peers = peers;
    this.lone = lone;
    const { clock } = new SimProcess(peers.world, 0);
    const host: EventualHost = {
      self: id,
      clock,
      random: peers.world.random,
      transport: this.#transport(),
      congestion: { graceMs: () => 0 },
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      copies: {
        reachable: () => peers.nodes.filter((peer) => peer.lone !== undefined && !peer.isDown).length,
        awaitCopies: (_group, _number, _level, deadlineMs, done) => {
          clock.after(deadlineMs - clock.monotonicMs(), () => done(1, peers.holders.length));
        },
      },
      replica: (group) => ((group === GROUP) !== peers.isSplit ? lone?.replica : undefined),
      epoch: () => 1,
      holdersOf: () => peers.holders,
      viewOf: () => 0,
      isMoving: () => false,
      successorsOf: (group) => (peers.isSplit && group === GROUP ? [groupIn(SPLIT.keyspace, 0)] : []),
      predecessorsOf: () => [],
      currentRoute: (route) => route,
      routeOf: () => (peers.isSplit ? SPLIT : routeAt({})),
      nowMs: () => (lone ?? peers.nodes.find((peer) => peer.lone !== undefined)?.lone)?.nowMs ?? 0,
    };
    this.commands = new EventualCoordinator(host, new ScanCursors());
    clock.every(50, () => this.commands.sweep());
  }

  #transport(): Transport {
    const { id } = this;
    const peers = this.#peers;
    const isUp = (to: NodeId) => peers.nodes.some((peer) => peer.id === to && !peer.isDown);
    const hasRoom = (to: NodeId, bytes: number) =>
      isUp(to) && !(peers.full.has(`${id}>${to}`) && bytes > 100);
    return {
      start: async () => undefined,
      setPeers: () => undefined,
      updateGreeting: () => undefined,
      drain: () => true,
      hasRoom,
      send(to, parts) {
        const frame = concatBytes(parts);
        if (!hasRoom(to, frame.length)) return false;
        peers.deliver(id, to, frame);
        return true;
      },
      flush: () => undefined,
      isUp,
      ask: async () => await Promise.resolve([]),
      arrivedBytes: (from) => peers.arrivedBytes(from),
      stop: async () => undefined,
    };
  }

  /** Everybody sees that it is gone. */
  goDown(): void {
    this.isDown = true;
    for (const peer of this.#peers.nodes) if (peer !== this) peer.commands.onPeerDown(this.id);
  }

  /** The answer is in what is returned once it has come. */
  submit(
    words: readonly string[],
    levels: ClientLevels = {},
    kind: CommandKind = "wide-read",
  ): { answers: unknown[] } {
    const answers: unknown[] = [];
    const route = routeAt(levels);
    const spec = specOf(words);
    const args = makeArgs(words);
    const context = newContext(levels);
    const partition = partitionFor(spec, args, route);
    const sink = { onReply: (reply: Reply) => answers.push(plain(reply)) };
    this.commands.start({ spec, args, partition, kind, route, context, sink });
    return { answers };
  }

  async ask(words: readonly string[], levels: ClientLevels = {}): Promise<unknown> {
    const { answers } = this.submit(words, levels);
    await this.#peers.world.run(2 * REQUEST_TIMEOUT_MS, () => answers.length > 0);
    if (answers.length !== 1) throw new Error(`${answers.length} answers to ${words.join(" ")}`);
    return answers[0];
  }
}

function routeAt({ readLevel = "one", writeLevel = "one" }: ClientLevels): Route {
  return {
    keyspace: {
      id: keyspaceId(0),
      name: "sessions",
      consistency: "eventual",
      storage: "disk",
      replicas: 3,
      partitions: 8,
      placement: [],
      founders: {},
    },
    guarantee: "stale",
    tellsVersions: true,
    level: "majority",
    partitionOf: (slot) => (slot === slotOfKey(ELSEWHERE) ? 0 : PARTITION),
    eventual: eventualLevels(readLevel, writeLevel),
  };
}

const SPLIT: Route = {
  ...routeAt({}),
  keyspace: { ...routeAt({}).keyspace, id: keyspaceId(1), partitions: 4_096 },
  partitionOf: (slot) => slot % 4_096,
};
