/** Streams with all that a stream can have, for tests that move them from one server to another. */
import assert from "node:assert/strict";
import { type RespClient, RespError, type RespValue } from "./resp-client.js";

export const STREAM_KEYS = ["stream:small", "stream:empty", "stream:high", "stream:large"];

/** With so many, the entries and the pending entries of `stream:large` each take several parts of an export. */
const LARGE_ENTRIES = 2010;
const READ_AT_ONCE = 100;

const PIPELINE = 200;

const SMALL = [
  "XADD stream:small 1-5 a 1 b two",
  "XADD stream:small 2-0 a -70000 b é",
  "XADD stream:small 2-1 other fields",
  "XADD stream:small 3-0 a 3 b three",
  "XADD stream:small 4-0 a 4 b four",
  "XADD stream:small 5-0 a 5 b five",
  "XGROUP CREATE stream:small workers 0",
  "XGROUP CREATE stream:small late 4-0",
  "XGROUP CREATECONSUMER stream:small workers idle",
  "XREADGROUP GROUP workers bob COUNT 2 STREAMS stream:small >",
  "XREADGROUP GROUP workers ann COUNT 2 STREAMS stream:small >",
  "XCLAIM stream:small workers ann 0 1-5 RETRYCOUNT 7 TIME 1000",
  "XACK stream:small workers 2-0",
  // One that is pending, and the last.
  "XDEL stream:small 3-0 5-0",
  "PEXPIREAT stream:small 4000000000000",
  "XGROUP CREATE stream:empty workers $ MKSTREAM",
  "XADD stream:high 1-18446744073709551615 a 1",
  "XADD stream:high 18446744073709551614-9007199254740993 a 2",
  "XGROUP CREATE stream:high workers 0",
  "XREADGROUP GROUP workers ann STREAMS stream:high >",
];

const largeOf = (entries: number): string[] => [
  ...Array.from(
    { length: entries },
    (_, i) => `XADD stream:large 1-${i} number ${i} text ${"x".repeat(i % 90)}.`,
  ),
  "XTRIM stream:large MINID 1-3",
  "XGROUP CREATE stream:large workers 0",
  ...Array.from(
    { length: Math.floor(entries / READ_AT_ONCE) },
    () => `XREADGROUP GROUP workers ann COUNT ${READ_AT_ONCE} STREAMS stream:large >`,
  ),
];

async function callAll(client: RespClient, lines: readonly string[]): Promise<RespValue[]> {
  const replies = await client.pipeline(lines.map((line) => line.split(" ")));
  assert.deepEqual(
    replies.filter((reply) => reply instanceof RespError),
    [],
  );
  return replies;
}

export async function fillStreams(client: RespClient, largeEntries = LARGE_ENTRIES): Promise<void> {
  const lines = [...SMALL, ...largeOf(largeEntries)];
  for (let at = 0; at < lines.length; at += PIPELINE) await callAll(client, lines.slice(at, at + PIPELINE));
}

/** Of `XINFO`: Redis's own layout, what it estimates, and what 7.0 does not have. */
const NOT_COMPARED = new Set(["radix-tree-keys", "radix-tree-nodes", "lag", "active-time"]);

function comparable(reply: RespValue): RespValue {
  if (!Array.isArray(reply)) return reply;
  const isDropped = (at: number): boolean => NOT_COMPARED.has(reply[at - (at % 2)] as string);
  return reply.filter((_, at) => !isDropped(at)).map(comparable);
}

/** All that the streams hold, with the times of deliveries. */
export async function readStreams(client: RespClient): Promise<RespValue> {
  const lines = STREAM_KEYS.flatMap((key) => [`XINFO STREAM ${key} FULL COUNT 0`, `PEXPIRETIME ${key}`]);
  return comparable(await callAll(client, lines));
}

/** Goes on with the work of the groups, with a new group and new consumers too. */
export async function useStreams(client: RespClient): Promise<RespValue> {
  return await callAll(client, [
    "XADD stream:small 5-* a 6",
    "XGROUP CREATE stream:small new 0",
    "XREADGROUP GROUP new cat STREAMS stream:small >",
    "XREADGROUP GROUP workers dan STREAMS stream:small >",
    "XACK stream:small workers 2-1",
    "XPENDING stream:small workers",
    "XPENDING stream:small new",
    "XGROUP DELCONSUMER stream:small workers ann",
    "XREADGROUP GROUP workers bob STREAMS stream:large >",
    "XPENDING stream:large workers",
  ]);
}
