import assert from "node:assert/strict";
import { test } from "node:test";
import { cutLeaf, itemsOf, LeafWriter, type NewItem, sortedLeaf } from "../../../src/collections/items.js";
import { type Span, spanOf } from "../../../src/collections/node.js";
import { makeId } from "../../../src/collections/stream-id.js";
import { entryKey, fieldsValue, PENDING } from "../../../src/collections/stream-layout.js";
import { PART_BYTES_MAX } from "../../../src/commands/collections/fill-size.js";
import { itemsFromJson } from "../../../src/commands/collections/items-json.js";
import { type Reply, Slice } from "../../../src/commands/reply.js";
import { type Word } from "../../../src/commands/words.js";
import { asBytes, concatBytes, utf8ToBytes } from "../../../src/core/bytes.js";
import { keyspaceId } from "../../../src/core/ids.js";
import type { CollectionType } from "../../../src/core/value-types.js";
import { execute } from "../../../src/server/execute.js";
import { HandClock } from "../../support/hand-clock.js";
import { MemoryDatabase } from "../../support/memory-database.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;

class Client {
  readonly #database: MemoryDatabase;

  constructor(limits?: { readonly valueBytesMax: number }) {
    this.#database = new MemoryDatabase({ clock: new HandClock(), ...limits });
  }

  run(...command: readonly Word[]): Promise<Reply> {
    return execute(this.#database, CONTEXT, command);
  }

  /** All parts of about `sizeBytes`. */
  async parts(key: string, sizeBytes: number): Promise<{ after: number; items: Uint8Array }[]> {
    const parts: { after: number; items: Uint8Array }[] = [];
    let after = 0;
    do {
      const reply = await this.run("KV.ITEMS", key, String(after), String(sizeBytes));
      const [, , , value, next] = reply as [string, number, number, Slice, number];
      parts.push({ after, items: value.bytes.subarray(value.start, value.end) });
      after = next;
    } while (after > 0);
    return parts;
  }

  async fill(
    key: string,
    type: string,
    parts: readonly { after: number; items: Uint8Array }[],
  ): Promise<void> {
    for (const { after, items } of parts) {
      await this.run("KV.FILL", key, type, "any", "0", "0", String(after), items);
    }
  }
}

const words = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => `item ${(i + from) * 7919}`);

const textOf = ({ bytes, start, end }: Span): string => bytes.utf8Slice(start, end);

const FILLED: readonly (readonly [CollectionType, (items: readonly string[]) => string[], string[]])[] = [
  ["hash", (items) => ["HSET", "k", ...items.flatMap((item) => [item, `of ${item}`])], ["HDEL", "k"]],
  ["list", (items) => ["RPUSH", "k", ...items], ["LTRIM", "k", "100", "-1"]],
  ["set", (items) => ["SADD", "k", ...items], ["SREM", "k"]],
  ["zset", (items) => ["ZADD", "k", ...items.flatMap((item, i) => [String(i / 8), item])], ["ZREM", "k"]],
];

for (const [type, add, remove] of FILLED) {
  test(`a ${type} of any size comes back from its parts, which its history does not change`, async () => {
    for (const count of [1, 20, 3_000]) {
      const client = new Client();
      await client.run(...add(words(count + 500)));
      const gone = type === "list" ? remove : [...remove, ...words(500, count)];
      if (count > 500) await client.run(...gone);
      const parts = await client.parts("k", 4_000);
      assert.ok(count < 3_000 || parts.length > 5);

      await client.fill("copy", type, parts);
      assert.deepEqual(await client.parts("copy", 4_000), parts);
      // Parts that are sent again change nothing.
      await client.fill("copy", type, parts);
      await client.fill("copy", type, parts.slice(-1));
      assert.deepEqual(await client.parts("copy", 4_000), parts);

      const [, , , whole] = (await client.run("KV.GET", "k")) as [string, number, number, Slice];
      const bytes = whole.bytes.subarray(whole.start, whole.end);
      const joined = concatBytes(parts.map(({ items }, i) => (i === 0 ? items : items.subarray(1))));
      assert.deepEqual(sortedLeaf(type, bytes), sortedLeaf(type, joined));
      const cut = [...cutLeaf(type, joined, 4_000)].map(({ after, leaf }) => ({ after, items: leaf }));
      await client.fill("cut", type, cut);
      assert.deepEqual(await client.parts("cut", 4_000), parts);
      for (const { name, value } of itemsOf(type, spanOf(joined))) {
        assert.match(textOf(type === "list" ? value : name), /^item \d+$/);
      }
    }
  });
}

