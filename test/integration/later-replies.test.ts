/**
 * Replies of Redis 7.2 that the comparisons with redis-server 7.0 cannot show, as recorded from it. MinikeyDB gives them, and so
 * does the redis-server of the tests when it is 7.2.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { startMemoryServer } from "../support/memory-server.js";
import { RawConnection } from "../support/raw-replies.js";
import { isRedis72, startRedis } from "../support/redis-server.js";
import { wordsOf } from "../support/words.js";

/** Each line is `command → reply`, with spaces for the reply's line ends. A reply that ends with `…` begins so. */
const RECORDED: Readonly<Record<string, string>> = {
  "ranks come with their scores": `
    ZADD z 1.5 a 2 b → :2
    ZREVRANK z a WITHSCORE → *2 :1 $3 1.5
    ZRANK z none WITHSCORE → *-1
    ZRANK z a x → -ERR syntax error
    ZRANK z a WITHSCORE x → -ERR wrong number of arguments for 'zrank' command
    ZREVRANK z a WITHSCORE x → -ERR wrong number of arguments for 'zrevrank' command`,
  "a consumer is there as soon as it asks": `
    XGROUP CREATE x g $ MKSTREAM → +OK
    XREADGROUP GROUP g reader STREAMS x > → *-1
    XAUTOCLAIM x g claimer 0 0 → *3 $3 0-0 *0 *0
    XGROUP CREATECONSUMER x g reader → :0
    XGROUP CREATECONSUMER x g claimer → :0`,
  "numbers beyond their range are refused": `
    BLPOP l inf → -ERR timeout is out of range
    BZMPOP 1e300 1 z MIN → -ERR timeout is out of range
    BLPOP l -1 → -ERR timeout is negative
    XREAD BLOCK 9223372036854775807 STREAMS x 0 → -ERR timeout is out of range
    LPOS l a RANK -9223372036854775808 → -ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807`,
  "whole scores are written in full": `
    ZINCRBY z 1e17 a → $18 100000000000000000
    ZINCRBY z -1429100137114431232 b → $20 -1429100137114431232
    ZINCRBY z 1e19 c → $5 1e+19
    EVAL "return redis.call('echo', 2^62)" 0 → $19 4611686018427387904`,
  "what it has dumped is restored": String.raw`
    EVAL "return redis.call('restore', 'k', 0, '\0\8ohmytext\11\0\223\130V\146q\156\4\1')" 0 → +OK
    GET k → $8 ohmytext`,
  "a refusal names the user": `
    ACL SETUSER u on nopass ~k* +get +publish → +OK
    ACL DRYRUN u GET x → $47 User u has no permissions to access the 'x' key
    AUTH u x → +OK
    DEL k → -NOPERM User u has no permissions to run the 'del' command
    GET x → -NOPERM No permissions to access a key
    PUBLISH c m → -NOPERM No permissions to access a channel`,
  "WAITAOF counts the disks that have a write": `
    SET k v → +OK
    WAITAOF 1 0 0 → *2 :1 :0
    WAITAOF 0 1 1 → *2 :1 :0
    WAITAOF 2 0 0 → -ERR value is out of range, value must between 0 and 1
    WAITAOF x 0 0 → -ERR value is not an integer or out of range
    WAITAOF 0 x 0 → -ERR value is out of range, must be positive
    WAITAOF 0 -1 0 → -ERR value is out of range, must be positive
    WAITAOF 0 0 -1 → -ERR timeout is negative
    EVAL "return redis.call('waitaof', 0, 0, 0)" 0 → -ERR This Redis command is not allowed from script …`,
};

async function play(recorded: string, port: number): Promise<void> {
  const connection = await RawConnection.open(port);
  try {
    for (const line of recorded.trim().split("\n")) {
      const [command, expected] = line.split(" → ");
      const reply = String(await connection.call(...wordsOf(command)))
        .replaceAll("\r\n", " ")
        .trimEnd();
      const shown = expected.endsWith("…") ? `${reply.slice(0, expected.length - 1)}…` : reply;
      assert.equal(shown, expected, command);
    }
  } finally {
    connection.close();
  }
}

describe("as in Redis 7.2", () => {
  for (const [name, recorded] of Object.entries(RECORDED)) {
    it(name, async (t) => {
      const server = await startMemoryServer();
      t.after(() => server.stop());
      await play(recorded, Number(server.address.split(":")[1]));
      if (!isRedis72()) return;
      const redis = await startRedis(DEFAULT_VALUE_BYTES_MAX, [
        "--appendonly",
        "yes",
        "--appendfsync",
        "always",
      ]);
      t.after(() => redis.stop());
      await play(recorded, redis.port);
    });
  }
});
