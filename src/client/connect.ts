/** `connect`: a client of a running cluster. */
import { MinikeyError } from "../core/errors.js";
import { type ParsedUrl, parseAddressOrUrl } from "./address.js";
import { Client } from "./client.js";
import { FailoverChannel } from "./failover-channel.js";
import { readLimit } from "./limit-options.js";
import type { Password } from "./login.js";
import { type TlsOptions, tlsConnector } from "./tls.js";
import { type ClientWorld, systemWorld } from "./world.js";

export interface ConnectOptions {
  /** `default` when there is a password alone. */
  readonly username?: string;
  /** Or a function that is asked for it at each connection, so that it may change. */
  readonly password?: Password;
  /** True, or the options of Node.js's `tls.connect`: `ca`, `cert`, `key`, `servername` and others. */
  readonly tls?: boolean | TlsOptions;
  /** Name or number; `default` when absent. */
  readonly keyspace?: string | number;
  /** From call to answer, retries included; 10,000 ms when absent. */
  readonly timeoutMs?: number;
  /** To connect and be greeted by one node; 2,000 ms when absent. */
  readonly connectTimeoutMs?: number;
  /** A node that owes an answer and gives no sign of life for this long is left for the next; 4,000 ms when absent. */
  readonly stallMs?: number;
  /** Calls that may wait in this client; beyond, they reject with `OVERLOADED`. 262,144 when absent. */
  readonly pendingMax?: number;
  /**
   * Number writes of one key, so that they are sent again after a lost connection and still apply once. True
   * when absent; false for servers that do not know `ONCE`, such as a plain Redis.
   */
  readonly session?: boolean;
}

/** Of all clients, however they reach the node. */
export const DEFAULTS = {
  timeoutMs: 10_000,
  connectTimeoutMs: 2_000,
  stallMs: 4_000,
  pendingMax: 262_144,
  session: true,
};

/**
 * A client of the cluster with nodes at `addresses` (`host:port`, or a URL: `redis://user:password@host:port/keyspace`,
 * `rediss://…` for TLS): it uses the first that answers, and the next when that one is lost. Connects with the first
 * call. Throws `BAD_REQUEST` for what is not an address, and for certificates that cannot be used.
 */
export function connect(addresses: string | readonly string[], options: ConnectOptions = {}): Client {
  return new Client(openChannel(addresses, options));
}

/** The channel of `connect`, for tools that speak commands rather than methods, and for other worlds. */
export function openChannel(
  addresses: string | readonly string[],
  options: ConnectOptions = {},
  world?: ClientWorld,
): FailoverChannel {
  const texts = typeof addresses === "string" ? addresses.split(",") : addresses;
  const parsed = texts.map(parseAddressOrUrl);
  if (parsed.length === 0) throw new MinikeyError("BAD_REQUEST", "connect needs at least one address");
  const urls = sharedParts(parsed);
  const tls = options.tls ?? urls.tls ?? false;
  if (tls === false && urls.tls === true) {
    throw new MinikeyError("BAD_REQUEST", "rediss:// asks for TLS, and tls: false for none");
  }
  return new FailoverChannel(
    parsed.map((one) => one.address),
    {
      username: options.username ?? urls.username,
      password: options.password ?? urls.password,
      keyspace: options.keyspace ?? urls.keyspace,
      timeoutMs: readLimit("timeoutMs", options.timeoutMs, DEFAULTS.timeoutMs),
      connectTimeoutMs: readLimit("connectTimeoutMs", options.connectTimeoutMs, DEFAULTS.connectTimeoutMs),
      stallMs: readLimit("stallMs", options.stallMs, DEFAULTS.stallMs),
      pendingMax: readLimit("pendingMax", options.pendingMax, DEFAULTS.pendingMax),
      session: options.session ?? DEFAULTS.session,
    },
    world ??
      (tls === false ? systemWorld() : { ...systemWorld(), usesTls: true, connect: tlsConnector(tls) }),
  );
}

/** What URLs say besides addresses holds for all nodes: it stands in one of them, or is the same in each. */
export function sharedParts(parsed: readonly ParsedUrl[]): Omit<ParsedUrl, "address"> {
  const shared: Record<string, string | boolean> = {};
  for (const name of ["tls", "username", "password", "keyspace"] as const) {
    for (const { [name]: value } of parsed) {
      if (value === undefined) continue;
      if ((shared[name] ??= value) !== value) {
        const what = name === "tls" ? "use of TLS (redis:// and rediss://)" : name;
        throw new MinikeyError("BAD_REQUEST", `the addresses of one cluster differ in their ${what}`);
      }
    }
  }
  return shared;
}
