/**
 * Transactions that read, in the order in which they came to this node. At the end of a turn all that wait for nobody go into
 * rounds (transaction-round.ts). Were two on the same key tried side by side, one would have read what is no longer so.
 *
 * - A transaction waits for rounds that have one of its keys, or an earlier transaction of its connection, and for those before it
 *   that wait for the same. It waits for nobody else: a partition without a leader holds up only who wants it.
 * - The longer a round takes, the more go into the next one.
 * - When others were faster, which are then on other nodes or write without reading, it keeps its place and is tried with surer
 *   means (`ReadMode`).
 */
import type { Reply } from "../../commands/reply.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { asReply } from "../protocol/refusal.js";
import type { TransactionPlace } from "../protocol/transaction-place.js";
import { connected, groupedBy } from "./connected.js";
import {
  type Claim,
  claimsOf,
  keysOfAll,
  type QueuedTransaction,
  READ_MODES,
  type Transaction,
} from "./queued-transaction.js";
import { unknownOutcome } from "./transaction-commits.js";
import { type Bundle, type RoundHost, TransactionRound, type Verdict } from "./transaction-round.js";
import type { TurnWork } from "./turn-work.js";
import { STEPS_GRACE_MS, within } from "./within.js";

interface Queued extends QueuedTransaction {
  readonly answer: (reply: Reply) => void;
  isRunning: boolean;
  /** Times that others were faster. */
  conflicts: number;
  /** When it came, or when one that it waits for was committed last. */
  sinceMs: number;
  /** What it is told when its time is over. */
  refusal: MinikeyError | undefined;
}

/** Begun in one turn. */
const STARTED_MAX = 1024;
/** A longer chain has a round of its own, which may take several turns. */
const SHORT_CHAIN_MAX = 16;
/** Conflicts after which the keys are locked first. */
const FREE_TRIES_MAX = 2;
/** In times of a request, for which a transaction waits while nothing ahead of it moves. Abandoned locks go sooner. */
const WAITED_TIMEOUTS = 4;

export class TransactionQueue implements TurnWork {
  isAwake = false;
  readonly #host: RoundHost;
  /** In their order; those that run, too. */
  readonly #queued = new Map<TransactionPlace, Queued>();
  /** By how many rounds each is had. */
  readonly #busy = new Map<Claim, number>();
  /** Of those that were committed since the last turn. */
  readonly #moved = new Set<Claim>();

  constructor(host: RoundHost) {
    this.#host = host;
  }

