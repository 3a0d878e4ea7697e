/**
 * Clients that wait for a key. Those of this node are kept here; the leader of the key's partition is told of each, and calls
 * them in the order in which they came, whichever nodes they are on. Whoever is called tries to take something, as anybody
 * could: that nothing is taken twice, and nothing lost, rests on that alone.
 *
 * ```
 *   this node                                        the leader of the partition
 *     │ wait 7: list "jobs", since …  ─────────────▶ │ has nothing: 7 waits in line
 *     │                                              │ ◀── RPUSH jobs 1
 *     │ ◀───────────────────────────────────  turn 7 │
 *     │ BLPOP jobs, as a write ────────────────────▶ │
 *     │ end 7 ─────────────────────────────────────▶ │ the next one, if there is more
 * ```
 * Nobody is forgotten: where another leads, where a connection was lost, or where a node knows of others than it should, it is
 * told anew, with the time since when each one waits. All of it is hints, so a turn for nothing does no harm.
 *
 * All news is heard in the order in which it was told, and behind what is in the `TaskQueue` already.
 */
import { REPLY_ITEMS_MAX } from "../../commands/collections/reply-size.js";
import type { Bytes, Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import { visitAll, type Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { RequestContext } from "../protocol/database.js";
import type { Selected } from "../protocol/select-number.js";
import type { Wait, WaitControl, WaitedFor } from "../protocol/wait-control.js";
import type { Groups } from "../replication/groups.js";
import { Digest } from "./digest.js";
import { decodeWaitingNews, type WaitingNews } from "./frames.js";
import { Lines } from "./lines.js";
import { Outbox } from "./outbox.js";
import { type Client, isConfirmed, type Partition, type Place } from "./places.js";
import { ReaderTurns } from "./reader-turns.js";
import { TaskQueue } from "./task-queue.js";

/** The connection takes nothing for now: Raft has filled it. */
const RETRY_MS = 10;
/** For so long a client that nobody has confirmed is new to each leader. */
const NEW_FOR_MS = 500;
/** How often is looked for whoever may have been forgotten. */
const REVIEW_MS = 1_000;
/** The cluster's time wavers by less than this while nobody sets a clock. */
const SET_BACK_MS = 1_000;

export interface WaitsHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "after" | "atTurnEnd" | "monotonicMs">;
  readonly transport: Pick<Transport, "send" | "isUp">;
  readonly view: Pick<ClusterView, "stateOf">;
  /** The cluster's time. */
  nowMs(): number;
  /** Of the cluster map that this node follows. */
  epoch(): number;
  /**
   * `none`: there is no such keyspace yet. `later`: some node has yet to say what it runs, as one that has just joined. Undefined
   * where nobody can wait. A context whose number has got a keyspace is settled on it.
   */
  groupOf(context: Selected, key: Key): GroupId | "none" | "later" | undefined;
  leaderOf(group: GroupId): NodeId | undefined;
  /** The replicas here. */
  readonly groups: Pick<Groups, "serving" | "sinceElectedMs">;
}

export class Waits implements WaitControl {
  readonly #host: WaitsHost;
  readonly #lines: Lines;
  readonly #clients = new Set<Client>();
  /** Readers that have had a turn withheld since the last review. */
  readonly #withheld = new Set<Client>();
  readonly #places = new Map<number, Place>();
  readonly #partitions = new Map<GroupId, Partition>();
  readonly #outbox: Outbox;
  readonly #tasks: TaskQueue;
  /** Nodes that know, or may know, of somebody here. */
  readonly #informed = new Set<NodeId>();
  #lastNumber = 0;
  #lastSinceMs = 0;
  /** The cluster's time less the monotonic clock: the most that it has been since it was last set back. */
  #offsetMs = Number.NEGATIVE_INFINITY;
  #epoch = 0;
  /** The partition of some place is to be found `later`. */
  #isUnsettled = false;
  #isSettling = false;
  #reviewedMs = Number.NEGATIVE_INFINITY;
  #isFlushDue = false;
  #isRunDue = false;
  #isStopped = false;

  constructor(host: WaitsHost) {
    this.#host = host;
    this.#outbox = new Outbox(host.transport);
    this.#tasks = new TaskQueue(host.clock);
    this.#lines = new Lines({
      clock: host.clock,
      tasks: this.#tasks,
      isSilent: (node) => node !== host.self && host.view.stateOf(node) !== "active",
      viewOf: (group) => (this.#isStopped ? undefined : host.groups.serving(group)?.machine.view),
      sinceElectedMs: (group) => host.groups.sinceElectedMs(group),
      isLocked: (group, key) => host.groups.serving(group)?.machine.transactions.holderOf(key) !== undefined,
      call: ({ node, number }) => this.#tell(node, { kind: "turn", number }),
      confirm: ({ node, number }) => this.#tell(node, { kind: "heard", number }),
      tellDue: ({ node, number }) => this.#tell(node, { kind: "due", number }),
      sendAway: ({ node, number }) => this.#tell(node, { kind: "elsewhere", number }),
      onWritten: () => this.#flushSoon(),
    });
  }

  // --- Clients of this node ---

  wait(context: RequestContext, waitedFor: WaitedFor, onTurn: (key: Key) => void): Wait | undefined {
    const { type, consumerGroup, count = 1, keys } = waitedFor;
    // Whether anybody can wait is the same for all keys of a keyspace.
    const firstGroup = this.#host.groupOf(context, keys[0]);
    if (firstGroup === undefined) return undefined;
    this.#followClock();
    // Within a node the order holds whatever its clock does.
    this.#lastSinceMs = Math.max(this.#lastSinceMs, Math.floor(this.#host.nowMs()));
    const readsSeveral = type === "stream" && consumerGroup === undefined && keys.length > 1;
    const client: Client = {
      type,
      consumerGroup,
      keys,
      count: Math.min(count, REPLY_ITEMS_MAX),
      sinceMs: this.#lastSinceMs,
      begunMs: this.#host.clock.monotonicMs(),
      context,
      onTurn,
      readerTurns: readsSeveral ? new ReaderTurns((key) => this.#giveTurn(client, key)) : undefined,
      places: [],
      isTrying: false,
      state: "placing",
    };
    this.#clients.add(client);
    // Without a keyspace there is no leader to call a reader of streams, whose command may be an error at once.
    this.#tasks.add(this.#placing(client, type === "stream" && firstGroup === "none"));
    return {
      again: () => {
        client.isTrying = false;
        for (const place of client.places) this.#again(place);
      },
      end: () => this.#end(client),
      get isHeard() {
        return client.state === "placed" && client.places.every(isConfirmed);
      },
    };
  }

  *#placing(client: Client, isCalledAtOnce: boolean): Work {
    for (const key of new Set(client.keys)) {
      if (client.state === "ended") return;
      this.#lastNumber += 1;
      const place: Place = {
        number: this.#lastNumber,
        key,
        client,
        group: undefined,
        isNew: true,
        isCalled: false,
        isHeard: false,
        wasDue: false,
      };
      client.places.push(place);
      this.#places.set(place.number, place);
      this.#settle(place);
      yield;
    }
    if (client.state === "ended") return;
    client.state = "placed";
    if (isCalledAtOnce) this.#tell(this.#host.self, { kind: "turn", number: client.places[0].number });
  }

  /**
   * When the cluster's time has been set back, all places are dated anew. Otherwise this node's clients, later ones too, would
   * stand behind those of other nodes until the time has caught up. Every node does so, however long ago its clients came.
   */
  #followClock(): void {
    const nowMs = this.#host.nowMs();
    const offsetMs = nowMs - this.#host.clock.monotonicMs();
    const isSetBack = offsetMs < this.#offsetMs - SET_BACK_MS;
    this.#offsetMs = isSetBack ? offsetMs : Math.max(this.#offsetMs, offsetMs);
    if (!isSetBack) return;
    this.#lastSinceMs = Math.floor(nowMs);
    for (const client of this.#clients) {
      client.sinceMs = Math.max(0, Math.floor(client.begunMs + offsetMs));
      for (const place of client.places) {
        if (place.group?.toldTo !== undefined) this.#introduce(place, place.group.toldTo);
      }
    }
  }

  /** Finds the partition of its key, and has its leader told. */
  #settle(place: Place): void {
    const { client, key } = place;
    // Its connection may have selected another keyspace by now.
    if (client.state === "ended") return;
    const id = this.#host.groupOf(client.context, key);
    this.#isUnsettled ||= id === "later";
    if (id === "later" || (place.group !== undefined && place.group.id === id)) return;
    this.#leave(place);
    // The keyspace is gone: whoever tries is told so.
    if (id === undefined) client.onTurn(key);
    if (id === undefined || id === "none") return;
    let group = this.#partitions.get(id);
    if (group === undefined) {
      group = { id, toldTo: undefined, places: new Set(), digest: new Digest(), sentAway: new Set() };
      this.#partitions.set(id, group);
    }
    place.group = group;
    group.places.add(place);
    group.digest.add(place.number);
    if (group.toldTo === undefined) this.#follow(group);
    else this.#introduce(place, group.toldTo);
  }

  #introduce(place: Place, to: NodeId): void {
    const { number, key, group } = place;
    const { type, consumerGroup, count, sinceMs } = place.client;
    if (group === undefined) return;
    group.sentAway.delete(place);
    // Whoever was told first may have stopped leading just then, and not have had the client's earlier write.
    const isNew = place.isNew || (!place.isHeard && this.#host.nowMs() - sinceMs < NEW_FOR_MS);
    place.isNew = false;
    place.isHeard = false;
    place.isCalled = false;
    place.client.readerTurns?.expect(number);
    this.#tell(to, {
      kind: "wait",
      number,
      group: group.id,
      type,
      isNew,
      consumerGroup,
      count,
      sinceMs,
      key,
    });
  }

  #leave(place: Place): void {
    const { group, number } = place;
    if (group === undefined) return;
    place.group = undefined;
    group.places.delete(place);
    group.sentAway.delete(place);
    group.digest.delete(number);
    if (group.toldTo !== undefined) this.#tell(group.toldTo, { kind: "end", number });
    if (group.places.size === 0) this.#partitions.delete(group.id);
  }

  #again(place: Place): void {
    if (!place.isCalled) return;
    place.isCalled = false;
    const to = place.group?.toldTo;
    if (to !== undefined) this.#tell(to, { kind: "again", number: place.number });
  }

  #end(client: Client): void {
    if (!this.#clients.delete(client)) return;
    client.state = "ended";
    this.#tasks.add(this.#leavingAll(client));
  }

  *#leavingAll({ places }: Client): Work {
    for (const place of places) {
      this.#places.delete(place.number);
      this.#leave(place);
      yield;
    }
  }

  // --- Who leads ---

  /** Tells whoever leads the partition now, and has the one before forget it. */
  #follow(group: Partition): void {
    const leader = this.#host.leaderOf(group.id);
    if (leader === undefined || !this.#canHear(leader)) return;
    const before = group.toldTo;
    if (leader === before) {
      for (const place of group.sentAway) this.#introduce(place, leader);
      return;
    }
    group.toldTo = leader;
    for (const place of group.places) {
      if (before !== undefined) this.#tell(before, { kind: "end", number: place.number });
      this.#introduce(place, leader);
    }
  }

  #canHear(node: NodeId): boolean {
    return node === this.#host.self || this.#host.transport.isUp(node);
  }

  /** From time to time. While nothing happens, it costs as much as there are partitions that somebody waits for. */
  run(): void {
    const mayHaveMoved = this.#host.epoch() !== this.#epoch || this.#isUnsettled;
    if (mayHaveMoved && !this.#isSettling) {
      this.#isSettling = true;
      this.#tasks.add(this.#settlingAll());
    }
    for (const group of this.#partitions.values()) this.#follow(group);
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#reviewedMs < REVIEW_MS) return;
    this.#reviewedMs = nowMs;
    this.#followClock();
    this.#lines.run();
    this.#tellDigests();
    this.#tasks.add(visitAll([...this.#withheld].values(), ({ readerTurns }) => readerTurns?.release(), 1));
    this.#withheld.clear();
  }

  *#settlingAll(): Work {
    this.#isUnsettled = false;
    this.#epoch = this.#host.epoch();
    // Those who come meanwhile are settled as they come.
    for (const place of [...this.#places.values()]) {
      this.#settle(place);
      yield;
    }
    this.#isSettling = false;
  }

  /** Another may lead a partition now. */
  runSoon(): void {
    if (this.#partitions.size === 0) return;
    this.#isRunDue = true;
    this.#flushSoon();
  }

  #tellDigests(): void {
    for (const node of this.#informed) {
      const told = [...this.#partitions.values()].filter(({ toldTo }) => toldTo === node);
      this.#tell(node, { kind: "digest", number: Digest.of(told.map(({ digest }) => digest)).value });
      if (told.length === 0) this.#informed.delete(node);
    }
  }

  /** All of a partition's data here has been replaced. */
  onInstalled(group: GroupId): void {
    this.#lines.onReplaced(group);
  }

  /** The engines are about to be closed: what is left in the task queue, or comes with a timer, reads no key. */
  stop(): void {
    this.#isStopped = true;
  }

  // --- Other nodes ---

  /** It may have told of its clients while it could not be answered. Their turns are lost, and a reader would get no other. */
  onUp(node: NodeId): void {
    if (this.#lines.hasClientsOf(node)) this.#tell(node, { kind: "anew" });
    this.runSoon();
  }

  onDown(node: NodeId): void {
    this.#outbox.take(node);
    this.#informed.delete(node);
    this.#tasks.add(this.#lines.forgetting(node));
    for (const group of this.#partitions.values()) if (group.toldTo === node) group.toldTo = undefined;
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(from: NodeId, body: Bytes): void {
    this.#tasks.add(this.#hearing(from, decodeWaitingNews(body)));
  }

  *#hearing(from: NodeId, all: readonly WaitingNews[]): Work {
    for (const news of all) {
      if (news.kind === "digest" && news.number === 0) yield* this.#lines.forgetting(from);
      else this.#hear(from, news);
      yield;
    }
  }

  #hear(from: NodeId, news: WaitingNews): void {
    switch (news.kind) {
      case "wait":
        this.#lines.add(from, news);
        break;
      case "again":
        this.#lines.takeBack(from, news.number);
        break;
      case "end":
        this.#lines.remove(from, news.number);
        break;
      case "digest":
        if (news.number !== this.#lines.digestOf(from)) this.#tell(from, { kind: "anew" });
        break;
      case "turn":
        this.#onTurn(news.number);
        break;
      case "heard":
        this.#onHeard(from, news.number);
        break;
      case "due":
        this.#onDue(news.number);
        break;
      case "elsewhere":
        this.#onElsewhere(from, news.number);
        break;
      case "anew":
        this.#tellAnew(from);
    }
  }

  #onTurn(number: number): void {
    const place = this.#places.get(number);
    if (place === undefined) return;
    const { client, key } = place;
    place.isCalled = true;
    if (client.readerTurns === undefined) this.#giveTurn(client, key);
    else client.readerTurns.onTurn(number, key);
    if (client.readerTurns?.isWithholding === true) this.#withheld.add(client);
  }

  #giveTurn(client: Client, key: Key): void {
    if (client.state === "ended") return;
    // It may look at each of its keys now.
    if (!client.isTrying) this.#tasks.charge(client.places.length);
    client.isTrying = true;
    client.onTurn(key);
  }

  #onHeard(from: NodeId, number: number): void {
    const place = this.#places.get(number);
    if (place?.group?.toldTo !== from) return;
    place.isHeard = true;
    place.client.readerTurns?.onHeard(number);
  }

  #onDue(number: number): void {
    const place = this.#places.get(number);
    if (place !== undefined) place.wasDue = true;
  }

  /**
   * Asked again when it is known who leads; with the next round. The same node is asked for this place alone: a crowd is sent away
   * over many rounds, and each of them would tell of all.
   */
  #onElsewhere(from: NodeId, number: number): void {
    const place = this.#places.get(number);
    if (place?.group?.toldTo !== from) return;
    place.isHeard = false;
    if (this.#host.leaderOf(place.group.id) === from) place.group.sentAway.add(place);
    else place.group.toldTo = undefined;
  }

  #tellAnew(to: NodeId): void {
    this.#tell(to, { kind: "digest", number: 0 });
    for (const group of this.#partitions.values()) {
      if (group.toldTo === to) for (const place of group.places) this.#introduce(place, to);
    }
  }

  // --- Sending: at the end of the turn, also to this node itself ---

  #tell(node: NodeId, news: WaitingNews): void {
    if (news.kind === "wait" && node !== this.#host.self) this.#informed.add(node);
    this.#outbox.add(node, news);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#host.clock.atTurnEnd(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#isRunDue) this.run();
    this.#isRunDue = false;
    this.#lines.callNext();
    const { self, clock } = this.#host;
    for (const own of this.#outbox.take(self)) this.#tasks.add(this.#hearing(self, own));
    const outcome = this.#outbox.send(self);
    if (outcome === "more") this.#flushSoon();
    else if (outcome === "full") clock.after(RETRY_MS, () => this.#flushSoon());
  }
}
