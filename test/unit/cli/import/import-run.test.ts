/** How a repeated import compares, against a server over a database in memory. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { readEndpoints } from "../../../../src/cli/endpoints.js";
import type { Entry } from "../../../../src/cli/export/keyspace-reader.js";
import { ImportRun } from "../../../../src/cli/import/import-run.js";
import type { Source } from "../../../../src/cli/import/source.js";
import { LeafWriter } from "../../../../src/collections/items.js";
import { spanOf } from "../../../../src/collections/node.js";
import { EMPTY_BYTES, utf8ToBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { type MemoryServer, startMemoryServer } from "../../../support/memory-server.js";

/** Three parts of 128 KiB. */
const MANY = Array.from({ length: 300 }, (_, i) => `item ${i}`.padEnd(1_000));

function collectionOf(type: "list" | "set", texts: readonly string[]): Entry {
  const leaf = new LeafWriter(type);
  for (const text of texts) leaf.add({ [type === "list" ? "value" : "name"]: spanOf(utf8ToBytes(text)) });
  return { key: utf8ToBytes(type), type, value: leaf.take(), expiresAtMs: 0 };
}

const sourceOf = (entries: readonly Entry[]): Source => ({
  name: "the source",
  database: 0,
  expiryToleranceMs: 0,
  isRestartSeen: true,
  count: async () => entries.length,
  async *pages() {
    yield { entries, leftOut: [] };
  },
  wasWhole: async () => true,
  has: async (keys) => keys.map(() => true),
  facts: () => ({}),
  close: async () => undefined,
});

/** Resolves with how many keys were found unchanged. */
async function importInto({ address }: MemoryServer, ...entries: Entry[]): Promise<number> {
  const run = await ImportRun.open(sourceOf(entries), {
    endpoints: await readEndpoints({ connect: address }),
    timeoutMs: 30_000,
    keyspace: undefined,
    prefix: EMPTY_BYTES,
    isMirror: false,
    note: (line) => assert.fail(line),
  });
  try {
    assert.equal(await run.run(), undefined);
    return run.counts.unchanged;
  } finally {
    await run.close();
  }
}

async function serverWithout(t: TestContext, command: string): Promise<MemoryServer> {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  const { database } = server;
  const execute = database.execute.bind(database);
  database.execute = (args, keyspace) =>
    args.text(0) === command
      ? new MinikeyError("UNSUPPORTED", `not all nodes know ${command}: upgrade all nodes`)
      : execute(args, keyspace);
  return server;
}

test("a repeated import compares large collections without reading them as a whole", async (t) => {
  const server = await serverWithout(t, "KV.GET");
  const run = async (list: readonly string[], set = list) =>
    await importInto(server, collectionOf("list", list), collectionOf("set", set));
  assert.equal(await run(MANY), 0);
  assert.equal(await run(MANY, MANY.toReversed()), 2);
  const changed = MANY.with(MANY.length - 1, "other".padEnd(1_000));
  // Each differs from the one before it: at the end, by one item more, by one item less.
  for (const texts of [changed, [...changed, "more"], changed]) {
    assert.equal(await run(texts), 0);
    assert.equal(await run(texts), 2);
  }
});

test("keys are compared on nodes that do not know collections", async (t) => {
  const server = await serverWithout(t, "KV.ITEMS");
  const entries = ["a", "b", "c"]
    .map((text) => utf8ToBytes(text))
    .map((key): Entry => ({ key, type: "string", value: key, expiresAtMs: 0 }));
  assert.equal(await importInto(server, ...entries), 0);
  assert.equal(await importInto(server, ...entries), 3);
});