test("further items of a collection that is not there, or has another type, are refused", async () => {
  const client = new Client();
  await client.run("RPUSH", "k", "a", "b");
  const [{ items }] = await client.parts("k", 100);
  const behind = (key: string, type: string, after: string) =>
    client.run("KV.FILL", key, type, "any", "0", "0", after, items);
  await assert.rejects(behind("none", "list", "2"), /belong behind 2 others of a list, and the key has 0/);
  await assert.rejects(behind("k", "list", "3"), /the key has 2: store those first/);
  await assert.rejects(behind("k", "set", "2"), /the key has 0/);
  assert.equal(await client.run("LLEN", "k"), 2);
});

test("what is no list of items is refused before it is written", async () => {
  const client = new Client();
  const fill = (type: string, items: readonly number[]) =>
    client.run("KV.FILL", "k", type, "any", "0", "0", "0", Uint8Array.from(items));
  const wrong: readonly (readonly [string, readonly number[]])[] = [
    ["list", []],
    ["list", [0]],
    ["list", [1, 1, 97]],
    ["list", [0, 2, 97]],
    ["list", [0, 0xff, 0xff, 0xff]],
    ["set", [0, ...Array.from({ length: 150 }, () => 0x80), 0]],
    ["hash", [0, 1, 97]],
    ["zset", [0, 1, 97]],
    ["zset", [0, 9, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 97]],
  ];
  for (const [type, items] of wrong) await assert.rejects(fill(type, items), /these are no items of a/);
  await assert.rejects(client.run("KV.ITEMS", "k", "0", String(PART_BYTES_MAX + 1)), /at once at most/);
  assert.equal(await client.run("EXISTS", "k"), 0);
});

test("so is a stream that has used up the numbers of its groups and consumers", async () => {
  const client = new Client();
  await client.run("XGROUP", "CREATE", "k", "group", "0", "MKSTREAM");
  await client.run("XGROUP", "CREATECONSUMER", "k", "group", "consumer");
  const [{ items }] = await client.parts("k", 1_000);
  const leaf = concatBytes([items]);
  const [facts, group, consumer] = Array.from(itemsOf("stream", spanOf(leaf)), ({ value }) => ({ ...value }));
  for (const at of [facts.end - 6, group.start, consumer.start]) {
    const usedUp = Uint8Array.from(leaf).fill(0xff, at, at + 6);
    await assert.rejects(client.fill("copy", "stream", [{ after: 0, items: usedUp }]), /these are no items/);
  }
  await client.fill("copy", "stream", [{ after: 0, items }]);
  assert.equal(await client.run("XGROUP", "CREATECONSUMER", "copy", "group", "next"), 1);
});

