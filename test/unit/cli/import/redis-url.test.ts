import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRedisUrl } from "../../../../src/cli/import/redis/redis-servers.js";

test("the database of a Redis is in the path of its URL, or in the query", () => {
  const urls = ["redis://host", "redis://host/2", "redis://host?db=5", "redis://host/?db=5"];
  assert.deepEqual(
    urls.map((url) => parseRedisUrl(url).database),
    [0, 2, 5, 5],
  );
  assert.throws(() => parseRedisUrl("redis://host?db=five"), /a database of Redis is a number/);
});
