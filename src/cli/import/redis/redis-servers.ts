/** The servers that hold the keys of a Redis: one, or the masters of a cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Address, formatAddress, parseAddressOrUrl } from "../../../client/address.js";
import { openChannel } from "../../../client/connect.js";
import type { FailoverChannel } from "../../../client/failover-channel.js";
import { requestOf } from "../../../client/request.js";
import { expectText, toPlain } from "../../../client/values.js";
import { asBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { slotOfBytes } from "../../../sharding/slots.js";
import { askPassword } from "../../ask-password.js";
import { ExitError, usageError } from "../../failure.js";
import { layoutSeenBy, SLOTS, slotRangesOf } from "./redis-slots.js";

/** Redis's own, not that of a node. */
const REDIS_PORT = 6379;

export interface RedisUrl {
  readonly address: Address;
  readonly isEncrypted: boolean;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly database: number;
}

/** Of `redis://user:password@host:port/db`; or with `?db=`, as some clients have it. */
export function parseRedisUrl(text: string): RedisUrl {
  const { address, tls, username, password, keyspace: path } = parseAddressOrUrl(text);
  const { port, searchParams } = new URL(text);
  const keyspace = path ?? searchParams.get("db") ?? "0";
  if (!/^\d{1,5}$/.test(keyspace)) {
    throw usageError(
      `a database of Redis is a number, as redis://host:6379/1, and not ${JSON.stringify(keyspace)}`,
    );
  }
  return {
    address: port === "" ? { host: address.host, port: REDIS_PORT } : address,
    isEncrypted: tls === true,
    username,
    password: password ?? (process.env["MINIKEY_SOURCE_PASSWORD"] || undefined),
    database: Number(keyspace),
  };
}

/** Between two looks at slots that are to stand still. */
const STILL_MS = 500;

export class RedisServers {
  /** By their addresses. */
  #masters: ReadonlyMap<string, FailoverChannel>;
  #all: readonly FailoverChannel[];
  /** Slot → the server; undefined for one server. */
  #bySlot: readonly FailoverChannel[] | undefined;
  /** To another master; undefined for one server. */
  readonly #connect: ((address: string) => FailoverChannel) | undefined;

  private constructor(
    masters: ReadonlyMap<string, FailoverChannel>,
    connect?: (address: string) => FailoverChannel,
  ) {
    this.#masters = masters;
    this.#all = [...masters.values()];
    this.#connect = connect;
  }

  /** Fails with one line when it does not answer, does not let the user in, or is none to copy from. */
  static async open(url: RedisUrl, timeoutMs: number): Promise<RedisServers> {
    const where = formatAddress(url.address);
    const { first, login } = await openFirst(url, where, timeoutMs);
    try {
      const info = await infoOf(first);
      if (info.has("minikeydb_version")) {
        throw new ExitError(
          `${where} is a node of MinikeyDB: minikey export - --connect ${where} | minikey load - keeps documents too`,
        );
      }
      const mode = info.get("redis_mode") ?? (await modeOf(first));
      if (mode === "sentinel") {
        throw new ExitError(`${where} is a sentinel, which has no data: name the server that it watches`);
      }
      const masters = new Map([[where, first]]);
      if (mode !== "cluster") return new RedisServers(masters);
      const servers = new RedisServers(masters, (address) => open(address, login, timeoutMs));
      await servers.locate();
      return servers;
    } catch (error) {
      await first.close();
      throw error;
    }
  }

  get all(): readonly FailoverChannel[] {
    return this.#all;
  }

  of(key: Uint8Array): FailoverChannel {
    return this.#bySlot?.[slotOfBytes(asBytes(key), 0, key.length)] ?? this.#all[0];
  }

