/**
 * The transactions of a keyspace that read, in the order in which they came to this node. At the end of a turn all that wait for
 * nobody go into rounds (transaction-round.ts). Were two on the same key tried side by side, one would have read what is no
 * longer so.
 *
 * - A transaction waits for rounds that have one of its keys, or an earlier transaction of its connection, and for those before it
 *   that wait for the same.
 * - Beyond that it waits for a moment at most. For those that wait for it: else pipelines over shared keys fall apart into many
 *   small rounds, each behind the other. And once for busy clients that are about to ask again (round-gathering.ts).
 * - The longer a round takes, the more go into the next one.
 * - When others were faster it keeps its place, and is tried with surer means. It reads first, then takes turns with other nodes
 *   (latches.ts), and at last locks its keys, against those who write without reading. The next on these keys begin with these means.
 * - Once a node has had to wait for its turn, it sends the next to the node that the others send theirs to (shipping.ts).
 */

import type { Reply } from "../../../commands/reply.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import { LATCHED_KEYS_MAX, type Latch, type Latches, latchNames } from "../../latches/latches.js";
import type { OverrunKeys } from "../../latches/overrun-keys.js";
import { asReply, nodeStopping } from "../../protocol/refusal.js";
import type { Homes } from "../../replication/homes.js";
import { groupOfKey } from "../reads/local-reads.js";
import { lockedTimeoutMs } from "../request-clock.js";
import type { TurnWork } from "../turn-work.js";
import { CLAIMED_KEYS_MAX, ClaimSet, claimedOf, TakenClaims } from "./claims.js";
import { connected, groupedBy } from "./connected.js";
import { Contention, LOCKED_FROM } from "./contention.js";
import { NO_PREFIXES } from "./guards.js";
import {
  keysOfAll,
  type QueuedTransaction,
  READ_MODES,
  type ReadMode,
  type Transaction,
} from "./queued-transaction.js";
import { RoundGathering } from "./round-gathering.js";
import type { Delivered, Shipping } from "./shipping.js";
import { TornRun } from "./torn-reads.js";
import { type Bundle, type RoundHost, TransactionRound, type Verdict } from "./transaction-round.js";

export interface QueueHost extends Omit<RoundHost, "isAwaited"> {
  readonly latches: Pick<Latches, "acquire">;
  readonly homes: Pick<Homes, "countInTurn">;
  readonly shipper: Shipping;
}

interface Queued extends QueuedTransaction {
  isRunning: boolean;
  isAnswered: boolean;
  /** It has had its wait for clients, or needed none. */
  wasReady: boolean;
  /** Times that others were faster. */
  conflicts: number;
  /** Of a round with it. Halved when one has failed, perhaps for the sake of somebody else. */
  membersMax: number;
  /** When it came, or when one that it waits for was committed last. */
  sinceMs: number;
  /** Its wait for company, of which it has one at most. */
  gathering: "not begun" | "under way" | "over";
  /** What it is told when its time is over. */
  refusal: MinikeyError | undefined;
  /** As `hasClaimIn` has it. */
  metAt: number;
}

/** Those that wait for nobody, as many as are begun in one turn. */
interface Ready {
  readonly members: readonly Queued[];
  readonly isFull: boolean;
}

/** A latch that has just been granted to the chain of that transaction. */
interface Grant {
  readonly to: Queued;
  readonly latch: Latch;
}

/** Begun in one turn. */
const STARTED_MAX = 1024;
/** Of their keys. All are gone through to find the chains, of which each may get no further than its first transaction. */
const STARTED_KEYS_MAX = 16 * CLAIMED_KEYS_MAX;
/** A longer chain has a round of its own, which may take several turns. */
const SHORT_CHAIN_MAX = 16;
/** A chain waits for company for no longer: a round takes less, unless a partition has lost its leader. */
const GATHERING_MS = 50;
/** A chain that has waited for a lock in vain falls into so many: each try takes a request's time. */
const PARTS_AFTER_LOCK = 16;
/** In times of a request, for which a transaction waits while nothing ahead of it moves. Abandoned locks go sooner. */
const WAITED_TIMEOUTS = 4;

