/**
 * Redis expires nothing while it loads an append-only file, since a later command may extend or remove an expiry. The
 * cluster's clock does not stop, so a load stores such an expiry `OFFSET_MS` later, and puts it back at its end.
 *
 * The deferred expiry is the key's own, so PERSIST, SET, KEEPTTL and RENAME treat it as they treat any other. Only the
 * names of the keys that may carry one are kept here. The stored expiry tells which of them do.
 */
import type { Argument, Channel, WireReply } from "../../client/wire.js";
import { type Bytes, type Key, latin1ToBytes } from "../../core/bytes.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
import { openIfThere, requestRepeatable } from "./command-channel.js";
import { expiryWordOf, withoutComparison } from "./expiry-word.js";
import type { LoadRecord } from "./formats/records.js";
import type { TargetOptions } from "./target.js";

/** Deferred expiries lie in the years 6723 to 7040, far from the round numbers that people write for "never". */
const OFFSET_MS = 150_000_000_000_000;
const DEFERRED_END_MS = 160_000_000_000_000;
/** A load is taken to end within a day, so later expiries stay as they are. */
const HORIZON_MS = 24 * 60 * 60 * 1000;
const AT_ONCE_MAX = 512;

const RESTORE_SCRIPT = `local stored, offset = redis.call('PEXPIRETIME', KEYS[1]), tonumber(ARGV[1])
if stored >= offset and stored < tonumber(ARGV[2]) then redis.call('PEXPIREAT', KEYS[1], stored - offset) end`;

export interface DeferralOptions extends TargetOptions {
  /** Name or number; undefined for the keyspaces by number. */
  readonly keyspace: string | undefined;
}

export class DeferredExpiries {
  readonly #options: DeferralOptions;
  /** Fixed, so that all parts of a collection get the same expiry. */
  readonly #horizonMs = Date.now() + HORIZON_MS;
  /** By keyspace, the keys that may carry a deferred expiry. */
  readonly #keys = new Map<string, Set<Key>>();

  constructor(options: DeferralOptions) {
    this.#options = options;
  }

  /** The record to store instead of this one. */
  deferRecord(record: LoadRecord, database: number): LoadRecord {
    const { expiresAtMs = 0, key, keyStart, keyEnd } = record;
    if (expiresAtMs === 0 || expiresAtMs >= this.#horizonMs) return record;
    this.#keysOf(database).add(key.latin1Slice(keyStart, keyEnd));
    return { ...record, expiresAtMs: expiresAtMs + OFFSET_MS };
  }

  /** The command to send instead of this one. Takes every command that is sent, in order; `name` is in upper case. */
  deferCommand(name: string, words: readonly Bytes[], database: number): readonly Bytes[] {
    const keys = this.#keysOf(database);
    followKeys(name, words, keys);
    const expiry = expiryWordOf(name, words);
    if (expiry === undefined) return words;
    const { index, time, unitMs, isAbsolute } = expiry;
    // Redis logs only an expiry that took effect, and GT or LT would compare a deferred one with a true one.
    const sent = withoutComparison(name, words);
    const baseMs = isAbsolute ? 0 : Date.now();
    if (baseMs + time * unitMs >= this.#horizonMs) return sent;
    keys.add(words[1].latin1Slice());
    const timeMin = isAbsolute ? 1 : -1;
    sent[index] = latin1ToBytes(String(Math.max(time, timeMin) + OFFSET_MS / unitMs));
    return sent;
  }

  /** A command that `deferCommand` has taken may not have been carried out: the keys that it deletes may still be there. */
  noteUnconfirmed(name: string, words: readonly Bytes[], database: number): void {
    for (const key of keysDeletedBy(name, words)) this.#keysOf(database).add(key);
  }

  /**
   * Puts the true expiries back, which deletes the keys whose time is over. Nothing may be under way. Resolves with
   * what to tell the user when some could not be put back.
   */
  async restore(): Promise<string | undefined> {
    let reason: string | undefined;
    for (const [keyspace, keys] of this.#keys) {
      try {
        if (keys.size > 0) await this.#restoreIn(keyspace, keys);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        reason ??= error.message;
      }
    }
    if (reason === undefined) return undefined;
    const left = [...this.#keys.values()].reduce((sum, keys) => sum + keys.size, 0);
    return (
      `the expiry of some keys (${left} at most) is ${OFFSET_MS} ms too late, as it could not be put back ` +
      `(${reason}): empty the keyspace, and load the whole file again`
    );
  }

  #keysOf(database: number): Set<Key> {
    const { keyspace = String(database) } = this.#options;
    const keys = this.#keys.get(keyspace) ?? new Set();
    this.#keys.set(keyspace, keys);
    return keys;
  }

  /** Takes each key that is dealt with out of `keys`; rejects at the first that cannot be. */
  async #restoreIn(keyspace: string, keys: Set<Key>): Promise<void> {
    const { endpoints, timeoutMs } = this.#options;
    const channel = await openIfThere(endpoints, { timeoutMs, keyspace });
    if (channel === undefined) {
      keys.clear();
      return;
    }
    const queue = keys.values();
    let failure: { readonly error: unknown } | undefined;
    const work = async (): Promise<void> => {
      for (const key of queue) {
        await this.#restoreKey(channel, latin1ToBytes(key));
        keys.delete(key);
        if (failure !== undefined) return;
      }
    };
    const onFailure = (error: unknown): void => {
      failure ??= { error };
    };
    await Promise.all(Array.from({ length: AT_ONCE_MAX }, () => work().catch(onFailure)));
    await channel.close();
    if (failure !== undefined) throw failure.error;
  }

  /** In one step where scripts can be run: a client may give the key another value and expiry in between. */
  async #restoreKey(channel: Channel, key: Bytes): Promise<void> {
    try {
      await this.#request(channel, ["EVAL", RESTORE_SCRIPT, 1, key, OFFSET_MS, DEFERRED_END_MS]);
    } catch (error) {
      if (!(error instanceof MinikeyError) || mayPass(error)) throw error;
      await this.#restoreInSteps(channel, key);
    }
  }

  async #restoreInSteps(channel: Channel, key: Bytes): Promise<void> {
    const storedMs = Number(await this.#request(channel, ["PEXPIRETIME", key]));
    if (storedMs < OFFSET_MS || storedMs >= DEFERRED_END_MS) return;
    await this.#request(channel, ["PEXPIREAT", key, storedMs - OFFSET_MS]);
  }

  #request(channel: Channel, args: readonly Argument[]): Promise<WireReply> {
    return requestRepeatable(channel, args, this.#options.timeoutMs);
  }
}

const keysDeletedBy = (name: string, words: readonly Bytes[]): Key[] =>
  name === "DEL" || name === "UNLINK" ? words.slice(1).map((word) => word.latin1Slice()) : [];

/** An expiry goes with its value to another key. Deleted keys are forgotten, which bounds the memory. */
function followKeys(name: string, words: readonly Bytes[], keys: Set<Key>): void {
  for (const key of keysDeletedBy(name, words)) keys.delete(key);
  if ((name === "RENAME" || name === "RENAMENX" || name === "COPY") && words.length > 2) {
    if (keys.has(words[1].latin1Slice())) keys.add(words[2].latin1Slice());
  }
}