  /** Finds out which masters a cluster has now, and which slots are theirs. Nothing may be under way. */
  async locate(): Promise<void> {
    const connect = this.#connect;
    if (connect === undefined) return;
    const [[asked, first]] = this.#masters;
    const ranges = await slotRangesOf(first, asked);
    const addresses = [...new Set(ranges.map(({ address }) => address))];
    const masters = new Map(
      addresses.map((address) => [address, this.#masters.get(address) ?? connect(address)]),
    );
    const bySlot = Array.from({ length: SLOTS }, () => first);
    for (const { first: from, last, address } of ranges) bySlot.fill(masters.get(address)!, from, last + 1);
    const left = [...this.#masters].filter(([address]) => !masters.has(address));
    this.#masters = masters;
    this.#all = [...masters.values()];
    this.#bySlot = bySlot;
    await Promise.all(left.map(([, channel]) => channel.close()));
  }

  /** Which processes they are; one that was started anew is another. Undefined for a user who may not know. */
  async identity(): Promise<string | undefined> {
    const infos = await Promise.all(this.all.map(infoOf));
    const ids = infos.map((info) => info.get("run_id"));
    return ids.includes(undefined) ? undefined : ids.join(" ");
  }

  /** Which slots are whose; undefined while some are on their way from one master to another. */
  async layout(): Promise<string | undefined> {
    if (this.#connect === undefined) return "one server";
    const views = new Set(await Promise.all(this.all.map(layoutSeenBy)));
    // Masters that have not heard of a change yet say something else.
    return views.size === 1 ? [...views][0] : undefined;
  }

  /** Resolves once no slot moves any more. */
  async standStill(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    let before: string | undefined;
    while (this.#connect !== undefined) {
      const layout = await this.layout();
      if (layout !== undefined && layout === before) return;
      if (performance.now() >= deadlineMs) {
        const [address] = this.#masters.keys();
        throw new ExitError(
          `slots of the Redis cluster are still on their way from one master to another, so keys may be missing here: import again when redis-cli --cluster check ${address} finds none open`,
        );
      }
      before = layout;
      await sleep(STILL_MS);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((channel) => channel.close()));
  }
}

interface Login {
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly isEncrypted: boolean;
  readonly database: number;
}

const open = (
  address: string,
  { username, password, isEncrypted, database }: Login,
  timeoutMs: number,
): FailoverChannel =>
  openChannel(address, {
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
    // Selecting 0 is refused by nobody, and needless.
    ...(database === 0 ? {} : { keyspace: database }),
    tls: isEncrypted,
    timeoutMs,
    session: false,
  });

/** Asks the person at the terminal for a password that is missing. */
async function openFirst(
  login: Login,
  where: string,
  timeoutMs: number,
): Promise<{ readonly first: FailoverChannel; readonly login: Login }> {
  const first = open(where, login, timeoutMs);
  try {
    await first.ready();
    return { first, login };
  } catch (error) {
    await first.close();
    if (!(error instanceof MinikeyError)) throw error;
    const isAsked = error.code === "NO_AUTH" || error.code === "WRONG_PASSWORD";
    if (!isAsked || login.password !== undefined) throw explained(error, where);
  }
  const password = await askPassword(`Password of ${login.username ?? "default"} at ${where}: `);
  if (password !== undefined) return await openFirst({ ...login, password }, where, timeoutMs);
  throw new ExitError(`${where} asks for a password: put it into the URL, or MINIKEY_SOURCE_PASSWORD`);
}

function explained(error: MinikeyError, where: string): ExitError {
  if (error.code === "UNKNOWN_COMMAND") {
    return new ExitError(
      `${where} is older than Redis 6, whose HELLO it does not know: load its dump.rdb with minikey load`,
    );
  }
  if (error.code === "KEYSPACE_NOT_FOUND") return new ExitError(`${where} has no such database`);
  return new ExitError(error.message);
}

/** `INFO`, field by field; empty for a user who may not ask. */
async function infoOf(channel: FailoverChannel): Promise<ReadonlyMap<string, string>> {
  try {
    const text = expectText(await requestOf(channel, ["INFO"]));
    return new Map([...text.matchAll(/^([^:#\r\n]+):(.*?)\r?$/gm)].map(([, name, value]) => [name, value]));
  } catch (error) {
    if (error instanceof MinikeyError && error.code === "NO_PERMISSION") return new Map();
    throw error;
  }
}

/** Everybody may ask for it, and every server says it under this name. */
async function modeOf(channel: FailoverChannel): Promise<string> {
  const hello = toPlain(await requestOf(channel, ["HELLO", "3"]));
  const mode = hello instanceof Map ? hello.get("mode") : undefined;
  return typeof mode === "string" ? mode : "standalone";
}
