/**
 * A running Redis, read by `SCAN` and pipelined commands. Redis does not tell what has changed since an earlier copy, so
 * every copy reads everything, and the copy compares.
 *
 * `SCAN` gives every key that is there all the while, some of them twice. Its cursors mean nothing to a server that was
 * started anew: its keys lie in another order then. Of a cluster, the masters are read one after the other: a slot that moves
 * from one that is still to come to one that has been read is missed. Both are noticed, and another walk follows.
 */
import { formatAddress } from "../../../client/address.js";
import type { FailoverChannel } from "../../../client/failover-channel.js";
import { requestOf } from "../../../client/request.js";
import { expectArray, expectBytes, expectNumber, expectText } from "../../../client/values.js";
import type { Argument, WireReply } from "../../../client/wire.js";
import { asBytes } from "../../../core/bytes.js";
import { MinikeyError, mayPass } from "../../../core/errors.js";
import { isCollection } from "../../../core/value-types.js";
import { GroupSize } from "../../export/group-size.js";
import type { Entry } from "../../export/keyspace-reader.js";
import { readAhead } from "../../export/streams.js";
import { GLANCE_BYTES, UNSEEN, valuesInOrder } from "../../export/values-in-order.js";
import { ExitError } from "../../failure.js";
import type { LeftOut, Source, SourcePage } from "../source.js";
import { parseRedisUrl, RedisServers } from "./redis-servers.js";
import { isElsewhere } from "./redis-slots.js";
import { REDIS_TYPES, type RedisType, STRING, VALUE_BYTES_MAX } from "./redis-types.js";

const PAGE_KEYS = 1_000;
/** Between the answer of `PTTL` and the look at the clock. */
const PTTL_TOLERANCE_MS = 1_000;

/** Has one byte more than a glance brings, when the string is longer. */
const STRING_BEGINNING: RedisType = { ...STRING, command: (key) => ["GETRANGE", key, 0, GLANCE_BYTES] };

const WHOLE_STRING: RedisType = { ...STRING, command: (key) => ["GET", key] };

type Found = Entry | LeftOut | undefined;

const isEntry = (found: Found): found is Entry => found !== undefined && "value" in found;

export class RedisSource implements Source {
  readonly name: string;
  readonly database: number;
  readonly expiryToleranceMs: number;
  readonly #servers: RedisServers;
  readonly #prefix: string;
  readonly #groupSize = new GroupSize();
  readonly #timeoutMs: number;
  #identity: string | undefined;
  /** Of the slots, as the last walk began. */
  #layout: string | undefined;
  #isFirstWalk = true;
  /** A server was asked for a key that it had no more. */
  #hasMissed = false;

  private constructor(
    name: string,
    database: number,
    servers: RedisServers,
    prefix: string,
    isOld: boolean,
    timeoutMs: number,
  ) {
    this.name = name;
    this.database = database;
    this.#servers = servers;
    this.#prefix = prefix;
    this.#timeoutMs = timeoutMs;
    this.expiryToleranceMs = isOld ? PTTL_TOLERANCE_MS : 0;
  }

  static async open(url: string, prefix: string, timeoutMs: number): Promise<RedisSource> {
    const parsed = parseRedisUrl(url);
    const servers = await RedisServers.open(parsed, timeoutMs);
    const probe = await answerOf(servers.all[0], ["PEXPIRETIME", "k"]);
    const isOld = probe instanceof MinikeyError && probe.code === "UNKNOWN_COMMAND";
    return new RedisSource(formatAddress(parsed.address), parsed.database, servers, prefix, isOld, timeoutMs);
  }

