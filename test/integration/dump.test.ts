/** Strings go from a Redis to MinikeyDB and back, in Redis's own form. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { startMemoryServer } from "../support/memory-server.js";
import { RawConnection } from "../support/raw-replies.js";
import { skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { Seeded } from "../support/seeded.js";

const random = new Seeded(7);
const bytes = (length: number, kinds: number): Buffer =>
  Buffer.from(Array.from({ length }, () => random.below(kinds)));

const VALUES: readonly (string | Buffer)[] = [
  ...["", "a", "0", "-1", "127", "128", "-128", "-129", "32767", "32768", "-32769", "2147483647"],
  ...["2147483648", "-2147483648", "-2147483649", "9223372036854775807", "007", "+1", "1.5"],
  ...[20, 21, 63, 64, 300, 16_383, 16_384, 100_000].flatMap((length) => [
    bytes(length, 256),
    bytes(length, 2),
    Buffer.alloc(length, "abc"),
  ]),
];

/** The version, which is that of 7.0 here, and the checksum. */
const FOOTER_BYTES = 10;

/** The bytes in a bulk reply. */
const bulkOf = (reply: Buffer): Buffer => reply.subarray(reply.indexOf("\r\n") + 2, reply.length - 2);

describe("DUMP and RESTORE", { skip: skipWithoutRedis() }, () => {
  it("take over what Redis gives, compressed too, and give what Redis takes", async (t) => {
    const redis = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    const server = await startMemoryServer();
    const theirs = await RawConnection.open(redis.port);
    const own = await RawConnection.open(Number(server.address.split(":")[1]));
    t.after(async () => {
      for (const connection of [theirs, own]) connection.close();
      await server.stop();
      await redis.stop();
    });
    for (const [i, value] of VALUES.entries()) {
      await theirs.call("SET", "k", value);
      const given = bulkOf(await theirs.call("DUMP", "k"));
      assert.equal(String(await own.call("RESTORE", "k", "0", given, "REPLACE")), "+OK\r\n", `value ${i}`);
      assert.deepEqual(bulkOf(await own.call("GET", "k")), Buffer.from(value), `value ${i}`);
      const back = bulkOf(await own.call("DUMP", "k"));
      if (value.length <= 20)
        assert.deepEqual(back.subarray(0, -FOOTER_BYTES), given.subarray(0, -FOOTER_BYTES), `value ${i}`);
      assert.equal(String(await theirs.call("RESTORE", "back", "0", back, "REPLACE")), "+OK\r\n");
      assert.deepEqual(bulkOf(await theirs.call("GET", "back")), Buffer.from(value), `value ${i}`);
    }

    const given = bulkOf(await theirs.call("DUMP", "k"));
    const busy = "-BUSYKEY Target key name already exists.\r\n";
    const future = `${Date.now() + 100_000}`;
    for (const connection of [theirs, own]) {
      assert.equal(String(await connection.call("RESTORE", "k", "0", given)), busy);
      assert.equal(String(await connection.call("RESTORE", "brief", "500000", given)), "+OK\r\n");
      assert.match(String(await connection.call("PTTL", "brief")), /^:(?:49\d{4}|500000)\r/);
      assert.equal(String(await connection.call("RESTORE", "until", future, given, "ABSTTL")), "+OK\r\n");
      assert.match(String(await connection.call("TTL", "until")), /^:(?:9\d|100)\r/);
    }
    given[0] ^= 1;
    assert.match(String(await own.call("RESTORE", "other", "0", given)), /^-ERR DUMP payload version or/);
    await theirs.call("RPUSH", "list", "a");
    const list = bulkOf(await theirs.call("DUMP", "list"));
    assert.match(String(await own.call("RESTORE", "list", "0", list)), /not supported: minikey export/);
    await own.call("RPUSH", "list", "a");
    assert.match(String(await own.call("DUMP", "list")), /not supported: minikey export/);
    await own.call("JSON.SET", "document", "$", "{}");
    assert.match(String(await own.call("DUMP", "document")), /Redis has no form for it/);

    const port = server.address.split(":")[1];
    const moved = await theirs.call("MIGRATE", "127.0.0.1", port, "back", "0", "5000");
    assert.equal(String(moved), "+OK\r\n");
    assert.equal(String(await own.call("EXISTS", "back")), ":1\r\n");
  });
});
