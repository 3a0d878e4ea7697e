/**
 * Which keys and folders this node's clients ask for most, for `HOTKEYS`. About a thousand commands a second are looked at,
 * however many there are: all of them while there are few. Each counts for those that were passed over.
 */
import { keyArguments } from "../../commands/key-positions.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { KEY_BYTES_MAX, type Key } from "../../core/bytes.js";
import { HeavyHitters } from "../../core/heavy-hitters.js";
import type { KeyspaceId } from "../../core/ids.js";
import { foldersOf } from "../../core/key-folders.js";
import type { RequestContext } from "../../node/protocol/database.js";
import type { Clock } from "../../ports/clock.js";
import { familyOf } from "./family.js";

/** How many are looked at before it is decided anew how many are passed over, and in what time that should be. */
const SAMPLES = 100;
const SAMPLES_MS = 100;
const STEP_MAX = 1_000_000;
/** Of keys, and of folders. */
const NAMES_MAX = 2_000;
const HALF_LIFE_MS = 60_000;

export interface Heat {
  readonly name: Key;
  readonly perSecond: number;
}

export class HotKeys {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** Names begin with a character that stands for the keyspace. */
  #keys: HeavyHitters;
  #folders: HeavyHitters;
  /** Commands to pass over. */
  #toSkip = 0;
  /** One in so many is looked at, in the mean. */
  #step = 1;
  #samplesLeft = SAMPLES;
  #sinceMs: number;
  #random = 1;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
    this.#keys = this.#newNames();
    this.#folders = this.#newNames();
  }

  /** Of a command with several keys, one is looked at for all. */
  note(spec: CommandSpec, args: Args, context: RequestContext): void {
    this.#toSkip -= 1;
    if (this.#toSkip >= 0) return;
    const nowMs = this.#clock.monotonicMs();
    if (context.unusedNumber === undefined) this.#add(spec, args, context.keyspace, nowMs);
    this.#samplesLeft -= 1;
    if (this.#samplesLeft === 0) this.#adapt(nowMs);
    // A fixed step would see the same place of a repeated pattern each time.
    this.#toSkip = this.#below(2 * this.#step - 1);
  }

  /** The hottest first. `ids`: all that the keyspace has had. */
  read(ids: readonly KeyspaceId[]): { readonly keys: readonly Heat[]; readonly folders: readonly Heat[] } {
    const nowMs = this.#clock.monotonicMs();
    const namesIn = (names: HeavyHitters): Heat[] =>
      names
        .rates(nowMs)
        .filter(([name]) => ids.includes(name.charCodeAt(0) as KeyspaceId))
        .map(([name, perSecond]) => ({ name: name.slice(1), perSecond }));
    return { keys: namesIn(this.#keys), folders: namesIn(this.#folders) };
  }

  #add(spec: CommandSpec, args: Args, keyspace: KeyspaceId, nowMs: number): void {
    if (familyOf(spec) === "other") return;
    const positions = keyArguments(spec.keys, args);
    // What has no keys, or too few words.
    if (positions.length === 0) return;
    const at = positions[this.#below(positions.length)];
    if (args.lengthBytes(at) > KEY_BYTES_MAX) return;
    const key = args.key(at);
    const weight = this.#step * positions.length;
    const sign = String.fromCharCode(keyspace);
    this.#keys.add(sign + key, weight, nowMs);
    for (const folder of foldersOf(key)) this.#folders.add(sign + folder, weight, nowMs);
  }

  #adapt(nowMs: number): void {
    const tookMs = Math.max(nowMs - this.#sinceMs, 0.1);
    this.#step = Math.min(Math.max(1, Math.round((this.#step * SAMPLES_MS) / tookMs)), STEP_MAX);
    this.#samplesLeft = SAMPLES;
    this.#sinceMs = nowMs;
  }

  #below(bound: number): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#random / 2 ** 32) * bound);
  }

  #newNames(): HeavyHitters {
    return new HeavyHitters({ namesMax: NAMES_MAX, halfLifeMs: HALF_LIFE_MS, nowMs: this.#sinceMs });
  }
}
