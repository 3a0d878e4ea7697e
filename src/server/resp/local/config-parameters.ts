/**
 * Redis's parameters as they are here. `kind` reads a value as `CONFIG SET` gives it, with Redis's errors for one that
 * it could never have. Source: Redis 7.0, `config.c`, `util.c` (`memtoull`).
 */
import {
  formatEventClasses,
  INVALID_CLASS,
  parseEventClasses,
} from "../../../commands/events/event-classes.js";
import { REBALANCE_PACES, type RebalancePace } from "../../../node/protocol/database.js";
import { NUMBERS_ALWAYS } from "../../../node/protocol/select-number.js";
import { KEEP_ALIVE_SECONDS } from "../../../platform/tcp-options.js";
import type { LocalServices } from "./services.js";

/** The value as `CONFIG GET` would show it. */
type Parsed = { readonly value: string } | { readonly problem: string };

interface Kind {
  parse(text: string): Parsed;
}

export interface Parameter {
  readonly kind: Kind;
  readonly value: (services: LocalServices) => string;
  /** Completes "it is always … here:". */
  readonly why: string;
  /** Why this node cannot take a value that its `kind` allows. */
  readonly problemWith?: (services: LocalServices, value: string) => string | undefined;
  /** Left out where nothing can change it. It cannot fail: others may have been set before it. */
  readonly set?: (services: LocalServices, value: string) => void;
  /** In place of `set`, for what the cluster keeps. Rejects with `MinikeyError`. */
  readonly setInCluster?: (services: LocalServices, value: string) => Promise<void>;
  /** Redis sets it at the start alone. */
  readonly isImmutable: boolean;
}

const INT32_MAX = 2 ** 31 - 1;
const INT64_MAX = 2n ** 63n - 1n;

const TEXT: Kind = { parse: (value) => ({ value }) };

const YES_OR_NO: Kind = {
  parse: (text) => {
    const value = text.toLowerCase();
    return value === "yes" || value === "no" ? { value } : { problem: "argument must be 'yes' or 'no'" };
  },
};

const oneOf = (...values: string[]): Kind => ({
  parse: (text) => {
    const value = text.toLowerCase();
    if (values.includes(value)) return { value };
    return { problem: `argument(s) must be one of the following: ${values.join(", ")}` };
  },
});

/** The time to read a `BigInt` grows faster than its digits: millions of them would hold the node for seconds. */
const NUMBER_LENGTH_MAX = 128;

const matchNumber = (pattern: RegExp, text: string): RegExpExecArray | null =>
  text.length > NUMBER_LENGTH_MAX ? null : pattern.exec(text);

const integer = (min: number, max: number | bigint): Kind => ({
  parse: (text) => {
    if (!matchNumber(/^-?[0-9]+$/, text)) return { problem: "argument couldn't be parsed into an integer" };
    return inRange(BigInt(text), min, max);
  },
});

function inRange(value: bigint, min: number, max: number | bigint): Parsed {
  if (value >= BigInt(min) && value <= BigInt(max)) return { value: `${value}` };
  return { problem: `argument must be between ${min} and ${max} inclusive` };
}

const UNITS: ReadonlyMap<string, bigint> = new Map([
  ["", 1n],
  ["b", 1n],
  ["k", 1_000n],
  ["kb", 1_024n],
  ["m", 1_000_000n],
  ["mb", 1_048_576n],
  ["g", 1_000_000_000n],
  ["gb", 1_073_741_824n],
]);

/** `100mb`, in bytes. */
const memory = (min = 0, max = 2n ** 64n - 1n): Kind => ({
  parse: (text) => {
    const [, digits, unit] = matchNumber(/^([0-9]+)([a-z]*)$/i, text) ?? [];
    const factor = digits === undefined ? undefined : UNITS.get(unit.toLowerCase());
    if (factor === undefined) return { problem: "argument must be a memory value" };
    return inRange(BigInt(digits) * factor, min, max);
  },
});

/** Gives the canonical form, which keeps the `n` that `CONFIG GET` hides beside `A`. */
const EVENT_CLASSES: Kind = {
  parse: (text) => {
    const value = parseEventClasses(text);
    if (value === undefined) return { problem: INVALID_CLASS };
    return value.includes("m") ? { problem: NO_KEY_MISSES } : { value };
  },
};

const NO_KEY_MISSES = "key-miss events ('m') are not supported: only writes are notified";

// --- Table ---

const AT_START = "it is chosen when the node starts";
const NO_EVICTION = "the data lies on disk, and no key is ever evicted";
const ALL_ON_DISK = "every write is on disk before it is answered";
const ANY_WRITE = "every node takes every write";

const fixed = (kind: Kind, value: string, why: string): Parameter => ({
  kind,
  value: () => value,
  why,
  isImmutable: false,
});
const chosen = (kind: Kind, value: Parameter["value"]): Parameter => ({
  kind,
  value,
  why: AT_START,
  isImmutable: false,
});
const immutable = (value: Parameter["value"]): Parameter => ({
  kind: TEXT,
  value,
  why: AT_START,
  isImmutable: true,
});

