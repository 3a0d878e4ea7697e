/** What transactions guard that list keys, and how they take turns with each other and with writers (docs/adr/0042). */
import type { Key } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { Route } from "../cluster/router.js";
import type { Latch, Latches } from "../latches/latches.js";

/** The keys that begin with any of these. None begins with another. */
export type Prefixes = readonly Key[];

export const NO_PREFIXES: Prefixes = [];

/** Each goes into the log of every partition, and is compared with every write. Beyond these, more keys are guarded. */
const PREFIXES_MAX = 64;
const PREFIX_BYTES_MAX = 128;
/** Between two guards; a latch lasts a second. */
const REST_MS_MAX = 500;

export const covers = (prefixes: Prefixes, key: Key): boolean => prefixes.some((one) => key.startsWith(one));

/** Those that cover both. */
export function joinPrefixes(some: Prefixes, more: readonly Key[]): Prefixes {
  let all = some;
  for (const prefix of more.map((one) => one.slice(0, PREFIX_BYTES_MAX))) {
    if (!covers(all, prefix)) all = [...all.filter((one) => !one.startsWith(prefix)), prefix];
    if (all.length > PREFIXES_MAX) all = [all.reduce(commonStart)];
  }
  return all;
}

function commonStart(a: Key, b: Key): Key {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}

export interface GuardHost {
  readonly clock: Clock;
  readonly latches: Pick<Latches, "acquire">;
}

/**
 * Until no other guard of the keyspace is under way, on any node. Resolves with what to call when this one is over. The next
 * then waits for as long as this one has taken: one right behind the other would keep writes out for good.
 */
export async function awaitGuardTurn(
  { clock, latches }: GuardHost,
  { keyspace }: Route,
): Promise<() => void> {
  const latch = await new Promise<Latch>((resolve) => {
    // Those of keys have a space in their names.
    latches.acquire([`${keyspace.id}`], resolve);
  });
  const sinceMs = clock.monotonicMs();
  return () => {
    clock.after(Math.min(clock.monotonicMs() - sinceMs, REST_MS_MAX), () => latch.release());
  };
}
