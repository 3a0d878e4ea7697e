/**
 * A simulated network: frames between processes arrive in order, delayed, or are lost with their connection.
 *
 * - `cut`: no connection, in either direction, until healed.
 * - `stall`: nothing gets through in one direction, while the connection stands: as when packets are lost one
 *   way. What was sent meanwhile arrives when the direction is healed, or is lost with the connection.
 * - `holdDial`: after a break one node is heard again, and cannot be answered yet.
 * - weather: frames are lost one by one, take longer, and Raft's messages come twice or out of order.
 */
import { type Bytes, concatBytes } from "../../src/core/bytes.js";
import { type NodeId, nodeId } from "../../src/core/ids.js";
import {
  type Answer,
  type Greeting,
  type Transport,
  type TransportEvents,
  WAITS_MS_MAX,
} from "../../src/ports/transport.js";
import { fingerprintOf } from "./fingerprint.js";
import { frameText } from "./frame-text.js";
import type { SeededRandom } from "./random.js";
import type { SimProcess, World } from "./world.js";

interface Endpoint {
  readonly process: SimProcess;
  greeting: Greeting;
  readonly events: TransportEvents;
  peers: ReadonlySet<NodeId>;
}

/** What becomes of frames on their way, beyond the usual. Probabilities are for each frame. */
export interface Weather {
  readonly loss: number;
  /** Of Raft's messages only: for all others the transport promises that each arrives once and in order. */
  readonly duplicates: number;
  readonly reordering: number;
  /** A frame takes up to this much longer. */
  readonly delayMs: number;
}

export type Undo = () => void;

/** The first byte of a frame that carries a message of Raft (node/protocol/peer-frames.ts). */
const RAFT_FRAME = 1;
/** Of one between replicas of an eventual keyspace. */
const SYNC_FRAME = 7;
const OUT_OF_ORDER_MS = 20;
const FULL_BUFFER_MS = 20;
const GIGABIT_BYTES_A_MS = 125_000;
const QUESTION_TIMEOUT_MS = 10_000;

/** Kinds of events in the digest. */
const SENT = 11;
const DELIVERED = 12;

export function isRaftFrame(frame: Bytes): boolean {
  return frame[0] === RAFT_FRAME;
}

export function isSyncFrame(frame: Bytes): boolean {
  return frame[0] === SYNC_FRAME;
}

/** What two nodes have in common. */
class Link {
  isUp = false;
  /** Who sends on it: the others only hear what they are sent, as they do not know where the peer is. */
  senders = new Set<NodeId>();
  /** Counts connections: frames of an older one are lost. */
  generation = 0;
  /** What every frame takes at least, between nodes that are far from each other. */
  distanceMs = 0;
  /** Why the two cannot talk: each cause once. */
  cuts = new Set<symbol>();
}

/** From one node to another. */
class Path {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly link: Link;
  /** For the digest. */
  readonly number: number;
  /** When the last frame arrives that is on its way. */
  lastMs = 0;
  /** What it carries; and when all that was sent will have left. */
  bytesAMs = Number.POSITIVE_INFINITY;
  leftMs = 0;
  /** When it was last idle. */
  idleMs = 0;
  /** Frames that leave with the next one, or after a while. */
  late: (() => void)[] = [];
  /** Why nothing arrives, and since when. */
  stalls = new Set<symbol>();
  stalledMs = 0;
  /** Why `from` does not begin to send on a new connection. */
  heldDials = new Set<symbol>();

  constructor(from: NodeId, to: NodeId, link: Link) {
    this.from = from;
    this.to = to;
    this.link = link;
    this.number = from.charCodeAt(from.length - 1) * 256 + to.charCodeAt(to.length - 1);
  }

  occupy(nowMs: number, timeMs: number): void {
    if (this.leftMs < nowMs) this.idleMs = nowMs;
    this.leftMs = Math.max(this.leftMs, nowMs) + timeMs;
  }
}

