/**
 * Reads a keyspace as a whole: its keys in order, and what they hold, each value from the node that leads its partition.
 * A node that is lost, or a cluster that has no majority for a while, is waited for.
 *
 * The order is that of the keys' bytes, whatever partitions there are, and a page begins behind the last key of the one
 * before it. So every key that is there all the while comes once, also when the keyspace is split meanwhile.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { requestOf } from "../../client/request.js";
import { expectArray, expectNumber, expectText } from "../../client/values.js";
import type { Argument, Channel, WireReply } from "../../client/wire.js";
import { sortedLeaf } from "../../collections/items.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
import { isCollection, type ValueType } from "../../core/value-types.js";
import { slotOfBytes } from "../../sharding/slots.js";
import { Target, type TargetOptions } from "../load/target.js";
import { hasItems, itemsCommand, readCollection } from "./collection-parts.js";
import { GroupSize } from "./group-size.js";
import { readAhead } from "./streams.js";
import { GLANCE_BYTES, type Pages, UNSEEN, valuesInOrder } from "./values-in-order.js";
import { bytesOf } from "./wire-bytes.js";

export interface Entry {
  readonly key: Bytes;
  readonly type: ValueType;
  /** The text of a document; of a collection its items, as a leaf (collections/node.ts). */
  readonly value: Bytes;
  /** Of further items of a collection: how many come before them. */
  readonly after?: number;
  /** Milliseconds since 1970; 0 for never. */
  readonly expiresAtMs: number;
}

/** What a key holds, or how it begins. */
export interface Beginning extends Entry {
  readonly isCut: boolean;
}

const RETRY_AFTER_MS = 100;
/** What one answer lists: some milliseconds' work for the nodes. */
const PAGE_KEYS = 5_000;

export class KeyspaceReader {
  readonly #target: Target;
  readonly #timeoutMs: number;
  readonly #groupSize = new GroupSize();
  /** Whether the nodes know `KV.ITEMS`. Where they do not, there are no collections. */
  #knowsItems = true;

  private constructor(target: Target, timeoutMs: number) {
    this.#target = target;
    this.#timeoutMs = timeoutMs;
  }

  /** @param keyspace its name or number; undefined for the default */
  static async open(options: TargetOptions, keyspace: string | undefined): Promise<KeyspaceReader> {
    return new KeyspaceReader(await Target.open(options, keyspace), options.timeoutMs);
  }

  async close(): Promise<void> {
    await this.#target.close();
  }

  async count(): Promise<number> {
    return expectNumber(await this.#ask(this.#target.channel, ["DBSIZE"]));
  }

  /** All keys with a prefix, thousands at a time and at least one. */
  async *pages(prefix: Bytes): AsyncGenerator<readonly Bytes[], void, undefined> {
    let after: Bytes | "" = "";
    for (;;) {
      const page = await this.#ask(this.#target.channel, ["KV.LIST", prefix, after, PAGE_KEYS]);
      const [items, hasMore] = expectArray(page);
      const keys = expectArray(items).map((item) => bytesOf(item));
      const last = keys.at(-1);
      if (last === undefined) return;
      yield keys;
      if (hasMore !== 1) return;
      after = last;
    }
  }

  /** What all keys with a prefix hold, in their order. */
  all(prefix: Bytes): AsyncGenerator<readonly (Beginning | undefined)[], void, undefined> {
    return this.beginnings(readAhead(this.pages(prefix)));
  }

  /** What the keys hold, in their order; undefined for those that are not there. Of large collections the first part. */
  beginnings(pages: Pages<Bytes>): AsyncGenerator<readonly (Beginning | undefined)[], void, undefined> {
    return valuesInOrder(pages, {
      glance: (key) => this.#glance(key),
      read: (key) => this.#beginning(key),
      groupSize: this.#groupSize,
    });
  }

  async #glance(key: Bytes): Promise<Beginning | undefined | typeof UNSEEN> {
    const reply = await this.#askForItems(key, ["KV.ITEMS", key, 0, GLANCE_BYTES, "STRICT"]);
    if (reply === undefined) return UNSEEN;
    if (reply === null) return undefined;
    const [, , , value, next] = expectArray(reply);
    return value === null || next !== 0 ? UNSEEN : beginningOf(key, reply);
  }

