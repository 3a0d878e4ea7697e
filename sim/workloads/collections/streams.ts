/**
 * A stream with two consumer groups, through connections of Redis clients. Producers add entries and delete some. Consumers
 * read, also with `BLOCK`, acknowledge, and claim what others have left.
 *
 * Ids only grow, whatever the clocks do. An entry is there once, with the id that was answered. Each group gets it once as
 * new, and has it pending until its `XACK`.
 */
import assert from "node:assert/strict";
import { type Answer, isKnown, isRefused } from "../../cluster/client.js";
import type { RedisConnection } from "../../library/redis-connection.js";
import { askHealed } from "../final-read.js";
import { repeatConnected, type SimLoad, type SimWorkload } from "../workload.js";
import { StreamGroup } from "./stream-group.js";

type Entry = readonly [id: string, fields: readonly string[] | null];

const KEY = "stream";
const GROUPS = ["g1", "g2"];
const PADDINGS_BYTES = [0, 100, 600];
/** Of the entries that consumers get: they stay pending, for another to claim. */
const STALLED_SHARE = 0.2;
const ALL = "1000000";

function isAfter(id: string, other: string): boolean {
  const [[ms, number], [otherMs, otherNumber]] = [id, other].map((one) => one.split("-").map(Number));
  return ms > otherMs || (ms === otherMs && number > otherNumber);
}

const entriesOf = (read: Answer): Entry[] => (read === null ? [] : (read as [string, Entry[]][])[0][1]);
const readNew = (group: string, consumer: string, ...options: string[]): string[] => [
  ...["XREADGROUP", "GROUP", group, consumer, ...options],
  ...["STREAMS", KEY, ">"],
];

export class Streams implements SimWorkload {
  readonly name = "streams";
  readonly property = "a stream delivers each entry once";
  #groups: readonly StreamGroup[] = [];
  /** Names of the groups that are known to be there. */
  readonly #created = new Set<string>();
  #padding = "";
  #sent = 0;
  /** The number in each entry that some client has heard of, by its id. */
  readonly #numbers = new Map<string, string>();
  readonly #refused = new Set<string>();
  #lastId = "0-0";
  /** Ids that `XDEL` was sent for, and whether it was answered. */
  readonly #deleted = new Map<string, boolean>();