  async count(): Promise<number | undefined> {
    if (this.#prefix !== "") return undefined;
    const counts = await Promise.all(this.#servers.all.map((server) => answerOf(server, ["DBSIZE"])));
    let sum = 0;
    for (const count of counts) {
      // Only a progress bar needs it, so the right to ask is not needed.
      if (count instanceof MinikeyError) return undefined;
      sum += expectNumber(count);
    }
    return sum;
  }

  /** The first walk copies what it finds also while slots move, which may take hours: another one has to follow then. */
  async *pages(): AsyncGenerator<SourcePage, void, undefined> {
    if (!this.#isFirstWalk) await this.#servers.standStill(this.#timeoutMs);
    this.#isFirstWalk = false;
    this.#hasMissed = false;
    this.#layout = await this.#servers.layout();
    await this.#servers.locate();
    this.#identity = await this.#servers.identity();
    const groups = valuesInOrder(readAhead(this.#keys()), {
      glance: (key) => this.#glance(key),
      read: (key) => this.#read(key),
      groupSize: this.#groupSize,
    });
    for await (const found of groups) {
      const entries = found.filter(isEntry);
      const leftOut = found.filter((one): one is LeftOut => one !== undefined && !isEntry(one));
      yield { entries, leftOut };
    }
  }

  async *#keys(): AsyncGenerator<readonly Buffer[], void, undefined> {
    const pattern = `${this.#prefix.replaceAll(/[*?[\]\\]/g, "\\$&")}*`;
    for (const server of this.#servers.all) {
      let cursor = "0";
      do {
        const page = await requestOf(server, ["SCAN", cursor, "MATCH", pattern, "COUNT", PAGE_KEYS]);
        const [next, items] = expectArray(page);
        yield expectArray(items).map((item) => expectBytes(item)!);
        cursor = expectText(next);
      } while (cursor !== "0");
    }
  }

  /** Most keys are short strings. */
  async #glance(key: Buffer): Promise<Found | typeof UNSEEN> {
    const found = await this.#readAs(key, STRING_BEGINNING);
    return found === "other" || (isEntry(found) && found.value.length > GLANCE_BYTES) ? UNSEEN : found;
  }

  async #read(key: Buffer): Promise<Found> {
    const answer = await answerOf(this.#servers.of(key), ["TYPE", key]);
    if (this.#isMissed(answer)) return undefined;
    if (answer instanceof MinikeyError) throw answer;
    const name = expectText(answer);
    if (name === "none") return undefined;
    const type = REDIS_TYPES.get(name);
    const again = type === undefined ? "other" : await this.#readAs(key, type);
    if (again === "other") return { key, kind: name };
    if (isEntry(again)) this.#groupSize.note(again.value.length);
    return again;
  }

  /** `GETRANGE` finds an empty string also in a key that is not there just then. Without the right to `GET`, that counts. */
  async #readAs(key: Buffer, type: RedisType): Promise<Found | "other"> {
    const found = await this.#readBy(key, type);
    if (found === "other" || !isEntry(found) || found.value.length > 0) return found;
    const again = await this.#readBy(key, WHOLE_STRING);
    return typeof again === "object" && "reason" in again ? found : again;
  }

  async #readBy(key: Buffer, type: RedisType): Promise<Found | "other"> {
    const server = this.#servers.of(key);
    const [reply, expiry] = await Promise.all([
      answerOf(server, type.command(key)),
      answerOf(server, [this.expiryToleranceMs === 0 ? "PEXPIRETIME" : "PTTL", key]),
    ]);
    for (const answer of [reply, expiry]) {
      if (!(answer instanceof MinikeyError)) continue;
      if (answer.code === "WRONG_TYPE") return "other";
      if (this.#isMissed(answer) || isGone(answer)) return undefined;
      if (mayPass(answer)) throw answer;
      return { key, reason: answer.message };
    }
    const expiresAtMs = this.#momentOf(expectNumber(expiry));
    const value = storedFormOf(type, reply);
    if (value instanceof MinikeyError) return { key, reason: value.message };
    // It was deleted, or has expired, since it was listed.
    if (expiresAtMs === undefined || value === null) return undefined;
    if (value.length > VALUE_BYTES_MAX && !isCollection(type.type))
      return { key, reason: "the value is longer than 64 MiB" };
    return { key: asBytes(key), type: type.type, value: asBytes(value), expiresAtMs };
  }

  #isMissed(answer: WireReply): boolean {
    const isMissed = isElsewhere(answer);
    this.#hasMissed ||= isMissed;
    return isMissed;
  }

  /** 0 for never; undefined when the key is not there. */
  #momentOf(answer: number): number | undefined {
    if (answer === -2) return undefined;
    if (answer < 0) return 0;
    return this.expiryToleranceMs === 0 ? answer : Date.now() + answer;
  }

  async wasWhole(): Promise<boolean> {
    if (this.#hasMissed || this.#layout === undefined) return false;
    const [layout, identity] = await Promise.all([this.#servers.layout(), this.#servers.identity()]);
    return layout === this.#layout && identity === this.#identity;
  }

  get isRestartSeen(): boolean {
    return this.#identity !== undefined;
  }

  async has(keys: readonly Uint8Array[]): Promise<readonly boolean[]> {
    return await Promise.all(
      keys.map(async (key) => {
        const type = await answerOf(this.#servers.of(key), ["TYPE", key]);
        if (isElsewhere(type)) throw new ExitError(`slots of ${this.name} move: no more was removed`);
        if (type instanceof MinikeyError) throw type;
        return REDIS_TYPES.has(expectText(type));
      }),
    );
  }

  facts(): Readonly<Record<string, string>> {
    return {};
  }

  async close(): Promise<void> {
    await this.#servers.close();
  }
}

/** `XINFO` answers an error for a key that was deleted since it was listed, where other commands answer nothing. */
const isGone = ({ message }: MinikeyError): boolean => message.endsWith("no such key");

/** One odd value fails its key, and not the import. */
function storedFormOf(type: RedisType, reply: WireReply): Uint8Array | null | MinikeyError {
  try {
    return type.toValue(reply);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}

/** Errors are answers too. */
async function answerOf(server: FailoverChannel, args: readonly Argument[]): Promise<WireReply> {
  try {
    return await requestOf(server, args);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}
