/** Two keys of one type that clients share, and the history of all that they did to them. */

import assert from "node:assert/strict";
import { itemsOf } from "../../../src/collections/items.js";
import type { Span } from "../../../src/collections/node.js";
import { NAMINGS_MAX } from "../../../src/commands/collections/repeated-keys.js";
import { BATCH_WEIGHT_MAX, TURN_WEIGHT_MAX } from "../../../src/commands/weight.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { History } from "../../checks/linearizability.js";
import { type Answer, isKnown, isRefused } from "../../cluster/client.js";
import { recordFinalRead } from "../final-read.js";
import type { Load, LoadClient } from "../workload.js";
import type { BackedUpKeys } from "./collection-backups.js";
import { BACKUP, type Call, flatten, LONG_TTL_MS, modelOf, NEXT_COMMAND, NEXT_KEY, SCRIPT } from "./model.js";
import { byName, type Choice, type Item, type Rules } from "./rules.js";
import type { ScriptClient } from "./script-client.js";

export interface Size {
  /** Of a key that was filled, about. */
  readonly items: number;
  /** Before each name. */
  readonly paddingBytes: number;
  /** Of commands: they are about a whole key, such as `RENAME`. */
  readonly wholeShare: number;
}

/** Each write of unknown outcome may double the search, and states are large. */
const UNKNOWN_MAX = 4;
const SCRIPT_COMMANDS_MAX = 4;
const BURST_SHARE = 0.1;
const BURST_COMMANDS = 3;
/** The arguments of one item, in commands that may have it twice. */
const ITEM_WIDTHS: Readonly<Record<string, number | undefined>> = {
  HSET: 2,
  HDEL: 1,
  SADD: 1,
  SREM: 1,
  ZADD: 2,
  ZREM: 1,
};
/** Of commands that may name their last source twice: the argument that counts the sources, 0 where none does. */
const SOURCES_COUNTED_AT: Readonly<Record<string, number | undefined>> = {
  SDIFFSTORE: 0,
  SUNIONSTORE: 0,
  SINTERCARD: 1,
  ZUNIONSTORE: 2,
};
const HEAVY_EVERY = 8;
const HEAVY_PADDING_MAX = 30;
const SOURCES_PADDING_MAX = 450;
/** These read, whatever the type. */
const READS = /LEN$|CARD$|GET|RANGE$|MEMBERS?$|^ZRANK|SCORE$/;

/** Too much for one turn: a sorted set of a hundred members counts each time that it is named, a set by its names alone. */
function withMoreSources(call: Call, countAt: number): Call {
  const more = call[0] === "ZUNIONSTORE" ? NAMINGS_MAX - 1 : TURN_WEIGHT_MAX;
  const end = countAt === 0 ? call.length : countAt + 1 + Number(call[countAt]);
  const longer = call.toSpliced(end, 0, ...Array.from({ length: more }, () => call[end - 1]));
  return countAt === 0 ? longer : longer.with(countAt, `${Number(call[countAt]) + more}`);
}

export class KeyPair {
  readonly #load: Load;
  readonly #rules: Rules;
  readonly #size: Size;
  readonly #keys: readonly string[];
  readonly #padding: string;
  readonly #history = new History<Call>();
  /** Keys that were last seen with few items. */
  readonly #low: Set<string>;
  #unknown = 0;
  #fresh = 0;
  #repeatable = 0;

  /** `prefix`: with a `{tag}`, both keys are in one partition. */
  constructor(load: Load, rules: Rules, size: Size, prefix: string) {
    this.#load = load;
    this.#rules = rules;
    this.#size = size;
    this.#keys = [`${prefix}:a`, `${prefix}:b`];
    this.#padding = "x".repeat(size.paddingBytes);
    this.#low = new Set(this.#keys);
  }

  /** Clients are to go on with another pair. */
  get isSpent(): boolean {
    return this.#unknown >= UNKNOWN_MAX;
  }

  /** Sends one command, or at times a few on one key at once: in one batch, each works on pages that are not stored yet. */
  act(client: LoadClient, next: () => void): void {
    const { random, nowMs } = this.#load.world;
    const keys = this.#drawKeys();
    let open = random.chance(BURST_SHARE) ? BURST_COMMANDS : 1;
    for (const call of Array.from({ length: open }, () => this.#choose(this.#size.wholeShare, keys))) {
      client.send(this.#padded(this.#weighted(call)), (reply) => {
        this.#record(call, this.#understand(call, reply), nowMs, READS.test(call[0]));
        open -= 1;
        if (open === 0) next();
      });
    }
  }