  /** The transaction's reply, or why there is none. */
  async run(transaction: Transaction): Promise<Reply> {
    const { place } = transaction;
    while (!place.mayBeTried(this)) await place.change();
    const { previous } = place;
    return await new Promise((answer) => {
      this.#queued.set(place, {
        transaction,
        sender: (previous && this.#queued.get(previous)?.sender) ?? place,
        keys: new Set(transaction.keys),
        mode: "local",
        isAlone: false,
        reply: null,
        answer,
        isRunning: false,
        conflicts: 0,
        sinceMs: this.#host.clock.monotonicMs(),
        refusal: undefined,
      });
      place.keepCompany(this);
      this.#wake();
    });
  }

  #wake(): void {
    if (this.#queued.size > 0) this.#host.requests.wakeReader(this);
    else this.#moved.clear();
  }

  /** At the end of a turn. The replicas here first apply what they have heard in it, such as the end of the last round. */
  flush(): void {
    this.#host.clock.atTurnEnd(() => this.#beginRounds());
  }

  #beginRounds(): void {
    const local: Queued[] = [];
    for (const chain of connected(this.#takeReady(), claimsOf).map(alikeAtFirst)) {
      const mode = READ_MODES.findLast((one) => chain.some((member) => member.mode === one)) ?? "local";
      if (mode === "local" && chain.length <= SHORT_CHAIN_MAX) local.push(...chain);
      else this.#follow({ members: chain, verdict: new TransactionRound(this.#host, chain).runChain(mode) });
    }
    for (const members of groupedBy(local, kindOf)) {
      const bundles = new TransactionRound(this.#host, members).runAtOnce((key) => this.#busy.has(key));
      for (const bundle of bundles) this.#follow(bundle);
      if (members.some(({ isRunning }) => !isRunning)) this.#wake();
    }
  }

  /** Those that wait for nobody. Those whose time is over are answered. */
  #takeReady(): Queued[] {
    const nowMs = this.#host.clock.monotonicMs();
    const ready: Queued[] = [];
    const awaited = new Set<Claim>();
    const isTaken = (claim: Claim) => this.#busy.has(claim) || awaited.has(claim);
    for (const queued of this.#queued.values()) {
      if (queued.isRunning || !this.#isInTime(queued, nowMs) || awaited.has(queued.sender)) continue;
      if (ready.length === STARTED_MAX) {
        this.#wake();
        continue;
      }
      const claims = claimsOf(queued);
      if (claims.some(isTaken)) for (const claim of claims) awaited.add(claim);
      else ready.push(queued);
    }
    this.#moved.clear();
    return ready;
  }

  #isInTime(queued: Queued, nowMs: number): boolean {
    const moved = this.#moved;
    if (moved.size > 0 && (moved.has(queued.sender) || [...queued.keys].some((key) => moved.has(key)))) {
      queued.sinceMs = nowMs;
      moved.add(queued.sender);
    }
    const timeouts = queued.transaction.isKnownToAll ? WAITED_TIMEOUTS : 1;
    if (nowMs - queued.sinceMs <= timeouts * this.#host.requests.requestTimeoutMs) return true;
    this.#answer(queued, queued.refusal ?? alwaysChanged());
    return false;
  }

  // --- What becomes of rounds ---

  #follow({ members, verdict }: Bundle<Queued>): void {
    const { clock, requests } = this.#host;
    const claims = new Set(members.flatMap(claimsOf));
    this.#count(claims, 1);
    for (const member of members) member.isRunning = true;
    const release = () => {
      for (const member of members) member.isRunning = false;
      this.#count(claims, -1);
      this.#wake();
    };
    within(clock, requests.requestTimeoutMs + STEPS_GRACE_MS, verdict).then(
      (end) => this.#onEnd(members, end ?? unknownOutcome(), release),
      (error: unknown) => this.#onEnd(members, asReply(error), release),
    );
  }

  #onEnd(members: readonly Queued[], end: Verdict | MinikeyError, release: () => void): void {
    if (end === "conflict") this.#onConflict(members, release);
    else if (end instanceof MinikeyError) this.#onError(members, end, release);
    else {
      const done = members.slice(0, end.done);
      const keys: readonly Key[] = keysOfAll(done);
      for (const member of done) this.#answer(member, member.reply);
      this.#host.commits.whenFree(keys, () => {
        for (const claim of [...keys, ...done.map(({ sender }) => sender)]) this.#moved.add(claim);
        release();
      });
    }
  }

  #onConflict(members: readonly Queued[], release: () => void): void {
    for (const member of members) {
      member.conflicts += 1;
      member.mode = member.conflicts >= FREE_TRIES_MAX && member.transaction.isKnownToAll ? "locked" : "read";
    }
    // The first time it may have been a replica that lags.
    if (members[0].conflicts === 1) release();
    else this.#host.commits.afterPause(release);
  }

  #onError(members: readonly Queued[], error: MinikeyError, release: () => void): void {
    for (const member of members) member.refusal = error;
    if (error.code === "CONFLICT") {
      this.#onConflict(members, release);
      return;
    }
    for (const member of members) {
      if (error.outcome === "unknown" || members.length === 1) this.#answer(member, error);
      member.isAlone = true;
      member.mode = "read";
    }
    release();
  }

  #answer({ transaction, answer }: Queued, reply: Reply): void {
    this.#queued.delete(transaction.place);
    transaction.place.end();
    answer(reply);
  }

  #count(claims: ReadonlySet<Claim>, change: number): void {
    for (const claim of claims) {
      const count = (this.#busy.get(claim) ?? 0) + change;
      if (count === 0) this.#busy.delete(claim);
      else this.#busy.set(claim, count);
    }
  }
}

/** The same for those that can be in one round. */
const kindOf = ({ transaction: { route } }: Queued): string => `${route.keyspace.id} ${route.level}`;

/** As many from the start of a chain as can be in one round. */
function alikeAtFirst(chain: readonly Queued[]): readonly Queued[] {
  if (chain.length === 1 || chain[0].isAlone) return chain.slice(0, 1);
  const kind = kindOf(chain[0]);
  const end = chain.findIndex((queued) => queued.isAlone || kindOf(queued) !== kind);
  return end === -1 ? chain : chain.slice(0, end);
}

const alwaysChanged = (): MinikeyError =>
  new MinikeyError("CONFLICT", "the keys were changed by others at the same time, again and again");
