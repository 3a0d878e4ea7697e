import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { HotKeys } from "../../../../src/server/metrics/hot-keys.js";

const GET = COMMANDS.byName("GET")!;
const MSET = COMMANDS.byName("MSET")!;
const KEYSPACE = keyspaceId(3);
const context = { keyspace: KEYSPACE, readLevel: "default", writeLevel: "default" } as const;

test("a busy node looks at few commands, and tells about how often a key and its folders are asked for", () => {
  const clock = { nowMs: 5, readings: 0 };
  const hotKeys = new HotKeys({
    monotonicMs: () => {
      clock.readings += 1;
      return clock.nowMs;
    },
  });
  const hot = makeArgs(["GET", "user:1:name"]);
  const others = Array.from({ length: 1000 }, (_, i) => makeArgs(["GET", `other:${i}`]));
  const count = 1_000_000;
  // 100,000 a second, each fourth for the same key.
  for (let i = 0; i < count; i += 1) {
    clock.nowMs += 0.01;
    hotKeys.note(GET, i % 4 === 0 ? hot : others[i % 1000], context);
  }
  assert.ok(clock.readings < 0.02 * count, `${clock.readings} looked at`);
  const { keys, folders } = hotKeys.read([KEYSPACE]);
  assert.equal(keys[0].name, "user:1:name");
  assert.ok(Math.abs(keys[0].perSecond / 25_000 - 1) < 0.2, `${keys[0].perSecond} a second`);
  assert.deepEqual(
    folders.map(({ name }) => name),
    ["other:", "user:", "user:1:"],
  );
  assert.deepEqual(hotKeys.read([keyspaceId(4)]), { keys: [], folders: [] });
});

test("of a command with several keys each counts, and one without enough words counts nothing", () => {
  const hotKeys = new HotKeys({ monotonicMs: () => 0 });
  for (let i = 0; i < 99; i += 1) hotKeys.note(MSET, makeArgs(["MSET", "a", "1", "b", "2"]), context);
  hotKeys.note(GET, makeArgs(["GET"]), context);
  const { keys } = hotKeys.read([KEYSPACE]);
  assert.deepEqual(keys.map(({ name }) => name).sort(), ["a", "b"]);
  assert.equal(Math.round(keys[0].perSecond + keys[1].perSecond), 198);
});