  /** Sends several as one script. More of them are about whole keys: what follows these works on pages that are not stored yet. */
  async actInScript(client: ScriptClient): Promise<void> {
    const { random, nowMs } = this.#load.world;
    const length = 1 + random.below(SCRIPT_COMMANDS_MAX);
    const calls = Array.from({ length }, () => this.#choose(2 * this.#size.wholeShare));
    const reply = await client.send(calls.map((call) => this.#padded(call)));
    const answer = Array.isArray(reply)
      ? calls.map((call, i) => String(this.#understand(call, reply[i]))).join(NEXT_COMMAND)
      : reply;
    const isRead = calls.every(([command]) => READS.test(command));
    this.#record([SCRIPT, ...calls.map((call) => call.join(" "))], answer, nowMs, isRead);
  }

  #record(call: Call, answer: Answer, invokedMs: number, isRead: boolean): void {
    const { nowMs } = this.#load.world;
    // Else a new limit would leave a kind of command untested, unnoticed.
    assert(
      !(answer instanceof MinikeyError && answer.code === "BAD_REQUEST"),
      `${call[0]} is refused: ${String(answer)}`,
    );
    if (isKnown(answer)) {
      this.#history.record(call, answer, invokedMs, nowMs);
      if (call[0] === this.#rules.count && Number(answer) < this.#size.items / 8) this.#low.add(call[1]);
    } else if (!isRefused(answer) && !isRead) {
      this.#history.record(call, undefined, invokedMs, nowMs);
      this.#unknown += 1;
    }
  }

  /** Some commands name their last item, or source, again and again. That changes nothing, but they are carried out in steps. */
  #weighted(call: Call): Call {
    const countAt = SOURCES_COUNTED_AT[call[0]];
    if (countAt !== undefined && this.#size.paddingBytes <= SOURCES_PADDING_MAX) {
      return this.#load.world.random.chance(0.5) ? withMoreSources(call, countAt) : call;
    }
    const width = ITEM_WIDTHS[call[0]];
    if (width === undefined || this.#padding.length > HEAVY_PADDING_MAX) return call;
    this.#repeatable += 1;
    if (this.#repeatable % HEAVY_EVERY !== 1) return call;
    return [...call, ...Array.from({ length: BATCH_WEIGHT_MAX / width }, () => call.slice(-width)).flat()];
  }

  #padded(call: Call): string[] {
    return call.map((word) => (word.startsWith("#") ? this.#padding + word : word));
  }

  #drawKeys(): readonly string[] {
    return this.#load.world.random.chance(0.5) ? this.#keys : this.#keys.toReversed();
  }

  #choose(wholeShare: number, [key, other] = this.#drawKeys()): Call {
    const { random } = this.#load.world;
    const { items: size } = this.#size;
    const name = () => `#${random.below(2 * size)}`;
    const choice: Choice = { random, key, other, size, name, fresh: () => (this.#fresh += 1) };
    if (this.#low.delete(key)) return this.#rules.add(choice, size);
    if (random.chance(wholeShare)) {
      return random.pick([
        ["DEL", key],
        ["RENAME", key, other],
        ["COPY", key, other, "REPLACE"],
        ["PEXPIRE", key, `${1 + random.below(200)}`],
        this.#rules.readAll(key),
        this.#rules.readAll(key),
      ]);
    }
    const share = random.unit();
    if (share < 0.08) return random.chance(0.5) ? ["PERSIST", key] : ["PEXPIRE", key, `${LONG_TTL_MS}`];
    if (share < 0.2) return [this.#rules.count, key];
    return share < 0.45
      ? this.#rules.add(choice, 1 + random.below(4))
      : random.pick(this.#rules.choices(choice));
  }

  #unpadded(word: string): string {
    return word.startsWith(`${this.#padding}#`) ? word.slice(this.#padding.length) : word;
  }

  /** As the model answers: hashes and sets by name. */
  #understand([command]: Call, reply: Answer): Answer {
    if (!isKnown(reply)) return reply;
    const words = flatten(reply).map((word) => this.#unpadded(word));
    if (command === "SMEMBERS") return words.sort().join(" ");
    if (command !== "HGETALL") return words.join(" ");
    const fields = words.flatMap((word, i): Item[] => (i % 2 === 0 ? [[word, Number(words[i + 1])]] : []));
    return flatten(fields.sort(byName)).join(" ");
  }

  /** A backup is a read of both keys, at some moment between the two. */
  onBackup(backup: BackedUpKeys, invokedMs: number, returnedMs: number): void {
    const { type } = this.#rules;
    const textOf = ({ bytes, start, end }: Span) => this.#unpadded(bytes.latin1Slice(start, end));
    const [first, second] = this.#keys.map((key) => {
      const stored = (backup.get(key) ?? []).flatMap((leaf) => Array.from(itemsOf(type, leaf)));
      const items = stored.map(({ name, value, score }): Item => {
        if (type === "list" || type === "set") return [textOf(type === "list" ? value : name)];
        return [textOf(name), type === "hash" ? Number(textOf(value)) : score];
      });
      return type === "hash" || type === "set" ? items.sort(byName) : items;
    });
    const answer = flatten([first, NEXT_KEY, second]).join(" ");
    this.#history.record([BACKUP, ...this.#keys], answer, invokedMs, returnedMs);
  }

  async check(): Promise<void> {
    for (const key of this.#keys) {
      const call = this.#rules.readAll(key);
      await recordFinalRead(this.#load, this.#history, call, call, (reply) => this.#understand(call, reply));
    }
    this.#load.judge.expect(modelOf(this.#rules), this.#history.operations, this.#keys.join(" and "));
  }
}