/** The greatest value, which stands for "no limit", is rounded up as a `number`: `CONFIG SET` would not take that back. */
const showInteger = (value: number): string => `${value > INT64_MAX ? INT64_MAX : BigInt(value)}`;

/** A number that holds until the node ends. */
const settable = (
  kind: Kind,
  value: (services: LocalServices) => number,
  set: (services: LocalServices, value: number) => void,
): Parameter => ({
  kind,
  value: (services) => showInteger(value(services)),
  why: AT_START,
  set: (services, text) => set(services, Number(text)),
  isImmutable: false,
});

const countDatabases = ({ database }: LocalServices): string =>
  `${Math.max(NUMBERS_ALWAYS, ...database.status().keyspaces.map(({ number }) => number + 1))}`;

const POLICIES = [
  ...["volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"],
  ...["allkeys-lru", "allkeys-lfu", "allkeys-random", "noeviction"],
];

export const CONFIG_PARAMETERS: ReadonlyMap<string, Parameter> = new Map<string, Parameter>([
  [
    "acllog-max-len",
    settable(
      integer(0, INT64_MAX),
      ({ access }) => access.denials.lengthMax,
      ({ access }, length) => {
        access.denials.lengthMax = length;
      },
    ),
  ],
  ["appendfsync", fixed(oneOf("everysec", "always", "no"), "always", ALL_ON_DISK)],
  ["appendonly", fixed(YES_OR_NO, "yes", ALL_ON_DISK)],
  ["bind", chosen(TEXT, ({ host }) => host)],
  ["cluster-enabled", immutable(() => "yes")],
  ["databases", immutable(countDatabases)],
  ["enable-debug-command", immutable(() => "no")],
  ["enable-module-command", immutable(() => "no")],
  ["io-threads", immutable(() => "1")],
  [
    "latency-monitor-threshold",
    settable(
      integer(0, INT64_MAX),
      ({ latency }) => latency.thresholdMs,
      ({ latency }, thresholdMs) => {
        latency.thresholdMs = thresholdMs;
      },
    ),
  ],
  ["latency-tracking", fixed(YES_OR_NO, "yes", "it costs next to nothing")],
  [
    "maxclients",
    {
      ...chosen(integer(1, 2 ** 32 - 1), ({ clientLimit }) => `${clientLimit.max}`),
      set: ({ clientLimit }, value) => {
        clientLimit.max = Number(value);
      },
      problemWith: ({ clientLimit }, value) => {
        if (Number(value) <= clientLimit.possible) return undefined;
        const possible = `try with ${clientLimit.possible}`;
        return `The operating system is not able to handle the specified number of clients, ${possible}`;
      },
    },
  ],
  ["maxmemory", fixed(memory(), "0", NO_EVICTION)],
  ["maxmemory-policy", fixed(oneOf(...POLICIES), "noeviction", NO_EVICTION)],
  [
    "notify-keyspace-events",
    {
      ...chosen(EVENT_CLASSES, ({ database }) => formatEventClasses(database.notifications.classes)),
      setInCluster: async ({ database }, classes) => await database.notifications.set(classes),
    },
  ],
  ["port", chosen(integer(0, 65_535), (services) => `${services.port()}`)],
  ["proto-max-bulk-len", chosen(memory(1_048_576, INT64_MAX), ({ valueBytesMax }) => `${valueBytesMax}`)],
  // MinikeyDB's own.
  [
    "rebalance-pace",
    {
      ...chosen(oneOf(...REBALANCE_PACES), ({ database }) => database.members.rebalancePace),
      setInCluster: async ({ database }, pace) =>
        await database.members.setRebalancePace(pace as RebalancePace),
    },
  ],
  ["replica-read-only", fixed(YES_OR_NO, "no", ANY_WRITE)],
  [
    "requirepass",
    {
      ...fixed(TEXT, "", "passwords are set by ACL SETUSER default >PASSWORD"),
      // It reads as empty beside a password, too: only a verifier of that is kept.
      problemWith: ({ access }) =>
        access.needsPassword ? "the password is removed by ACL SETUSER default on nopass" : undefined,
    },
  ],
  ["save", fixed(TEXT, "", ALL_ON_DISK)],
  // The old name of `replica-read-only`, which clients ask for.
  ["slave-read-only", fixed(YES_OR_NO, "no", ANY_WRITE)],
  [
    "slowlog-log-slower-than",
    settable(
      integer(-1, INT64_MAX),
      ({ slowLog }) => slowLog.slowerThanUs,
      ({ slowLog }, durationUs) => {
        slowLog.slowerThanUs = durationUs;
      },
    ),
  ],
  [
    "slowlog-max-len",
    settable(
      integer(0, INT64_MAX),
      ({ slowLog }) => slowLog.lengthMax,
      ({ slowLog }, length) => {
        slowLog.lengthMax = length;
      },
    ),
  ],
  [
    "tcp-keepalive",
    fixed(integer(0, INT32_MAX), `${KEEP_ALIVE_SECONDS}`, "a vanished client is found by then"),
  ],
  [
    "timeout",
    {
      ...chosen(integer(0, INT32_MAX), ({ settings }) => `${settings.idleSecondsMax}`),
      set: ({ settings }, value) => {
        settings.idleSecondsMax = Number(value);
      },
    },
  ],
]);
