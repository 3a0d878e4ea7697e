/**
 * What the nodes of a cluster can apply from a log. Each says so in its reports. An entry of a new kind is proposed only
 * when all can apply it: one that cannot would have to end.
 */
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";

/** 1: version 0.1.0, whose reports do not say it. Above: what follows. */
export const LOG_VERSION = 14;
/** Entries that set a partition's time back. */
export const TIME_CORRECTIONS = 2;
/** Keyspaces in the cluster map whose number is not their id. */
export const KEYSPACE_NUMBERS = 2;
/** A cluster whose nodes let nobody in without its secret. */
export const SECRETS = 2;
/** Partitions whose nodes change, members that join and leave. */
export const MOVES = 3;
/** Eventual keyspaces that are split into more partitions. */
export const EVENTUAL_SPLITS = 5;
/** Backups: what nodes ask each other for one, and keyspaces that are filled from one. */
export const BACKUPS = 6;
/** Hashes, lists, sets and sorted sets. */
export const COLLECTIONS = 7;
/** Several commands carried out as one. */
export const TRANSACTIONS = 7;
/** The setting `notify-keyspace-events`: an earlier node would publish nothing for the partitions that it leads. */
export const NOTIFICATIONS = 7;
/** Forwarded reads that are answered in parts: an earlier node would wait 400 ms before it asks for the next. */
export const PARTIAL_READS = 7;
/** Reads and writes that a node without a replica passes on together: into a batch, or to a replica of an eventual keyspace. */
export const RUNS = 8;
/** Strong keyspaces that are split, with their large collections sent as trees and edits. */
export const SPLITS = 9;
/** Batches with a budget. */
export const BUDGETS = 10;
/** Checkpoints in several commits: an earlier node cannot open its data after a crash in one. */
export const SLICED_CHECKPOINTS = 10;
/** Transactions that carry the replies to numbered writes. */
export const STAGED_REPLIES = 11;
/** Questions whether a loaded script has arrived. */
export const SCRIPT_RECEIPTS = 11;
/** Transactions that one node carries out for another. */
export const SHIPMENTS = 12;
/** Batches whose commands are compressed. */
export const COMPRESSED_BATCHES = 13;
/** Long replies that a node without a replica fetches in pieces. */
export const LONG_REPLIES = 14;
/** Leaders that say when they have a backlog. */
export const BUSY_NOTES = 14;
/** What every node can apply that has joined a running cluster: no earlier release can join. */
const OF_JOINED = 7;

export interface LogVersionsHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly transport: Pick<Transport, "isUp">;
  /** Of the cluster, as this node follows it. */
  map(): {
    /** 0 before it has read one. */
    readonly epoch: number;
    readonly members: readonly Member[];
    /** What the cluster keeps to while its upgrade is held; absent for no bound. */
    readonly formatsMax?: number;
  };
  /** How many members the cluster began with: theirs are the first numbers. */
  founders(): number;
}

/** What a report says of the versions of all nodes. */
export interface VersionNews {
  /** The sender lets its clients use it. Left out while it does not or has heard no majority, and by version 0.1.0. */
  readonly logVersionUsable?: number;
  /** Some node has done so before, though an older one has spoken since: a node that was restarted cannot know that. */
  readonly logVersionUsed?: number;
}

interface Member {
  readonly id: NodeId;
  /** Who joins under the name of one that has left has another. */
  readonly number: number;
}

/** What a node has said last. */
interface Told {
  /** What it keeps to. */
  readonly version: number;
  /** What it can apply, and could write. */
  readonly known: number;
  /** Of the map by which it keeps to less than that. */
  readonly epoch: number;
  /** Undefined while this node's map did not have it yet. */
  readonly number: number | undefined;
}

/** Whoever is there has said it by then. */
const TOLD_AFTER_MS = 5_000;

export class LogVersions {
  readonly #host: LogVersionsHost;
  readonly #startedMs: number;
  readonly #told = new Map<NodeId, Told>();
  /** The latest that some node, this one included, has let its clients use. */
  #usable = 0;
  /** The same with what others remember. That allows nothing: the older node may be there, and have yet to speak. */
  #used = 0;

  constructor(host: LogVersionsHost) {
    this.#host = host;
    this.#startedMs = host.clock.monotonicMs();
  }

