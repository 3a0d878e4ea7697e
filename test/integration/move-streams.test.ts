/** Streams keep their entries, groups, consumers and pending entries on every way in and out. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { startMemoryServer } from "../support/memory-server.js";
import { type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { RespClient } from "../support/resp-client.js";
import { runMinikey } from "../support/run-minikey.js";
import { fillStreams, readStreams, STREAM_KEYS, useStreams } from "../support/sample-streams.js";

interface Target {
  readonly client: RespClient;
  /** The command `minikey`, which must succeed. Resolves with its output. */
  readonly run: (args: readonly string[], input?: string) => Promise<string>;
}

async function startTarget(t: TestContext): Promise<Target> {
  const server = await startMemoryServer();
  const client = await RespClient.connect(Number(server.address.split(":")[1]));
  t.after(() => {
    client.close();
    return server.stop();
  });
  return {
    client,
    async run(args, input) {
      const { status, out, err } = await runMinikey([...args, "--connect", server.address], input);
      assert.equal(status, 0, err);
      return out;
    },
  };
}

it("streams are exported and loaded unchanged", async (t) => {
  const [from, to] = [await startTarget(t), await startTarget(t)];
  await fillStreams(from.client);
  const lines = await from.run(["export", "-"]);
  assert.ok(lines.split('"key":"stream:large"').length > 3, "the large stream comes in several parts");
  await to.run(["load", "-"], lines);
  assert.deepEqual(await readStreams(to.client), await readStreams(from.client));
  assert.deepEqual(await useStreams(to.client), await useStreams(from.client));
});

describe("streams of a Redis", { skip: skipWithoutRedis() }, () => {
  let redis: RedisServer;
  let source: RespClient;
  before(async () => {
    redis = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    source = await RespClient.connect(redis.port);
  });
  after(async () => {
    source.close();
    await redis.stop();
  });

  async function fillAnew(): Promise<void> {
    await source.call("FLUSHDB");
    await fillStreams(source);
  }

  it("are imported from the server; again, only those that have changed", async (t) => {
    await fillAnew();
    const { client, run } = await startTarget(t);
    const copy = async (): Promise<number[]> => {
      const out = await run(["import", `redis://127.0.0.1:${redis.port}`, "--json"]);
      const { created, replaced, unchanged } = JSON.parse(out);
      return [created, replaced, unchanged];
    };
    assert.deepEqual(await copy(), [STREAM_KEYS.length, 0, 0]);
    assert.equal(await source.call("XACK", "stream:large", "workers", "1-7"), 1);
    assert.deepEqual(await copy(), [0, 1, STREAM_KEYS.length - 1]);
    assert.deepEqual(await readStreams(client), await readStreams(source));
    assert.deepEqual(await useStreams(client), await useStreams(source));
  });

  it("are loaded from its snapshot", async (t) => {
    await fillAnew();
    await source.call("SAVE");
    const [, directory] = (await source.call("CONFIG", "GET", "dir")) as string[];
    const { client, run } = await startTarget(t);
    const out = await run(["load", join(directory, "dump.rdb")]);
    assert.match(out, new RegExp(`^loaded ${STREAM_KEYS.length} records \\(0 replaced, 0 failed\\)`));
    assert.deepEqual(await readStreams(client), await readStreams(source));
    assert.deepEqual(await useStreams(client), await useStreams(source));
  });
});