  start(load: SimLoad): void {
    this.#padding = "x".repeat(load.world.random.pick(PADDINGS_BYTES));
    this.#groups = GROUPS.map((name) => new StreamGroup(name, load.expect));
    for (let i = 0; i < 2; i += 1) repeatConnected(load, (connection) => this.#produce(load, connection));
    for (const [i, group] of [...this.#groups, ...this.#groups].entries()) {
      repeatConnected(load, (connection) => this.#consume(load, connection, group, `consumer${i}`));
    }
  }

  async #produce(load: SimLoad, connection: RedisConnection): Promise<void> {
    const { random } = load.world;
    if (this.#numbers.size === 0 || random.chance(0.9)) {
      await Promise.all(Array.from({ length: 1 + random.below(3) }, () => this.#add(load, connection)));
      return;
    }
    const id = random.pick([...this.#numbers.keys()]);
    if (this.#deleted.has(id)) return;
    this.#deleted.set(id, false);
    const answer = await connection.send(["XDEL", KEY, id]);
    if (!isKnown(answer)) return;
    load.expect(answer === 1, `XDEL did not find ${id}`);
    this.#deleted.set(id, true);
  }

  async #add(load: SimLoad, connection: RedisConnection): Promise<void> {
    this.#sent += 1;
    const [number, before] = [`${this.#sent}`, this.#lastId];
    const id = await connection.send(["XADD", KEY, "*", "number", number, "padding", this.#padding]);
    if (isRefused(id)) this.#refused.add(number);
    if (typeof id !== "string") return;
    load.expect(isAfter(id, before), `XADD gave ${id} after ${before}`);
    this.#note(load, [[id, ["number", number]]]);
  }

  /** Returns the ids. */
  #note(load: SimLoad, entries: readonly Entry[]): string[] {
    for (const [id, fields] of entries) {
      load.expect(fields !== null || this.#deleted.has(id), `${id} has no fields, and nobody deleted it`);
      if (fields === null) continue;
      const known = this.#numbers.get(id) ?? fields[1];
      load.expect(known === fields[1], `${id} is entry ${known}, and entry ${fields[1]}`);
      this.#numbers.set(id, known);
      if (isAfter(id, this.#lastId)) this.#lastId = id;
    }
    return entries.map(([id]) => id);
  }

  async #consume(
    load: SimLoad,
    connection: RedisConnection,
    group: StreamGroup,
    name: string,
  ): Promise<void> {
    const { random, nowMs } = load.world;
    const share = random.unit();
    const count = `${1 + random.below(6)}`;
    if (!this.#created.has(group.name)) {
      const answer = await connection.send(["XGROUP", "CREATE", KEY, group.name, "0", "MKSTREAM"]);
      if (isKnown(answer) || String(answer).includes("already exists")) this.#created.add(group.name);
    } else if (share < 0.4) {
      const blocksMs = random.pick([0, 50, 1_200]);
      const block = blocksMs === 0 ? [] : ["BLOCK", `${blocksMs}`];
      const read = await connection.send(readNew(group.name, name, "COUNT", count, ...block), blocksMs);
      load.expect(!String(read).includes("No such key"), `group ${group.name} is gone`);
      if (isKnown(read)) group.onDelivered(this.#note(load, entriesOf(read)));
    } else if (share < 0.5) {
      const claim = await connection.send(["XAUTOCLAIM", KEY, group.name, name, "100", "0", "COUNT", count]);
      if (isKnown(claim)) group.onDeliveredAgain(this.#note(load, (claim as Entry[][])[1]), nowMs);
    } else if (share < 0.55) {
      const own = await connection.send([...readNew(group.name, name, "COUNT", count).slice(0, -1), "0"]);
      if (isKnown(own)) group.onDeliveredAgain(this.#note(load, entriesOf(own)), nowMs);
    } else {
      const ids = group.unacknowledged.splice(0, Number(count)).filter(() => !random.chance(STALLED_SHARE));
      await Promise.all(ids.map((id) => this.#acknowledge(load, connection, group, id)));
    }
  }

  async #acknowledge(
    load: SimLoad,
    connection: RedisConnection,
    group: StreamGroup,
    id: string,
  ): Promise<void> {
    group.countAcknowledging(id, 1);
    const count = await connection.send(["XACK", KEY, group.name, id]);
    if (isRefused(count)) group.countAcknowledging(id, -1);
    if (isKnown(count)) group.onAcknowledged(id, Number(count), load.world.nowMs, this.#deleted.has(id));
  }

  async check(load: SimLoad): Promise<void> {
    const entries = (await askHealed(load, ["XRANGE", KEY, "-", "+"])) as Entry[];
    const ids = this.#note(load, entries);
    const numbers = entries.map(([, fields]) => String(fields?.[1]));
    for (const [i, id] of ids.entries()) {
      assert(i === 0 || isAfter(id, ids[i - 1]), `${id} stands behind ${ids[i - 1]}`);
      assert(numbers.indexOf(numbers[i]) === i, `entry ${numbers[i]} is there twice`);
      assert(!this.#refused.has(numbers[i]), `entry ${numbers[i]} was refused, and is there`);
      assert(this.#deleted.get(id) !== true, `${id} was deleted, and is there`);
    }
    for (const id of this.#numbers.keys()) assert(ids.includes(id) || this.#deleted.has(id), `${id} is lost`);
    const kept = ids.filter((id) => !this.#deleted.has(id));
    for (const group of this.#groups.filter(({ name }) => this.#created.has(name))) {
      group.onDelivered(this.#note(load, entriesOf(await askHealed(load, readNew(group.name, "last")))));
      const pending = (await askHealed(load, ["XPENDING", KEY, group.name, "-", "+", ALL])) as string[][];
      group.check(kept, new Set(pending.map(([id]) => id)));
      await checkOwners(load, group.name);
    }
  }
}

/** Each pending entry is with one consumer. */
async function checkOwners(load: SimLoad, group: string): Promise<void> {
  const summary = await askHealed(load, ["XPENDING", KEY, group]);
  const [count, , , consumers] = summary as [number, unknown, unknown, string[][] | null];
  const owned = (consumers ?? []).reduce((sum, [, own]) => sum + Number(own), 0);
  assert(owned === count, `group ${group} has ${count} pending entries, and its consumers ${owned}`);
}
