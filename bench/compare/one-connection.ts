/**
 * An ordinary Node.js program: one connection, and on it so many requests at once that the program never waits for a
 * single one. Keys are drawn at random, and so is what to do with them.
 */
import { Redis } from "ioredis";
import { createClient } from "redis";
import { connect } from "../../test/support/library.js";
import { type LoadFigures, RATE_LIMITER, VALUE_BYTES } from "./redis.js";

const AT_ONCE = 200;
const KEYS = 10_000;
const KEYS_A_COMMAND = 3;
/** Seconds or milliseconds, as the client counts: no key expires during a run. */
const LONG_TTL = 3_600_000;
const SHORT_TTL_MS = 500;
const MS_PER_SECOND = 1000;
const VALUE = "v".repeat(VALUE_BYTES);

/** Sends one request; resolves with its answer. */
export type Request = () => Promise<unknown>;

/** What all clients can do, each in its own words. */
export interface KeyClient {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
}

/** With commands of several keys, too. */
interface FullClient extends KeyClient {
  mget(keys: string[]): Promise<unknown>;
  mset(entries: Record<string, string>): Promise<unknown>;
  incr(key: string): Promise<unknown>;
  expire(key: string, time: number): Promise<unknown>;
}

/** A connection, and how to end it. */
export interface Connection<Client extends KeyClient = KeyClient> {
  readonly client: Client;
  close(): unknown;
}

export function openIoredis(port: number, db = 0): Connection<Redis> {
  const client = new Redis({ host: "127.0.0.1", port, db });
  return { client, close: () => client.disconnect() };
}

export async function openNodeRedis(port: number): Promise<Connection> {
  const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
  return {
    client: { get: (key) => client.get(key), set: (key, value) => client.set(key, value) },
    close: () => client.destroy(),
  };
}

export function openLibrary(port: number): Connection<FullClient> {
  const client = connect([`127.0.0.1:${port}`]);
  return { client, close: () => client.close() };
}

const anyKey = (): string => `app:${Math.floor(Math.random() * KEYS)}`;

/** Writes every key once, so many at a time; all at once by default. */
export async function fill(client: KeyClient, atOnce = KEYS): Promise<void> {
  for (let start = 0; start < KEYS; start += atOnce) {
    await Promise.all(Array.from({ length: atOnce }, (_, i) => client.set(`app:${start + i}`, VALUE)));
  }
}

/** Reads, and so large a share of writes. */
export function readsAndWrites(client: KeyClient, shareOfWrites: number): Request {
  return () => (Math.random() < shareOfWrites ? client.set(anyKey(), VALUE) : client.get(anyKey()));
}

/** The same, with so large a share of other commands among them, half of which have several keys. */
export function withOtherCommands(client: FullClient, shareOfWrites: number, shareOfOthers: number): Request {
  const keys = (): string[] => Array.from({ length: KEYS_A_COMMAND }, anyKey);
  const others: readonly Request[] = [
    () => client.mget(keys()),
    () => client.mset(Object.fromEntries(keys().map((key) => [key, VALUE]))),
    () => client.incr(`counter:${anyKey()}`),
    () => client.expire(anyKey(), LONG_TTL),
  ];
  const usual = readsAndWrites(client, shareOfWrites);
  return () => {
    const other =
      Math.random() < shareOfOthers ? others[Math.floor(Math.random() * others.length)] : undefined;
    return (other ?? usual)();
  };
}

/** The same, with so large a share of a rate limiter's scripts among them. */
export function withScripts(client: Redis, shareOfWrites: number, shareOfScripts: number): Request {
  const usual = readsAndWrites(client, shareOfWrites);
  return () =>
    Math.random() < shareOfScripts ? client.eval(RATE_LIMITER, 1, `limit:${anyKey()}`, 1, 60) : usual();
}

/** Writes of new keys that live for a moment, as a cache has them. */
export function expiringWrites(client: Redis): Request {
  return () => client.set(`cache:${Math.random()}`, VALUE, "PX", SHORT_TTL_MS);
}

/** Keeps `atOnce` requests under way for so long, and tells of each answer how long it took and when it came. */
async function keepSending(
  request: Request,
  seconds: number,
  atOnce: number,
  onAnswer: (tookMs: number, atMs: number) => void,
): Promise<void> {
  const endMs = performance.now() + seconds * MS_PER_SECOND;
  const sendInTurn = async (): Promise<void> => {
    let nowMs = performance.now();
    while (nowMs < endMs) {
      const sentMs = nowMs;
      await request();
      nowMs = performance.now();
      onAnswer(nowMs - sentMs, nowMs);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, sendInTurn));
}

export async function measureRequests(
  request: Request,
  seconds: number,
  atOnce = AT_ONCE,
): Promise<LoadFigures> {
  const tookMs: number[] = [];
  const startMs = performance.now();
  await keepSending(request, seconds, atOnce, (took) => tookMs.push(took));
  const elapsedSeconds = (performance.now() - startMs) / MS_PER_SECOND;
  tookMs.sort((a, b) => a - b);
  const at = (share: number): number => tookMs[Math.floor(tookMs.length * share)] ?? Number.NaN;
  return {
    rps: tookMs.length / elapsedSeconds,
    meanMs: tookMs.reduce((sum, took) => sum + took, 0) / tookMs.length,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
  };
}

/** How many requests were answered in each of so many seconds from now on. */
export async function countBySecond(request: Request, seconds: number): Promise<number[]> {
  const counts = Array.from({ length: seconds }, () => 0);
  const startMs = performance.now();
  await keepSending(request, seconds, AT_ONCE, (_, atMs) => {
    const second = Math.floor((atMs - startMs) / MS_PER_SECOND);
    if (second < seconds) counts[second] = (counts[second] ?? 0) + 1;
  });
  return counts;
}

/** As Zipf's law has it: the second is asked for half as often as the first. */
export const popularKey = (): string => `app:${Math.floor(KEYS ** Math.random())}`;

export async function withIoredis<Result>(
  port: number,
  db: number,
  use: (client: Redis) => Promise<Result>,
): Promise<Result> {
  const connection = openIoredis(port, db);
  try {
    return await use(connection.client);
  } finally {
    connection.close();
  }
}
