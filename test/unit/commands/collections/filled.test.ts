/** Whatever `KV.FILL` stores is a collection that all commands can work on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cutLeaf, type Item, itemsOf, LeafWriter } from "../../../../src/collections/items.js";
import { type Span, spanOf } from "../../../../src/collections/node.js";
import { CONSUMER, FACTS, GROUP, OWNED, PENDING } from "../../../../src/collections/stream-layout.js";
import { MapReply, type Reply, Slice } from "../../../../src/commands/reply.js";
import type { Word } from "../../../../src/commands/words.js";
import { type Bytes, copyBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { INT64_MAX } from "../../../../src/core/int64.js";
import type { CollectionType } from "../../../../src/core/value-types.js";
import { execute, sliceBytes } from "../../../../src/server/execute.js";
import { Generator, type Maker } from "../../../support/differential-commands.js";
import { HASH_MAKERS } from "../../../support/differential-hashes.js";
import { LIST_MAKERS } from "../../../support/differential-lists.js";
import { SET_MAKERS } from "../../../support/differential-sets.js";
import { SORTED_SET_MAKERS } from "../../../support/differential-sorted-sets.js";
import { STREAM_MAKERS } from "../../../support/differential-streams.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { Seeded } from "../../../support/seeded.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;

class Client {
  readonly #database = new MemoryDatabase({ clock: new HandClock() });

  run(...command: readonly Word[]): Promise<Reply> {
    return execute(this.#database, CONTEXT, command);
  }

  /** A refusal is an answer; whatever else is thrown would end a node. */
  ask(...command: readonly Word[]): Promise<Reply> {
    return this.run(...command).catch((error: unknown) => {
      if (error instanceof MinikeyError) return error;
      throw error;
    });
  }

  fill(key: string, type: CollectionType, after: number, leaf: Bytes): Promise<Reply> {
    return this.ask("KV.FILL", key, type, "any", "0", "0", String(after), leaf);
  }

  /** Undefined when the key holds no such collection. */
  async whole(key: string, type: CollectionType): Promise<Bytes | undefined> {
    const found = (await this.run("KV.GET", key)) as [string, number, number, Slice] | null;
    return found?.[0] === type ? sliceBytes(found[3]) : undefined;
  }
}

function leafOf(type: CollectionType, items: readonly Item[]): Bytes {
  const leaf = new LeafWriter(type);
  for (const item of items) leaf.add(item);
  return leaf.take();
}

// --- What is filled in: with the names that the makers of commands use ---

const names = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => ["a", "b", "c", "", "12"].at(i) ?? `item ${i}`);

function streamOf(key: string, count: number): string[][] {
  const commands = names(count).map((name, i) => ["XADD", key, `${1 + (i >> 3)}-${i & 7}`, "f", name]);
  for (const group of ["g0", "g1"]) {
    commands.push(["XGROUP", "CREATE", key, group, "0"]);
    for (const name of ["c0", "c1"]) {
      commands.push(["XREADGROUP", "GROUP", group, name, "COUNT", `${count >> 2}`, "STREAMS", key, ">"]);
    }
  }
  return [...commands, ["XGROUP", "CREATECONSUMER", key, "g0", "c2"], ["XDEL", key, "1-1"]];
}

interface Subject {
  readonly key: string;
  readonly makers: readonly Maker[];
  readonly build: (key: string, count: number) => string[][];
  /** Fails when commands that tell the same thing disagree. */
  readonly check: (client: Client, key: string) => Promise<void>;
}

/** The command that counts agrees with the items, and so does one that finds each item by its name. */
const agreeing =
  (type: CollectionType, counter: string, finder?: string): Subject["check"] =>
  async (client, key) => {
    const items = [...itemsOf(type, spanOf((await client.whole(key, type))!))];
    assert.equal(await client.run(counter, key), items.length);
    if (finder === undefined) return;
    const all = items.map(({ name }) => copyBytes(name.bytes, name.start, name.end));
    assert.equal(new Set(all.map((name) => name.latin1Slice())).size, all.length, "no name is there twice");
    const found = (await client.run(finder, key, ...all)) as Reply[];
    assert.ok(!found.includes(null) && !found.includes(0), "every item is found");
  };

const SUBJECTS: Readonly<Record<CollectionType, Subject>> = {
  hash: {
    key: "h0",
    makers: HASH_MAKERS,
    build: (key, count) => [["HSET", key, ...names(count).flatMap((name) => [name, name])]],
    check: agreeing("hash", "HLEN", "HMGET"),
  },
  list: {
    key: "l0",
    makers: LIST_MAKERS,
    build: (key, count) => [["RPUSH", key, ...names(count)]],
    check: agreeing("list", "LLEN"),
  },
  set: {
    key: "s0",
    makers: SET_MAKERS,
    build: (key, count) => [["SADD", key, ...names(count)]],
    check: agreeing("set", "SCARD", "SMISMEMBER"),
  },
  zset: {
    key: "z0",
    makers: SORTED_SET_MAKERS,
    build: (key, count) => [["ZADD", key, ...names(count).flatMap((name, i) => [String(i % 7), name])]],
    check: agreeing("zset", "ZCARD", "ZMSCORE"),
  },
  stream: { key: "x0", makers: STREAM_MAKERS, build: streamOf, check: checkStream },
};