export class TransactionQueue implements TurnWork {
  isAwake = false;
  readonly #contention: Contention;
  readonly #host: QueueHost & RoundHost;
  /** In their order; those that run, too, and until the next turn those that are answered. */
  #queued: Queued[] = [];
  readonly #busy = new TakenClaims();
  /** Of those that were committed since the last turn. */
  #moved = new ClaimSet();
  #committedMs = Number.NEGATIVE_INFINITY;
  readonly #clients: RoundGathering;

  constructor(host: QueueHost) {
    this.#host = { ...host, isAwaited: (running) => this.#isAwaited(running) };
    this.#contention = new Contention(host.clock, host.commits.pace, () => host.requests.nowMs());
    this.#clients = new RoundGathering(host.clock, () => this.#wake());
  }

  get overrun(): OverrunKeys {
    return this.#contention.overrun;
  }

  /** Whether one that is queued here, and has not come from `origin`, wants one of a shipment's keys. */
  findRivalOf(keys: readonly Key[], origin: NodeId): boolean {
    return this.#contention.findRivalOf(keys, origin, this.#queued);
  }

  isContended(keys: readonly Key[]): boolean {
    return this.#contention.isContended(keys);
  }

  run(transaction: Transaction): void {
    const { place } = transaction;
    if (!place.mayBeTried(this)) {
      this.#runInTurn(transaction);
      return;
    }
    place.keepCompany(this);
    this.#queued.push({
      transaction,
      sender: place.sender,
      keys: transaction.namedKeys(),
      listed: NO_PREFIXES,
      mode: "local",
      isHeavy: false,
      isDear: false,
      wasTorn: false,
      reply: null,
      isRunning: false,
      isAnswered: false,
      wasReady: false,
      conflicts: 0,
      membersMax: STARTED_MAX,
      sinceMs: this.#host.clock.monotonicMs(),
      gathering: "not begun",
      refusal: undefined,
      metAt: 0,
    });
    if (this.#queued.length >= STARTED_MAX || !this.#clients.stillWaits(this.#queued)) this.#wake();
  }

  #runInTurn(transaction: Transaction): void {
    transaction.place.change().then(
      () => this.run(transaction),
      (error: unknown) => transaction.onReply(asReply(error)),
    );
  }

  #wake(): void {
    this.#clients.onChange();
    if (this.#queued.length > 0) this.#host.requests.wakeReader(this);
    else this.#moved = new ClaimSet();
  }

  /** At the end of a turn. The replicas here first apply what they have heard in it, such as the end of the last round. */
  flush(): void {
    this.#host.clock.atTurnEnd(() => this.#beginRounds(undefined));
  }

  #beginRounds(grant: Grant | undefined): void {
    if (this.#host.requests.isClosed) {
      grant?.latch.release();
      this.#refuseWaiting();
      return;
    }
    const awaited = new ClaimSet();
    const ready = this.#takeReady(awaited);
    if (this.#waitsForClients(ready, grant)) return;
    const chains = connected(ready.members).map(alikeAtFirst);
    const latched = grant && chains.find((chain) => chain.includes(grant.to));
    if (latched === undefined) grant?.latch.release();
    const local: Queued[] = [];
    for (const chain of chains) {
      const mode = !chain.some(runsLong) && this.#contention.needsLocks(chain) ? "locked" : modeOf(chain);
      if (chain === latched) this.#runChain(chain, this.#modeInTurn(chain, mode), grant?.latch);
      else if (!ready.isFull && this.#waitsForCompany(chain, awaited)) continue;
      else if (this.#contention.needsTurn(chain)) this.#runContended(chain);
      else if (mode === "local" && isShort(chain)) local.push(...chain);
      else this.#runChain(chain, mode, undefined);
    }
    for (const members of groupedBy(local, kindOf)) {
      const bundles = new TransactionRound(this.#host, members).runAtOnce((key) => this.#busy.has(key));
      for (const bundle of bundles) this.#follow(bundle, undefined);
      if (members.some(({ isRunning }) => !isRunning)) this.#wake();
    }
  }

  /** The node stops. Rounds would refuse them one by one, in more turns than it has left. */
  #refuseWaiting(): void {
    const waiting = this.#queued.filter(({ isRunning, isAnswered }) => !isRunning && !isAnswered);
    this.#queued = this.#queued.filter(({ isRunning }) => isRunning);
    for (const queued of waiting) this.#answer(queued, nodeStopping());
  }

  /** Who had the latch before has written what a replica here may not have yet, unless it leads. */
  #modeInTurn(chain: readonly Queued[], mode: ReadMode): ReadMode {
    const { requests } = this.#host;
    const route = requests.currentRoute(chain[0].transaction.route);
    const isLedHere = (key: Key) => requests.replica(groupOfKey(key, route))?.isLeader === true;
    return mode !== "local" || claimedOf(keysOfAll(chain)).every(isLedHere) ? mode : "read";
  }

  /** Whether those that are ready wait a moment for clients that were answered just now, and are about to ask again. */
  #waitsForClients({ members: ready, isFull }: Ready, grant: Grant | undefined): boolean {
    const mayWait = grant === undefined && !isFull && !ready.some(({ wasReady }) => wasReady);
    if (mayWait && this.#clients.mustWait(ready, this.#queued)) return true;
    if (ready.some(({ wasReady }) => !wasReady)) this.#clients.onLeft(ready);
    for (const one of ready) one.wasReady = true;
    return false;
  }

  /** Whether others wait for the chain, and for a round that is under way: when that is over, all go together. */
  #waitsForCompany(chain: readonly Queued[], awaited: ClaimSet): boolean {
    if (awaited.isEmpty || chain.some(({ gathering }) => gathering === "over")) return false;
    if (!chain.some((one) => awaited.meets(one))) return false;
    const begun = chain.filter(({ gathering }) => gathering === "not begun");
    if (begun.length === 0) return true;
    for (const one of begun) one.gathering = "under way";
    this.#host.clock.after(GATHERING_MS, () => {
      for (const one of begun) one.gathering = "over";
      this.#wake();
    });
    return true;
  }

  /** The claims of those that wait for somebody are added to `awaited`. Those whose time is over are answered. */
  #takeReady(awaited: ClaimSet): Ready {
    const nowMs = this.#host.clock.monotonicMs();
    this.#noteLongRuns();
    this.#queued = this.#queued.filter(({ isAnswered }) => !isAnswered);
    const failing = ClaimSet.of(this.#queued.filter(hasFailed));
    const members: Queued[] = [];
    let keyCount = 0;
    let isFull = false;
    for (const queued of this.#queued) {
      if (queued.isRunning || !this.#isInTime(queued, nowMs, failing) || awaited.has(queued.sender)) continue;
      if (isFull) this.#wake();
      else if (this.#busy.meets(queued) || awaited.meets(queued)) awaited.add(queued);
      else {
        keyCount += Math.min(queued.keys.length, CLAIMED_KEYS_MAX);
        isFull = members.push(queued) === STARTED_MAX || keyCount >= STARTED_KEYS_MAX;
      }
    }
    this.#moved = new ClaimSet();
    return { members, isFull };
  }

  /** A long run has a limit of its own: whoever waits for it, or for those who do, is not stuck. */
  #noteLongRuns(): void {
    const behindLong = new ClaimSet();
    for (const one of this.#queued) {
      const isLongRun = runsLong(one) && (one.isRunning || one.isAnswered);
      if (!isLongRun && !behindLong.meets(one)) continue;
      behindLong.add(one);
      this.#moved.add(one);
    }
  }

  /** `failing`: of those that have been tried in vain. */
  #isInTime(queued: Queued, nowMs: number, failing: ClaimSet): boolean {
    const moved = this.#moved;
    if (moved.has(queued.sender)) queued.sinceMs = nowMs;
    else if (moved.meets(queued)) {
      queued.sinceMs = nowMs;
      moved.add(queued);
    }
    const { isPlain, place, route } = queued.transaction;
    const { requestTimeoutMs, deadlines } = this.#host.requests;
    const isAlone = isPlain && !place.isAmongScripts;
    const limitMs = isAlone ? lockedTimeoutMs(requestTimeoutMs) : WAITED_TIMEOUTS * requestTimeoutMs;
    const deadlineMs = queued.sinceMs + limitMs;
    if (nowMs <= deadlineMs || !deadlines.isOver(route.keyspace.id, deadlineMs)) return true;
    // The node is only busy: others get through, and nothing that it waits for has failed.
    if (this.#committedMs > queued.sinceMs && !failing.meets(queued)) {
      queued.sinceMs = this.#committedMs;
      return true;
    }
    this.#answer(queued, queued.refusal ?? alwaysChanged());
    this.#wake();
    return false;
  }

  #isAwaited(running: QueuedTransaction): boolean {
    const claims = ClaimSet.of([running]);
    for (const one of this.#queued) {
      if (one.isRunning || one.isAnswered || !claims.meets(one)) continue;
      if (!one.transaction.hasClientLeft) return true;
      // Whoever waits for this one waits for both.
      claims.add(one);
    }
    return false;
  }

  #runContended(chain: readonly Queued[]): void {
    const delivery = this.#contention.hasRival(chain) ? this.#host.shipper.ship(chain) : undefined;
    if (delivery === undefined) {
      this.#awaitLatch(chain);
      return;
    }
    // The receiver puts those on the same keys in order.
    const senders = new ClaimSet();
    for (const { sender } of chain) senders.addSender(sender);
    const giveBack = this.#take(chain, senders);
    const release = (): void => {
      giveBack();
      this.#wake();
    };
    delivery.then(
      (end) => {
        if (end !== "declined") this.#onDelivered(chain, end);
        release();
      },
      (error: unknown) => this.#onError(chain, asReply(error), release),
    );
  }

  #onDelivered(chain: readonly Queued[], { replies, hasRival }: Delivered): void {
    if (hasRival) this.#contention.onRival(keysOfAll(chain));
    this.#onCommitted(chain);
    for (const [i, member] of chain.entries()) this.#answer(member, replies[i]);
  }

  /** Whoever has come meanwhile goes into the same round. */
  #awaitLatch(chain: readonly Queued[]): void {
    const [first] = chain;
    const keys = keysOfAll(chain).slice(0, LATCHED_KEYS_MAX);
    const giveBack = this.#take(chain);
    const onGranted = (latch: Latch): void => {
      if (latch.hasWaited) this.#contention.onRival(keys);
      giveBack();
      this.#beginRounds({ to: first, latch });
    };
    this.#host.latches.acquire(latchNames(first.transaction.route.keyspace.id, keys), onGranted);
  }

  #runChain(members: readonly Queued[], mode: ReadMode, latch: Latch | undefined): void {
    const { keyspace } = members[0].transaction.route;
    if (latch?.hasWaited === true) this.#host.homes.countInTurn(keyspace.id, members.length);
    this.#follow({ members, verdict: new TransactionRound(this.#host, members).runChain(mode) }, latch);
  }

  /** Nobody else has their claims until the function is called that it returns. */
  #take(members: readonly Queued[], claims = ClaimSet.of(members)): () => void {
    for (const member of members) member.isRunning = true;
    this.#busy.take(claims);
    return () => {
      for (const member of members) member.isRunning = false;
      this.#busy.giveBack(claims);
    };
  }

  // --- What becomes of rounds ---

  #follow({ members, verdict }: Bundle<Queued>, latch: Latch | undefined): void {
    const giveBack = this.#take(members);
    const release = () => {
      latch?.release();
      giveBack();
      this.#wake();
    };
    verdict.then(
      (end) => {
        if (end === "conflict" && latch !== undefined) this.overrun.onLost(claimedOf(keysOfAll(members)));
        this.#onEnd(members, end, release);
      },
      (error: unknown) => this.#onError(members, asReply(error), release),
    );
  }

  #onEnd(members: readonly Queued[], end: Verdict, release: () => void): void {
    if (end === "conflict") {
      this.#onConflict(members, release);
      return;
    }
    const done = members.slice(0, end.done);
    const keys = claimedOf(keysOfAll(done));
    for (const member of done) this.#answer(member, end.unknown ?? member.reply);
    this.#host.commits.whenEnded(keys, () => {
      if (end.unknown === undefined) this.#onCommitted(done);
      release();
    });
  }

  #onCommitted(members: readonly Queued[]): void {
    for (const member of members) this.#moved.add(member);
    if (members.length > 0) this.#committedMs = this.#host.clock.monotonicMs();
  }

  #onConflict(members: readonly Queued[], release: () => void): void {
    for (const member of members) {
      member.conflicts += 1;
      // Its own run does not count as a wait.
      if (runsLong(member) && member.conflicts === 1) member.sinceMs = this.#host.clock.monotonicMs();
      const needsLocks = member.isDear || member.conflicts >= LOCKED_FROM;
      member.mode = needsLocks && member.transaction.isKnownToAll ? "locked" : "read";
      this.#contention.onConflict(member, member.conflicts);
      // An `MSETNX` has stopped at the first key that it found. It would fetch the others one by one.
      const { transaction } = member;
      if (transaction.isPlain && transaction.isLong) member.keys = transaction.namedKeys();
    }
    if (members[0].conflicts === 1) release();
    else this.#host.commits.afterPause(release);
  }

  /** Nothing was carried out. */
  #onError(members: readonly Queued[], error: MinikeyError, release: () => void): void {
    if (error instanceof TornRun) {
      this.#onTorn(members[0], release);
      return;
    }
    for (const member of members) member.refusal = error;
    if (error.code === "CONFLICT") {
      for (const member of members) member.membersMax = Math.ceil(members.length / PARTS_AFTER_LOCK);
      this.#onConflict(members, release);
      return;
    }
    for (const member of members) {
      if (members.length === 1) this.#answer(member, error);
      member.membersMax = Math.ceil(members.length / 2);
      member.mode = "read";
    }
    release();
  }

  #onTorn(member: Queued, release: () => void): void {
    member.wasTorn = true;
    member.mode = "read";
    // Its run counts as no wait, neither for it nor for those behind it.
    this.#moved.add(member);
    release();
  }

  #answer(queued: Queued, reply: Reply): void {
    queued.isAnswered = true;
    queued.transaction.place.end();
    queued.transaction.onReply(reply);
  }
}