test("so is a stream with the id 0-0, which no read delivers", async () => {
  const client = new Client();
  const fill = (id: string) => {
    const items = itemsFromJson("stream", spanOf(utf8ToBytes(`[["${id}","a","b"]]`)), false);
    return client.fill("k", "stream", [{ after: 0, items }]);
  };
  await assert.rejects(fill("0-0"), /must be greater than 0-0/);
  assert.equal(await client.run("EXISTS", "k"), 0);
  await fill("0-1");
  await client.run("XGROUP", "CREATE", "k", "group", "0");
  await client.run("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "k", ">");
  const leaf = concatBytes([(await client.parts("k", 1_000))[0].items]);
  for (const { name } of itemsOf("stream", spanOf(leaf))) {
    if (leaf[name.start] === PENDING) leaf[name.end - 1] = 0;
  }
  await assert.rejects(client.fill("k", "stream", [{ after: 0, items: leaf }]), /must be greater than 0-0/);
});

test("the limit for values holds for each text of a part, and a part is of bounded work", async () => {
  const client = new Client({ valueBytesMax: 2_000 });
  const text = (sizeBytes: number): Span => spanOf(asBytes(Buffer.alloc(sizeBytes)));
  const entry = (value: Span): NewItem => ({ name: entryKey(makeId(1, 1)), value });
  const fill = (type: CollectionType, items: readonly NewItem[]) => {
    const leaf = new LeafWriter(type);
    for (const item of items) leaf.add(item);
    return client.fill("k", type, [{ after: 0, items: leaf.take() }]);
  };
  const holding = (value: Span): readonly (readonly [CollectionType, NewItem])[] => [
    ["list", { value }],
    ["hash", { name: text(1), value }],
    ["set", { name: value }],
    ["zset", { name: value }],
    ["stream", entry(fieldsValue([text(1), value]))],
  ];
  for (const [type, item] of holding(text(2_000))) await fill(type, [item]);
  for (const [type, item] of holding(text(2_001))) {
    await assert.rejects(fill(type, [item]), /value of 2001 bytes is larger than the limit of 2000/);
  }
  const many = Array.from({ length: 600 }, () => text(2_000));
  await fill("stream", [entry(fieldsValue(many))]);
  await assert.rejects(
    fill(
      "list",
      many.map((value) => ({ value })),
    ),
    /store them in several/,
  );
  // Each zero is an empty text.
  await assert.rejects(fill("stream", [entry(text(PART_BYTES_MAX + 2))]), /store them in several/);
});

test("KV.FILL refuses an expiry beyond 2^53, and KV.PUT takes it, as version 0.1.0 did", async () => {
  const client = new Client();
  const fill = (expiry: number) =>
    client.run("KV.FILL", "list", "list", "any", "0", String(expiry), "0", Uint8Array.of(0, 1, 97));
  await fill(Number.MAX_SAFE_INTEGER);
  await assert.rejects(fill(2 ** 53), /invalid expire time/);
  for (const expiry of [String(2 ** 53), `+${Number.MAX_SAFE_INTEGER}`]) {
    await client.run("KV.PUT", expiry, "string", "any", "0", expiry, "a");
    assert.equal(await client.run("EXISTS", expiry), 1);
  }
});

test("KV.ITEMS with STRICT tells no value that has more than the bytes asked for", async () => {
  const client = new Client();
  await client.run("SET", "text", "x".repeat(100));
  await client.run("RPUSH", "list", "x".repeat(100));
  for (const key of ["text", "list"]) {
    const whole = (await client.run("KV.ITEMS", key, "0", "99")) as Reply[];
    assert.ok(whole[3] instanceof Slice);
    assert.deepEqual(await client.run("KV.ITEMS", key, "0", "99", "STRICT"), whole.with(3, null));
    assert.deepEqual(await client.run("KV.ITEMS", key, "0", "110", "strict"), whole);
  }
  await assert.rejects(client.run("KV.ITEMS", "text", "0", "99", "LOOSE"), /syntax error/);
  await assert.rejects(client.run("KV.ITEMS", "text", "0", "99", "STRICT", "STRICT"), /syntax error/);
});

test("a path does not lead into a hash, and the error names the command that reads it", async () => {
  const client = new Client();
  await client.run("HSET", "h", "f", "1");
  for (const path of ["h", "h.f"]) {
    await assert.rejects(
      client.run("QUERY", path),
      /^MinikeyError: the key holds a hash, which HGETALL reads$/,
    );
  }
});