async function sample(type: CollectionType, count: number): Promise<Item[]> {
  const client = new Client();
  for (const command of SUBJECTS[type].build("k", count)) await client.run(...command);
  return [...itemsOf(type, spanOf((await client.whole("k", type))!))];
}

// --- What holds of a stream ---

const fieldsOf = (reply: Reply) =>
  Object.fromEntries((reply as MapReply).entries as [string, Reply][]) as Record<string, Reply>;
const textOf = (reply: Reply): string =>
  reply instanceof Slice ? sliceBytes(reply).latin1Slice() : (reply as string);

function checkCount(count: Reply): void {
  assert.ok(
    (count as number) >= 0 && (count as number) <= INT64_MAX,
    "a count is an unsigned 63-bit integer",
  );
}

/** Returns how many consumers the group has. */
function checkGroup(group: Record<string, Reply>): number {
  const pending = group["pending"] as Reply[][];
  const consumers = (group["consumers"] as Reply[]).map(fieldsOf);
  const owned = consumers.flatMap((consumer) => {
    const own = consumer["pending"] as Reply[][];
    assert.equal(consumer["pel-count"], own.length);
    return own.map(([id]) => `${textOf(id)} ${textOf(consumer["name"])}`);
  });
  assert.deepEqual(
    pending.map(([id, owner]) => `${textOf(id)} ${textOf(owner)}`).toSorted(),
    owned.toSorted(),
  );
  for (const count of [group["entries-read"] ?? 0, ...pending.map((one) => one[3])]) checkCount(count);
  return consumers.length;
}

async function checkStream(client: Client, key: string): Promise<void> {
  // A new group and a new consumer get numbers of their own, and so nothing of any other.
  await client.run("XGROUP", "CREATE", key, "new", "0");
  await client.run("XGROUP", "CREATECONSUMER", key, "new", "new");
  const info = fieldsOf(await client.run("XINFO", "STREAM", key, "FULL", "COUNT", "0"));
  const consumers = (info["groups"] as Reply[]).reduce(
    (sum: number, one) => sum + checkGroup(fieldsOf(one)),
    0,
  );
  const items = [...itemsOf("stream", spanOf((await client.whole(key, "stream"))!))];
  const countOf = (kind: number): number => items.filter((item) => kindOf(item) === kind).length;
  assert.equal(countOf(CONSUMER), consumers, "every consumer is in one group");
  assert.equal(countOf(OWNED), consumers + countOf(PENDING));
  assert.equal(await client.run("XGROUP", "DESTROY", key, "new"), 1);
}

const kindOf = ({ name }: Item): number => name.bytes[name.start];

// --- Ways to get it wrong ---

function withOtherByte(random: Seeded, { bytes, start, end }: Span): Span {
  const copy = copyBytes(bytes, start, end);
  // The last bytes of the numbers in a stream's items are at 5 and 6.
  const at = random.chance(0.5) ? random.pick([5, 6]) : random.below(copy.length);
  if (at < copy.length) copy[at] = random.chance(0.7) ? random.below(9) : random.pick([0x7f, 0x80, 0xff]);
  return spanOf(copy);
}

function spoiled(random: Seeded, all: readonly Item[]): Item[] {
  const items = [...all];
  for (let left = random.below(4); left > 0; left -= 1) {
    const [at, other] = [random.below(items.length), random.below(items.length)];
    const item = items[at];
    random.pick([
      () => items.splice(at, 1),
      () => items.splice(other, 0, item),
      () => items.splice(other, 0, ...items.splice(at, 1)),
      () => items.splice(other, 0, { ...item, name: withOtherByte(random, item.name) }),
      () => items.splice(at, random.below(2), { ...item, value: withOtherByte(random, item.value) }),
      () => items.splice(other, 0, { ...item, value: items[other].value, score: -item.score }),
    ])();
  }
  return items;
}

function spoiledParts(random: Seeded, type: CollectionType, items: readonly Item[]) {
  const parts = [...cutLeaf(type, leafOf(type, spoiled(random, items)), random.pick([150, 600, 10_000]))];
  const some = parts.filter((_, i) => i === 0 || random.chance(0.9));
  some.splice(1 + random.below(some.length), 0, random.pick(parts));
  return some.map(({ after, leaf }) => ({
    // 1 is behind no more than any collection has.
    after: after > 0 && random.chance(0.5) ? 1 : after,
    leaf: random.chance(0.05) ? withOtherByte(random, spanOf(leaf)).bytes : leaf,
  }));
}