const isShort = (chain: readonly Queued[]): boolean =>
  chain.length <= SHORT_CHAIN_MAX && !chain[0].transaction.isLong;

const hasFailed = ({ conflicts, refusal }: Queued): boolean => conflicts > 0 || refusal !== undefined;

/** Under locks it would have less time, and keep others out meanwhile. */
const runsLong = ({ isHeavy, transaction }: Queued): boolean => isHeavy || transaction.isLong;

/** The same for those that can be in one round. */
const kindOf = ({ transaction: { route } }: Queued): number =>
  2 * route.keyspace.id + (route.level === "all" ? 1 : 0);

/** The surest that one of them needs. */
const modeOf = (chain: readonly Queued[]): ReadMode =>
  READ_MODES.findLast((mode) => chain.some((member) => member.mode === mode)) ?? "local";

const roomOf = ({ transaction, membersMax }: Queued): number => (transaction.isLong ? 1 : membersMax);

/** As many from the start of a chain as can be in one round. */
function alikeAtFirst(chain: readonly Queued[]): readonly Queued[] {
  if (chain.length === 1) return chain;
  const kind = kindOf(chain[0]);
  const end = chain.findIndex(
    (queued, i) => i >= Math.min(roomOf(chain[0]), roomOf(queued)) || kindOf(queued) !== kind,
  );
  return end === -1 ? chain : chain.slice(0, end);
}

const alwaysChanged = (): MinikeyError =>
  new MinikeyError("CONFLICT", "the keys were changed by others at the same time, again and again");