  async #beginning(key: Bytes): Promise<Beginning | undefined> {
    let reply = await this.#askForItems(key, itemsCommand(key, 0));
    if (reply === undefined) reply = await this.#ask(this.#channelOf(key), ["KV.GET", key]);
    if (reply === null) return undefined;
    const beginning = beginningOf(key, reply);
    this.#groupSize.note(beginning.value.length);
    return beginning;
  }

  /** Undefined where the nodes do not know the command. */
  async #askForItems(key: Bytes, args: readonly Argument[]): Promise<WireReply | undefined> {
    if (!this.#knowsItems) return undefined;
    try {
      return await this.#ask(this.#channelOf(key), args);
    } catch (error) {
      if (!isUnknown(error)) throw error;
      this.#knowsItems = false;
      return undefined;
    }
  }

  /** All of a collection that is cut, in several entries; or of what has taken its place. Nothing when it is gone. */
  async whole(beginning: Beginning): Promise<readonly Entry[]> {
    const { key, type, isCut } = beginning;
    if (!isCut || !isCollection(type)) return [beginning];
    const found = await readCollection((args) => this.#ask(this.#channelOf(key), args), key, type);
    if (found === undefined) {
      const replaced = await this.#beginning(key);
      return replaced === undefined ? [] : await this.whole(replaced);
    }
    const { parts, expiresAtMs } = found;
    return parts.map(({ value, after }) => ({ key, type, expiresAtMs, value, after }));
  }

  /** Whether its key has that value, which is one of the same type. A large collection is compared part by part. */
  async hasValue({ key, type, value, isCut }: Beginning, wanted: Bytes): Promise<boolean> {
    if (!isCollection(type)) return value.equals(wanted);
    if (isCut) return await hasItems((args) => this.#ask(this.#channelOf(key), args), key, type, wanted);
    return sortedLeaf(type, value).equals(sortedLeaf(type, wanted));
  }

  /** Returns how many there were. */
  async remove(keys: readonly Bytes[]): Promise<number> {
    const replies = await Promise.all(keys.map((key) => this.#ask(this.#channelOf(key), ["DEL", key])));
    return replies.reduce<number>((sum, reply) => sum + expectNumber(reply), 0);
  }

  #channelOf(key: Bytes): Channel {
    const { partitionOfSlot, channels } = this.#target.routes;
    return channels[partitionOfSlot[slotOfBytes(key, 0, key.length)]];
  }

  /** What is asked here may be asked twice: it reads, or removes what is to be gone. */
  async #ask(channel: Channel, args: readonly Argument[]): Promise<WireReply> {
    const deadlineMs = performance.now() + this.#timeoutMs;
    for (;;) {
      try {
        return await requestOf(channel, args, { timeoutMs: this.#timeoutMs });
      } catch (error) {
        if (!mayPass(error) || performance.now() >= deadlineMs) throw error;
      }
      await sleep(RETRY_AFTER_MS);
    }
  }
}

function beginningOf(key: Bytes, reply: WireReply): Beginning {
  const [type, , expiresAtMs, value, next = 0] = expectArray(reply);
  return {
    key,
    type: expectText(type) as ValueType,
    value: bytesOf(value),
    expiresAtMs: expectNumber(expiresAtMs),
    isCut: next !== 0,
  };
}

/** Nodes of earlier versions do not know a command, or not all nodes of a cluster do. */
const isUnknown = (error: unknown): boolean =>
  error instanceof MinikeyError && (error.code === "UNKNOWN_COMMAND" || error.code === "UNSUPPORTED");
