/** Long lists of a stream's entries, by themselves and inside other replies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { spanOf } from "../../../src/collections/node.js";
import { makeId } from "../../../src/collections/stream-id.js";
import { fieldsValue } from "../../../src/collections/stream-layout.js";
import { EntryReplies } from "../../../src/commands/collections/streams/entry-replies.js";
import { LongList, PairsReply, Slice } from "../../../src/commands/reply.js";
import { valueBytesOf } from "../../../src/commands/reply-encoding.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { retainReply } from "../../../src/node/partition/retain-reply.js";
import { LongReply } from "../../../src/server/resp/replies/long-reply.js";
import { estimateReplyBytes } from "../../../src/server/resp/replies/reply-size.js";
import { RespWriter } from "../../../src/server/resp/replies/resp-writer.js";

/** Every tenth was deleted. */
function manyEntries(): LongList {
  const entries = new EntryReplies();
  for (let i = 0; i < 20_000; i += 1) {
    const fields = fieldsValue(["n", "v".repeat(i % 200)].map((text) => spanOf(latin1ToBytes(text))));
    entries.add(makeId(i, 0), i % 10 === 0 ? undefined : fields);
  }
  const { reply } = entries;
  assert.ok(reply instanceof LongList);
  return reply;
}

const sliceOf = (text: string): Slice => new Slice(latin1ToBytes(text), 0, text.length);

test("entries count as much towards the limits of a batch and of a transaction as they do after a restart", () => {
  const list = manyEntries();
  for (const itemBytes of [0, 64])
    assert.equal(valueBytesOf(list, itemBytes), valueBytesOf(list.whole(), itemBytes));
});

test("their size on the wire is estimated within a tenth", () => {
  const [list, writer] = [manyEntries(), new RespWriter(64)];
  writer.write(list, 2);
  assert.ok(Math.abs(estimateReplyBytes(list) / writer.length - 1) < 0.1);
});

test("a reply is retained without a copy of its long list, and with one of all else", () => {
  const [key, list] = [sliceOf("key"), manyEntries()];
  const retained = retainReply([new PairsReply([[key, list]])]);
  key.bytes.fill(0);
  assert.deepEqual(retained, [new PairsReply([[sliceOf("key"), list]])]);
});

for (const protocol of [2, 3] as const) {
  test(`it is sent in parts in RESP${protocol}, also when what lies between its lists is gone by then`, () => {
    const short = sliceOf("short");
    const reply = [
      new PairsReply([
        [sliceOf("a"), manyEntries()],
        [sliceOf("b"), [short]],
      ]),
      manyEntries(),
      short,
    ];
    const [atOnce, inParts] = [new RespWriter(64), new RespWriter(64)];
    atOnce.write(reply, protocol);
    const long = LongReply.of(reply, protocol)!;
    short.bytes.fill(0);
    let parts = 1;
    while (!long.writePart(inParts)) parts += 1;
    assert.ok(inParts.written.equals(atOnce.written));
    assert.ok(parts >= 10, `${parts} parts`);
  });
}