  /** What this node says of itself. */
  get own(): number {
    return Math.min(LOG_VERSION, this.#host.map().formatsMax ?? LOG_VERSION);
  }

  /**
   * The latest that may have been written, as far as is known. Whoever has yet to speak does not lower it: nodes would be
   * said to be able to go back that are not. Nor does an older node that another has taken for upgraded, as it was away.
   */
  get inUse(): number {
    const told = this.#host.map().members.map((node) => this.#toldBy(node) ?? LOG_VERSION);
    return Math.max(this.#used, Math.min(...told, this.own));
  }

  /** False for the moment after this node's start in which the others have yet to say what they run. */
  get isSettled(): boolean {
    const isKnown = (node: Member) => this.#toldBy(node) !== undefined || this.#isAway(node);
    const { epoch, members } = this.#host.map();
    return epoch > 0 && members.every(isKnown);
  }

  /** Since before this node was started. */
  #isAway({ id }: Member): boolean {
    const { clock, transport } = this.#host;
    return clock.monotonicMs() - this.#startedMs >= TOLD_AFTER_MS && !transport.isUp(id);
  }

  #lastOf({ id, number }: Member): Told | undefined {
    const told = this.#told.get(id);
    return told === undefined || (told.number ?? number) === number ? told : undefined;
  }

  /** The latest that it can apply, and that nobody is to stay below for its sake. */
  #toldBy(node: Member): number | undefined {
    if (node.id === this.#host.self) return this.own;
    const told = this.#lastOf(node);
    if (told === undefined) return undefined;
    // The map that it went by held the upgrade, and a later one does not: it may have died before it could say so.
    const { epoch, formatsMax } = this.#host.map();
    const isOver = formatsMax === undefined && epoch >= told.epoch;
    return isOver ? told.known : told.version;
  }

  /** As the report has them. */
  onTold(id: NodeId, version = 1, known = version, epoch = Number.POSITIVE_INFINITY): void {
    const number = this.#host.map().members.find((node) => node.id === id)?.number;
    this.#told.set(id, { version, known, epoch, number });
  }

  /**
   * Whether all nodes can apply entries of that version. A node that has been away since before this one was started
   * does not hold up the others: it is taken to come back as they are.
   */
  canAllApply(version: number): boolean {
    return version <= this.own && this.#host.map().members.every((node) => this.#canApply(node, version));
  }

  /** The same when every node has said so itself: for what all writes would use, though they can do without. */
  haveAllConfirmed(version: number): boolean {
    const { epoch, members } = this.#host.map();
    return epoch > 0 && members.every((node) => (this.#toldBy(node) ?? 0) >= version);
  }

  /** As `canAllApply`, for what clients ask, which need not wait for every node that has yet to say its version. */
  mayClientsUse(version: number): boolean {
    if (version > this.own) return false;
    return this.#host
      .map()
      .members.every((node) => this.#canApply(node, version) || this.#isTakenToKnow(node, version));
  }

  /** For this node's next report. A node that has heard no majority calls nothing usable: those that it misses may well be older. */
  news(): VersionNews {
    const { epoch, members } = this.#host.map();
    const heard = members.filter((node) => this.#toldBy(node) !== undefined);
    const isUsable = epoch > 0 && 2 * heard.length > members.length && this.mayClientsUse(LOG_VERSION);
    if (isUsable) return { logVersionUsable: LOG_VERSION };
    return this.unawareOf(this.#used).length > 0 ? { logVersionUsed: this.#used } : {};
  }

  /** Of any node's report, also of this one's. */
  onNews({ logVersionUsable = 0, logVersionUsed = 0 }: VersionNews): void {
    this.#usable = Math.max(this.#usable, logVersionUsable);
    this.#used = Math.max(this.#used, logVersionUsable, logVersionUsed);
  }

  #canApply(node: Member, version: number): boolean {
    const told = this.#toldBy(node);
    return told === undefined ? this.#isAway(node) : told >= version;
  }

  /** It has said nothing yet. But clients use that version already, or it has joined, which only nodes of that version can. */
  #isTakenToKnow(node: Member, version: number): boolean {
    if (this.#toldBy(node) !== undefined) return false;
    return version <= this.#usable || (version <= OF_JOINED && node.number > this.#host.founders());
  }

  /**
   * The nodes that have said less than `version`: all of them, while the upgrade is held below it. Undefined for the moment
   * until all that are connected have said it, unless clients use that version already.
   */
  olderThan(version: number): readonly NodeId[] | undefined {
    const older: NodeId[] = [];
    for (const node of this.#host.map().members) {
      const told = this.#toldBy(node);
      if (told === undefined && version > this.#usable && this.#host.transport.isUp(node.id))
        return undefined;
      if (told !== undefined && told < version) older.push(node.id);
    }
    return older;
  }

  /** Those whose program does not know `version`, as far as they have said it; whether the upgrade is held has no part in it. */
  unawareOf(version: number): readonly NodeId[] {
    return this.#host
      .map()
      .members.flatMap((node) => ((this.#lastOf(node)?.known ?? LOG_VERSION) < version ? [node.id] : []));
  }

  /** Whether it has said itself that its program knows `version`. */
  isAware(id: NodeId, version: number): boolean {
    const node = this.#host.map().members.find((member) => member.id === id);
    return node !== undefined && (this.#lastOf(node)?.known ?? 0) >= version;
  }

  /** Those that run an earlier version than this node, as far as they have said it. */
  get earlier(): readonly NodeId[] {
    return this.unawareOf(LOG_VERSION);
  }
}
