/** What transactions guard that list keys, and how they take turns with each other and with writers (docs/adr/0042). */
import type { Key } from "../../../core/bytes.js";
import { pause } from "../../../core/pause.js";
import type { Clock } from "../../../ports/clock.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { LATCH_MS } from "../../latches/latch-table.js";
import type { Latch, Latches } from "../../latches/latches.js";
import type { Requests } from "../requests.js";
import type { CommitPace } from "./commit-pace.js";
import type { Part } from "./transaction-parts.js";

/** The keys that begin with any of these. None begins with another. */
export type Prefixes = readonly Key[];

export const NO_PREFIXES: Prefixes = [];

/** Each goes into the log of every partition, and is compared with every write. Beyond these, more keys are guarded. */
const PREFIXES_MAX = 64;
const PREFIX_BYTES_MAX = 128;
/** Of one transaction, which finds them one by one, and takes a new guard for each. */
const OWN_PREFIXES_MAX = 2;
/** Between two guards. */
const REST_MS_MAX = 500;

export const covers = (prefixes: Prefixes, key: Key): boolean => prefixes.some((one) => key.startsWith(one));

/** Those that cover both. */
export function joinPrefixes(some: Prefixes, more: readonly Key[], countMax = PREFIXES_MAX): Prefixes {
  let all = some;
  for (const prefix of more.map((one) => one.slice(0, PREFIX_BYTES_MAX))) {
    if (!covers(all, prefix)) all = [...all.filter((one) => !one.startsWith(prefix)), prefix];
    if (all.length > countMax) all = [all.reduce(commonStart)];
  }
  return all;
}

/** Those of a transaction that is found to list these keys, too. */
export const widened = (own: Prefixes, prefix: Key): Prefixes =>
  joinPrefixes(own, [prefix], OWN_PREFIXES_MAX);

function commonStart(a: Key, b: Key): Key {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}

/**
 * Whether a guard is in the way of one of these writes, as far as this node knows. Every partition has every guard, so any replica
 * here speaks for those that are elsewhere.
 */
export function meetsGuard(
  parts: readonly Part[],
  { keyspace }: Route,
  requests: Pick<Requests, "replica">,
): boolean {
  let standIn: ReturnType<Requests["replica"]>;
  for (let i = 0; i < keyspace.partitions && standIn === undefined; i += 1)
    standIn = requests.replica(groupIn(keyspace, i));
  return parts.some(({ group, writes }) => {
    const transactions = (requests.replica(group) ?? standIn)?.machine.transactions;
    return (
      transactions?.hasGuards === true && writes.some(({ key }) => transactions.guardOf(key) !== undefined)
    );
  });
}

/**
 * The guards of one keyspace, one after the other. Behind each the next waits for as long as it has taken: without a pause
 * they would keep writes out for good.
 */
export class GuardTurns {
  readonly #clock: Clock;
  readonly #latches: Pick<Latches, "acquire">;
  readonly #pace: Pick<CommitPace, "stretch">;
  /** Behind this node's last guard, which may have outlasted its latch. */
  #restEndMs = 0;

  constructor(clock: Clock, latches: Pick<Latches, "acquire">, pace: Pick<CommitPace, "stretch">) {
    this.#pace = pace;
    this.#clock = clock;
    this.#latches = latches;
  }

  /** Until it is this node's turn. Resolves with what to call when the guard is over. */
  async begin({ keyspace }: Route): Promise<() => void> {
    const clock = this.#clock;
    const leftMs = this.#restEndMs - clock.monotonicMs();
    if (leftMs > 0) await pause(clock, leftMs);
    const latch = await new Promise<Latch>((resolve) => {
      // Those of keys have a space in their names.
      this.#latches.acquire([`${keyspace.id}`], resolve, Math.round(LATCH_MS * this.#pace.stretch));
    });
    const sinceMs = clock.monotonicMs();
    return () => {
      const restMs = Math.min(clock.monotonicMs() - sinceMs, REST_MS_MAX);
      this.#restEndMs = clock.monotonicMs() + restMs;
      clock.after(restMs, () => latch.release());
    };
  }
}
