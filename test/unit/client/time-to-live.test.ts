/** Times to live count from the cluster's time: the client's clock may be hours off. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/client/client.js";
import type { Argument, Channel, WireReply } from "../../../src/client/wire.js";
import { MinikeyError } from "../../../src/core/errors.js";

const OFF_MS = 3_600_000;

/** A client, and the commands that it sends. */
function clientOf(answer: (args: readonly Argument[]) => WireReply) {
  const sent: (readonly Argument[])[] = [];
  const channel: Channel = {
    submit({ args, onReply }) {
      sent.push(args);
      onReply(answer(args));
    },
    listen: async () => async () => {},
    forKeyspace: () => channel,
    ready: async () => {},
    close: async () => {},
  };
  return { sent, client: new Client(channel, { wallMs: () => OFF_MS }) };
}

test("put tells how long a document or a version is to live, and not until when", async () => {
  const { sent, client } = clientOf(() => [1, 7]);
  await client.put("k", { a: 1 }, { ttlMs: 60_000 });
  await client.put("k", "text", { ttlMs: 60_000, onlyIf: { version: 7 } });
  await client.put("k", [], {});
  assert.deepEqual(
    sent.map((args) => args[5]),
    ["+60000", "+60000", 0],
  );
});

test("a time that a multiplication has left a hair beside a whole number is that number", async () => {
  const { sent, client } = clientOf(() => [1, 7]);
  await client.put("k", { a: 1 }, { ttlMs: 1.1 * 3_600 * 1_000 });
  await client.put("k", { a: 1 }, { ttlMs: 1.5 });
  assert.deepEqual(
    sent.map((args) => args[5]),
    ["+3960000", "+1.5"],
  );
});

test("a node of version 0.1.0, which takes moments only, is told one", async () => {
  const refusal = new MinikeyError("NOT_AN_INTEGER", "value is not an integer or out of range");
  const old = clientOf((args) => (String(args[5]).startsWith("+") ? refusal : [1, 7]));
  assert.equal(await old.client.put("k", { a: 1 }, { ttlMs: 60_000 }), true);
  assert.deepEqual(
    old.sent.map((args) => args[5]),
    ["+60000", OFF_MS + 60_000],
  );
  const other = clientOf(() => refusal);
  await assert.rejects(other.client.put("k", { a: 1 }), { code: "NOT_AN_INTEGER" });
  assert.equal(other.sent.length, 1);
});