export class Network {
  /** Told of every frame that is sent. */
  readonly observers: ((from: NodeId, frame: Bytes, to: NodeId) => void)[] = [];
  /** What becomes of each frame on its way; undefined: what was sent. */
  tamper: ((from: NodeId, to: NodeId, frame: Bytes) => Bytes) | undefined;
  /** When the last line that `congest` has taken is free again. */
  congestedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #world: World;
  readonly #endpoints = new Map<NodeId, Endpoint>();
  readonly #random: SeededRandom;
  readonly #weather = new Set<Weather>();
  readonly #paths = new Map<NodeId, Map<NodeId, Path>>();
  /** What waits where nothing arrives. */
  readonly #waiting = new Map<Path, (() => void)[]>();

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random.fork();
  }

  transportFor(node: NodeId, process: SimProcess, greeting: Greeting): Transport {
    let current = greeting;
    return {
      start: async (events) => {
        this.#endpoints.set(node, { process, greeting: current, events, peers: new Set() });
        await Promise.resolve();
      },
      setPeers: (addresses) => {
        const endpoint = this.#endpoints.get(node);
        if (endpoint === undefined) return;
        const before = endpoint.peers;
        endpoint.peers = new Set(addresses.keys());
        for (const peer of endpoint.peers) if (!before.has(peer)) this.#connectSoon(node, peer, endpoint);
      },
      updateGreeting: (next) => {
        current = next;
        const endpoint = this.#endpoints.get(node);
        if (endpoint === undefined) return;
        endpoint.greeting = next;
        for (const peer of this.#connectedWith(node)) this.#greet(node, peer);
      },
      send: (peer, parts, mayWait) => this.#send(node, peer, parts, mayWait),
      flush: () => undefined,
      drain: (peer, onDrained) => this.#drain(this.#path(node, peer), process, onDrained),
      isUp: (peer) => this.#isUp(node, peer),
      hasRoom: (peer) => this.#isUp(node, peer),
      ask: async (address, question) => [await this.#ask(node, address, question)],
      arrivedBytes: (peer) => this.#arrivedBytes(this.#path(peer, node)),
      stop: async () => {
        this.drop(node);
        await Promise.resolve();
      },
    };
  }

  /** The process has died or stopped: its connections break. */
  drop(node: NodeId): void {
    const endpoint = this.#endpoints.get(node);
    if (endpoint === undefined) return;
    for (const peer of this.#connectedWith(node)) this.#disconnect(node, peer);
    this.#endpoints.delete(node);
  }

  /** From now on frames between two nodes take this much longer. */
  setDistance(a: NodeId, b: NodeId, delayMs: number): void {
    this.#path(a, b).link.distanceMs = delayMs;
  }

  /** From now on frames of `from` to `to` queue up for a line that carries so much. */
  setBandwidth(from: NodeId, to: NodeId, bytesAMs: number): void {
    this.#path(from, to).bytesAMs = bytesAMs;
  }

  /** An idle line is taken for so long from now on, as by a large frame. */
  congest(from: NodeId, to: NodeId, timeMs: number): void {
    const path = this.#path(from, to);
    const { nowMs } = this.#world;
    if (!this.#isUp(from, to) || path.leftMs > nowMs) return;
    path.occupy(nowMs, timeMs);
    this.congestedUntilMs = Math.max(this.congestedUntilMs, path.leftMs);
  }

  /** Cuts two nodes off from each other; returns what undoes it. */
  cut(a: NodeId, b: NodeId): Undo {
    const { cuts } = this.#path(a, b).link;
    const cause = Symbol("cut");
    cuts.add(cause);
    this.#disconnect(a, b);
    return () => {
      cuts.delete(cause);
    };
  }

  /** Holds back what `from` sends to `to`; returns what undoes it. */
  stall(from: NodeId, to: NodeId): Undo {
    const path = this.#path(from, to);
    const { stalls } = path;
    const cause = Symbol("stall");
    if (stalls.size === 0) path.stalledMs = this.#world.nowMs;
    stalls.add(cause);
    return () => {
      stalls.delete(cause);
      if (path.stalls.size === 0) this.#release(path);
    };
  }

  /** Breaks a connection, which comes back by itself. */
  reset(a: NodeId, b: NodeId): void {
    this.#disconnect(a, b);
  }

  /** Breaks a connection. It comes back for `to`; `from` hears that, and cannot send until this is undone. */
  holdDial(from: NodeId, to: NodeId): Undo {
    const { heldDials } = this.#path(from, to);
    const cause = Symbol("held dial");
    heldDials.add(cause);
    this.#disconnect(from, to);
    return () => {
      heldDials.delete(cause);
    };
  }

  /** Changes what becomes of all frames; returns what undoes it. */
  addWeather(weather: Weather): Undo {
    this.#weather.add(weather);
    return () => {
      this.#weather.delete(weather);
    };
  }

  healAll(): void {
    this.#weather.clear();
    // What was holding them up can be undone later, and undoes nothing then.
    for (const path of this.#allPaths()) {
      path.link.cuts = new Set();
      path.stalls = new Set();
      path.heldDials = new Set();
    }
    for (const path of [...this.#waiting.keys()]) this.#release(path);
  }

  #path(from: NodeId, to: NodeId): Path {
    let paths = this.#paths.get(from);
    if (paths === undefined) {
      paths = new Map();
      this.#paths.set(from, paths);
    }
    let path = paths.get(to);
    if (path === undefined) {
      path = new Path(from, to, this.#paths.get(to)?.get(from)?.link ?? new Link());
      paths.set(to, path);
    }
    return path;
  }

  *#allPaths(): Generator<Path> {
    for (const paths of this.#paths.values()) yield* paths.values();
  }

  #release(path: Path): void {
    if (!this.#waiting.has(path)) return;
    const atMs = this.#world.nowMs + this.#random.unit();
    path.lastMs = Math.max(atMs, path.lastMs);
    this.#arriveInTurn(path, atMs);
  }

  /** One after the other, until none waits. Those that come meanwhile wait behind them. */
  #arriveInTurn(path: Path, atMs: number): void {
    this.#world.scheduleAt(atMs, () => {
      const waiting = this.#waiting.get(path);
      if (waiting === undefined || path.stalls.size > 0) return;
      const handOver = waiting.shift();
      if (waiting.length === 0) this.#waiting.delete(path);
      else this.#arriveInTurn(path, atMs);
      handOver?.();
    });
  }

  /** Whether `a` can send to `b`. */
  #isUp(a: NodeId, b: NodeId): boolean {
    const { link } = this.#path(a, b);
    return link.isUp && link.senders.has(a);
  }

  #connectedWith(node: NodeId): NodeId[] {
    return [...this.#endpoints.keys()].filter((peer) => peer !== node && this.#path(node, peer).link.isUp);
  }

  #connectSoon(a: NodeId, b: NodeId, from: Endpoint): void {
    const { link } = this.#path(a, b);
    const retry = () => {
      if (this.#endpoints.get(a) !== from || !from.peers.has(b)) return;
      const to = this.#endpoints.get(b);
      const isPossible =
        link.cuts.size === 0 && to !== undefined && to.events.isGuest !== true && !to.process.isPaused;
      if (!link.isUp && isPossible) {
        link.isUp = true;
        link.generation += 1;
        for (const [x, y] of [
          [a, b],
          [b, a],
        ]) {
          this.#greet(x, y);
          this.#beginSending(link, x, y);
        }
      } else if (link.isUp) this.#beginSending(link, a, b);
      from.process.later(20 + this.#random.below(100), retry);
    };
    retry();
  }

  /** Once `node` knows where the peer is. */
  #beginSending({ senders }: Link, node: NodeId, peer: NodeId): void {
    if (senders.has(node) || this.#endpoints.get(node)?.peers.has(peer) !== true) return;
    if (this.#path(node, peer).heldDials.size > 0) return;
    senders.add(node);
    this.#tell(node, (events) => events.onUp(peer));
  }

  #greet(from: NodeId, to: NodeId): void {
    const sender = this.#endpoints.get(from);
    if (sender === undefined) return;
    const { greeting } = sender;
    this.#deliver(this.#path(from, to), (events) => events.onGreeting(greeting));
  }

  #send(from: NodeId, to: NodeId, parts: readonly Uint8Array[], mayWait = false): boolean {
    const path = this.#path(from, to);
    if (!this.#isUp(from, to)) return false;
    const sent: Bytes = concatBytes(parts);
    const { trace, nowMs } = this.#world;
    path.occupy(nowMs, sent.length / path.bytesAMs);
    const hash = fingerprintOf(sent);
    trace.note(SENT, path.number, hash);
    if (trace.isWritten) trace.say(`${from} → ${to}`, frameText(sent));
    for (const observe of this.observers) observe(from, sent, to);
    const frame = this.tamper?.(from, to, sent) ?? sent;
    const hand = (events: TransportEvents) => {
      trace.note(DELIVERED, path.number, hash);
      events.onFrame(from, frame);
    };
    const isRaft = isRaftFrame(sent);
    let isReordered = false;
    for (const { loss, duplicates, reordering } of this.#weather) {
      if (this.#random.chance(loss)) return true;
      if (isRaft && this.#random.chance(duplicates)) this.#deliver(path, hand, true);
      if (isRaft && this.#random.chance(reordering)) isReordered = true;
    }
    if (mayWait) this.#deliverLate(path, hand, isReordered);
    else {
      sendLate(path);
      this.#deliver(path, hand, isReordered);
    }
    return true;
  }

  #arrivedBytes({ link, stalls, stalledMs, idleMs, leftMs, bytesAMs }: Path): number {
    const { nowMs } = this.#world;
    if (!link.isUp || nowMs >= leftMs) return 0;
    const arrivingMs = (stalls.size > 0 ? stalledMs : nowMs) - idleMs;
    return Math.max(0, Math.ceil(arrivingMs * Math.min(bytesAMs, GIGABIT_BYTES_A_MS)));
  }

  /** Now and then a socket's buffer is full for a moment. */
  #drain(path: Path, process: SimProcess, onDrained: () => void): boolean {
    const fullMs = this.#random.chance(0.2) ? FULL_BUFFER_MS * this.#random.unit() : 0;
    const waitMs = Math.max(path.leftMs - this.#world.nowMs, fullMs);
    if (waitMs > 0) process.later(waitMs, onDrained);
    return waitMs === 0;
  }

  #deliverLate(path: Path, hand: (events: TransportEvents) => void, isOutOfOrder: boolean): void {
    const { link } = path;
    const { generation } = link;
    path.late.push(() => {
      if (link.isUp && link.generation === generation) this.#deliver(path, hand, isOutOfOrder);
    });
    if (path.late.length === 1) this.#world.schedule(WAITS_MS_MAX, () => sendLate(path));
  }

  /** A question has a connection of its own: it needs no other to be up. */
  async #ask(from: NodeId, address: string, question: string): Promise<Answer> {
    const asking = this.#endpoints.get(from);
    const to = nodeId(address.split(":")[0]);
    return await new Promise((resolve) => {
      let isAnswered = false;
      const finish = (answer: Answer) => {
        if (isAnswered) return;
        isAnswered = true;
        asking?.process.deliver(() => resolve(answer));
      };
      const fail = (problem: string) => finish({ isReached: false, address, problem, isLasting: false });
      const carry = ({ link, stalls }: Path, arrive: () => void) => {
        const isLost = [...this.#weather].some(({ loss }) => this.#random.chance(loss));
        if (isLost || link.cuts.size > 0 || stalls.size > 0) return;
        this.#world.schedule(this.#delayMs(link), arrive);
      };
      this.#world.schedule(QUESTION_TIMEOUT_MS, () => fail("it does not answer in time"));
      if (asking === undefined || to === from) {
        fail("the address leads back to this node");
        return;
      }
      const { greeting } = asking;
      carry(this.#path(from, to), () => {
        const asked = this.#endpoints.get(to);
        asked?.process.deliver(() => {
          const back = this.#path(to, from);
          const answer = asked.events.onQuestion?.(greeting, question);
          answer?.then(
            (text) => carry(back, () => finish({ isReached: true, address, from: asked.greeting, text })),
            (error: unknown) => carry(back, () => fail(String(error))),
          );
        });
      });
    });
  }

  #deliver(path: Path, hand: (events: TransportEvents) => void, isOutOfOrder = false): void {
    const { link } = path;
    const { generation } = link;
    const handOver = (events: TransportEvents) => {
      if (link.isUp && link.generation === generation) hand(events);
    };
    const arrive = () => {
      if (path.stalls.size > 0 || this.#waiting.has(path))
        this.#wait(path, () => this.#tell(path.to, handOver));
      else this.#tell(path.to, handOver);
    };
    let atMs = Math.max(this.#world.nowMs, path.leftMs) + this.#delayMs(link);
    if (isOutOfOrder) atMs += OUT_OF_ORDER_MS * this.#random.unit();
    else {
      // Never before the frame in front, and be it by the rounding of a time.
      atMs = Math.max(atMs, path.lastMs);
      path.lastMs = atMs;
    }
    this.#world.scheduleAt(atMs, arrive);
  }

  #wait(path: Path, arrive: () => void): void {
    const waiting = this.#waiting.get(path);
    if (waiting === undefined) this.#waiting.set(path, [arrive]);
    else waiting.push(arrive);
  }

  #delayMs({ distanceMs }: Link): number {
    const random = this.#random;
    let delayMs = distanceMs;
    delayMs += random.chance(0.02) ? 30 * random.unit() : random.unit();
    for (const weather of this.#weather) delayMs += weather.delayMs * random.unit();
    return delayMs;
  }

  #tell(node: NodeId, tell: (events: TransportEvents) => void): void {
    const endpoint = this.#endpoints.get(node);
    endpoint?.process.deliver(() => {
      if (this.#endpoints.get(node) === endpoint) tell(endpoint.events);
    });
  }

  #disconnect(a: NodeId, b: NodeId): void {
    const { link } = this.#path(a, b);
    if (!link.isUp) return;
    link.isUp = false;
    const { senders } = link;
    link.senders = new Set();
    if (senders.has(a)) this.#tell(a, (events) => events.onDown(b));
    if (senders.has(b)) this.#tell(b, (events) => events.onDown(a));
  }
}

function sendLate(path: Path): void {
  for (const send of path.late.splice(0)) send();
}