async function fillAndUse(type: CollectionType, items: readonly Item[], seed: number): Promise<void> {
  const { key, makers, check } = SUBJECTS[type];
  const client = new Client();
  const random = new Seeded(seed);
  const generator = new Generator(random);
  const use = async (some: readonly Maker[]): Promise<void> => {
    // A server answers COMMAND itself; no database gets it.
    for (const words of some.map((make) => make(generator)))
      if (words[0] !== "COMMAND") await client.ask(...words);
    if ((await client.whole(key, type)) !== undefined) await check(client, key);
  };
  for (const { after, leaf } of spoiledParts(random, type, items)) {
    const before = await client.whole(key, type);
    const isRefused = (await client.fill(key, type, after, leaf)) instanceof MinikeyError;
    if (isRefused) assert.deepEqual(await client.whole(key, type), before, "a refusal changes nothing");
    await use(makers.filter(() => random.chance(0.05)));
  }
  await use(makers);
}

const SEEDS = Number(process.env["FILL_SEEDS"] ?? 60);

for (const type of Object.keys(SUBJECTS) as CollectionType[]) {
  test(`all commands work on a ${type} whose items were left out, repeated, reordered or changed`, async () => {
    const samples = [await sample(type, 8), await sample(type, type === "stream" ? 32 : 200)];
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      await fillAndUse(type, samples[seed % 2], seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: FILL_SEEDS=${seed} npm test -- collections/filled`, { cause });
      });
    }
  });
}

// --- Streams, case by case ---

const fillStream = (client: Client, items: readonly Item[], after = 0): Promise<Reply> =>
  client.fill("k", "stream", after, leafOf("stream", items));

test("a stream is consistent after each of its items, and the same after the last", async () => {
  const items = await sample("stream", 8);
  const whole = new Client();
  for (const [i, item] of items.entries()) {
    assert.ok(Array.isArray(await fillStream(whole, [item], i)));
    const cut = new Client();
    await fillStream(cut, items.slice(0, i + 1));
    await checkStream(cut, "k");
    await cut.ask("XGROUP", "DELCONSUMER", "k", "g0", "c0");
    await checkStream(cut, "k");
  }
  assert.deepEqual(await whole.whole("k", "stream"), leafOf("stream", items));
});

test("the items of one part may be in any order, and lack those that others imply", async () => {
  const items = await sample("stream", 8);
  const client = new Client();
  await fillStream(client, items.filter((item) => kindOf(item) !== OWNED).toReversed());
  assert.deepEqual(await client.whole("k", "stream"), leafOf("stream", items));
});

test("what is claimed or made between two parts stays so", async () => {
  const items = await sample("stream", 8);
  const cut = items.findIndex((item) => kindOf(item) === OWNED);
  const client = new Client();
  await fillStream(
    client,
    items.toSpliced(cut, items.findLastIndex((item) => kindOf(item) === OWNED) + 1 - cut),
  );
  await client.run("XCLAIM", "k", "g0", "other", "0", "1-0");
  await client.run("XGROUP", "CREATE", "k", "later", "0");
  await client.run("XGROUP", "CREATECONSUMER", "k", "later", "c0");
  assert.ok(Array.isArray(await fillStream(client, [items[0], ...items.slice(cut)], cut)));
  await client.run("XGROUP", "CREATECONSUMER", "k", "g0", "last");
  await checkStream(client, "k");
});

const reasonOf = (reply: Reply): string => (reply instanceof MinikeyError ? reply.message : "it is stored");

/** With one byte of its name or its value set. */
function changed(item: Item, part: "name" | "value", at: number, byte: number): Item {
  const { bytes, start, end } = item[part];
  const copy = copyBytes(bytes, start, end);
  copy[at < 0 ? copy.length + at : at] = byte;
  return { ...item, [part]: spanOf(copy) };
}

test("items that contradict others are refused, in the same part or a later one, and the key stays as it is", async () => {
  const items = await sample("stream", 8);
  const [facts, group, consumer, pending] = [FACTS, GROUP, CONSUMER, PENDING].map(
    (kind) => items.find((item) => kindOf(item) === kind)!,
  );
  const wrong: readonly (readonly [Item, RegExp])[] = [
    [changed(group, "value", 5, 99), /a group has two numbers/],
    [changed(group, "name", -1, 99), /two groups have one number/],
    [changed(consumer, "value", 5, 99), /a consumer has two numbers/],
    [changed(consumer, "name", -1, 99), /two consumers have one number/],
    [changed(consumer, "name", 6, 99), /a consumer has no group/],
    [changed(pending, "value", 5, 99), /a pending entry has no consumer/],
    [changed(pending, "name", 6, 99), /a pending entry has no consumer/],
    [changed(facts, "value", 32, 0x80), /no items of a stream/],
    [changed(group, "value", -8, 0x80), /no items of a stream/],
    [changed(pending, "value", -8, 0x80), /no items of a stream/],
    [changed(items.at(-1)!, "value", 0, 99), /no items of a stream/],
    [{ ...items.at(-1)!, value: spanOf(copyBytes(facts.value.bytes, 0, 0)) }, /no items of a stream/],
  ];
  const client = new Client();
  await fillStream(client, items);
  for (const [item, reason] of wrong) {
    assert.match(reasonOf(await fillStream(client, [...items, item])), reason);
    assert.match(reasonOf(await fillStream(client, [item], items.length)), reason);
    assert.deepEqual(await client.whole("k", "stream"), leafOf("stream", items));
  }
});
