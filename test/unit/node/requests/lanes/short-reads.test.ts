import assert from "node:assert/strict";
import { test } from "node:test";
import { specOf } from "../../../../../src/commands/table.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { isShortRead } from "../../../../../src/node/requests/lanes/short-reads.js";

function isShort(line: string): boolean {
  const args = makeArgs(line.split(" "));
  return isShortRead(specOf(args) ?? assert.fail(line), args);
}

test("a read is short when it asks for few items", () => {
  const lines = [
    ...["HGET k f", "ZRANK k m", "LINDEX k 100000", "LRANGE k 0 9", "LRANGE k -10 -1"],
    ...["ZREVRANGE k 500 599 WITHSCORES", "ZRANGE k 0 5 byscore limit 10 10"],
    ...["ZRANGEBYSCORE k -inf +inf LIMIT 0 1", "XREVRANGE k + - COUNT 10"],
  ];
  assert.deepEqual(lines.filter(isShort), lines);
});

test("not when it may go through many", () => {
  const lines = [
    ...[
      "HGETALL k",
      "KV.GET k",
      "LPOS k v",
      "LRANGE k 0 -1",
      "LRANGE k -9 9",
      "LRANGE k 0 256",
      "LRANGE k a b",
    ],
    ...["ZRANGE k 0 5 BYSCORE", "ZRANGEBYLEX k - + LIMIT 0 -1", "ZRANGEBYSCORE k 0 1 LIMIT 9999 1"],
    ...["ZRANGEBYSCORE k 0 1 LIMIT", "XRANGE k - +", "XRANGE k - + COUNT 0"],
  ];
  assert.deepEqual(lines.filter(isShort), []);
});
