/**
 * Of the keys that a client waits for, the first that has something counts: priority queues rely on it. So before it takes from
 * one, it reads the sizes of those that it has named before. These are reads of one key each: a pop would write to the log, and a
 * command on keys of several partitions would be a transaction, which keeps up all others that wait.
 *
 * Clients that are called in the same turn share a read, and only as many pop the key as it has elements for. Nobody joins a read
 * that has been sent: it might miss an element that was pushed before the client came.
 */
import type { Reply } from "../../commands/reply.js";
import { type Args, makeArgs } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { KeyspaceId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";

/** What a read has found, for all who share it. */
export class EarlierKey {
  readonly key: Key;
  readonly hasOtherType: boolean;
  /** Elements for which no pop has been sent. */
  #unclaimed: number;

  /** A key that cannot be read counts as empty: a client that waited for it would keep its element from all behind it. */
  constructor(key: Key, size: Reply) {
    this.key = key;
    this.hasOtherType = size instanceof MinikeyError && size.code === "WRONG_TYPE";
    this.#unclaimed = typeof size === "number" ? size : 0;
  }

  /** Whether a pop of `count` elements would find one, or an error. If so, it must be sent at once: others rely on it. */
  claim(count: number): boolean {
    if (this.#unclaimed <= 0) return this.hasOtherType;
    this.#unclaimed -= count;
    return true;
  }
}

/** A client that has been called. */
export interface SizeReader {
  readonly clock: Pick<Clock, "atTurnEnd">;
  readonly keyspace: KeyspaceId;
  /** `LLEN` or `ZCARD`. */
  readonly command: string;
  submit(args: Args, onReply: (reply: Reply) => void): void;
}

export class EarlierKeys {
  /** By the read that is yet to be sent, who waits for it. */
  readonly #unsent = new Map<string, ((found: EarlierKey) => void)[]>();

  /** `then` gets the keys, which are one or more, in their order. */
  read(reader: SizeReader, keys: readonly Key[], then: (found: EarlierKey[]) => void): void {
    const all: EarlierKey[] = [];
    let left = keys.length;
    for (const [i, key] of keys.entries()) {
      this.#sharersOf(reader, key).push((found) => {
        all[i] = found;
        left -= 1;
        if (left === 0) then(all);
      });
    }
  }

  #sharersOf(reader: SizeReader, key: Key): ((found: EarlierKey) => void)[] {
    const name = `${reader.keyspace} ${reader.command} ${key}`;
    const sharers = this.#unsent.get(name) ?? [];
    if (sharers.length > 0) return sharers;
    this.#unsent.set(name, sharers);
    reader.clock.atTurnEnd(() => {
      this.#unsent.delete(name);
      reader.submit(makeArgs([reader.command, key]), (size) => {
        const found = new EarlierKey(key, size);
        for (const onFound of sharers) onFound(found);
      });
    });
    return sharers;
  }
}
