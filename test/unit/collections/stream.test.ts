import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { EditableTree, EMPTY_ROOT } from "../../../src/collections/editable-tree.js";
import { type NodeBytes, spanOf } from "../../../src/collections/node.js";
import { buildRecord, itemsOfWhole, partsOf, wholeOf } from "../../../src/collections/record.js";
import { EditableStream, Stream } from "../../../src/collections/stream.js";
import {
  ID_MAX,
  ID_MIN,
  idText,
  makeId,
  nextId,
  parseId,
  previousId,
  SEQUENCE_MAX,
} from "../../../src/collections/stream-id.js";
import { type Group, idOf, STREAM_SHAPE } from "../../../src/collections/stream-layout.js";
import { Tree } from "../../../src/collections/tree.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { atOnce } from "../../../src/core/work.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { MemoryPages } from "../../support/memory-pages.js";

const span = (text: string) => spanOf(latin1ToBytes(text));
const textOf = ({ bytes, start, end }: NodeBytes) => bytes.latin1Slice(start, end);

const read = (record: NodeBytes, pages: MemoryPages) => new Stream(new Tree(STREAM_SHAPE, record, pages));

function edit(record: NodeBytes, pages: MemoryPages, change: (stream: EditableStream) => void): NodeBytes {
  const tree = new EditableTree(STREAM_SHAPE, record, pages);
  change(new EditableStream(tree));
  return tree.finish();
}

function groupOf(stream: Stream, name: string): Group {
  const group = stream.group(span(name));
  assert(group !== undefined);
  return group;
}

/** All that a stream holds, as text. */
function contentOf(stream: Stream) {
  const { lastId, deletedId, gone } = stream.facts;
  return {
    facts: [idText(lastId), idText(deletedId), gone, stream.length],
    entries: Array.from(stream.entries(ID_MIN, ID_MAX), (walk) => [
      idText(idOf(walk)),
      walk.bytes.latin1Slice(walk.valueStart, walk.valueEnd),
    ]),
    groups: Array.from(stream.groups(), ({ name, value: group }) => ({
      name: textOf(name),
      lastId: idText(group.lastId),
      read: group.entriesRead,
      pending: Array.from(stream.pendingFrom(group, ID_MIN), ({ id, pending }) => [
        idText(id),
        textOf(stream.nameOf(group, pending.consumer)),
        pending.deliveredMs,
        pending.deliveries,
      ]),
      consumers: Array.from(stream.consumers(group), ({ name: consumer, value }) => [
        textOf(consumer),
        value.seenMs,
        Array.from(stream.pendingFrom(group, ID_MIN, value), ({ id }) => idText(id)),
      ]),
    })),
  };
}

test("ids sort as numbers do, up to the largest, and are read as Redis reads them", () => {
  const ids = ["0-0", "0-1", "1-0", "9-18446744073709551615", "10-0", "18446744073709551615-0"];
  const parsed = ids.map((text) => parseId(span(text)) ?? assert.fail(text));
  assert.deepEqual(
    parsed.map((id) => idText(id)),
    ids,
  );
  assert.deepEqual(
    parsed.toSorted((a, b) => a.compare(b)),
    parsed,
  );
  assert.equal(idText(parseId(span("7"), SEQUENCE_MAX) ?? ID_MIN), "7-18446744073709551615");
  for (const text of ["", "-", "1-", "-1", "a", "1-1-1", "18446744073709551616", "1 "]) {
    assert.equal(parseId(span(text)), undefined, text);
  }
  assert.equal(idText(nextId(parsed[3]) ?? ID_MIN), "10-0");
  assert.equal(idText(previousId(parsed[4]) ?? ID_MIN), "9-18446744073709551615");
  assert.deepEqual([nextId(ID_MAX), previousId(ID_MIN)], [undefined, undefined]);
});

test("thousands of entries are found, deleted and trimmed as in a list", { skip: IN_SHORT_RUNS }, () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    const random = new SeededRandom(seed);
    const pages = new MemoryPages();
    let record: NodeBytes = EMPTY_ROOT;
    let model: { readonly id: number; readonly text: string }[] = [];
    let added = 0;
    let longest = 0;
    for (let step = 0; step < 300; step += 1) {
      record = edit(record, pages, (stream) => {
        for (let i = random.below(60); i > 0; i -= 1) {
          added += 1;
          const text = `entry ${"x".repeat(random.below(40))}`;
          stream.add(makeId(added, 0), span(text));
          model.push({ id: added, text });
        }
        for (let i = random.below(20); i > 0; i -= 1) {
          const id = 1 + random.below(added + 1);
          assert.equal(
            stream.remove(makeId(id, 0)),
            model.some((one) => one.id === id),
          );
          model = model.filter((one) => one.id !== id);
        }
        if (random.below(30) > 0) return;
        const trimmed = random.below(model.length + 1);
        stream.trim(trimmed);
        model = model.slice(trimmed);
      });
      const stream = read(record, pages);
      assert.equal(stream.length, model.length);
      longest = Math.max(longest, model.length);
      const id = random.below(added + 2);
      const following = Array.from(stream.entries(makeId(id, 0), ID_MAX), (walk) =>
        walk.bytes.readUIntBE(walk.keyEnd - 14, 6),
      );
      assert.deepEqual(
        following,
        model.filter((one) => one.id >= id).map((one) => one.id),
      );
      assert.equal(stream.countBefore(makeId(id, 0)), model.length - following.length);
      assert.equal(idText(stream.facts.lastId), `${added}-0`);
      assert.equal(Number(stream.facts.gone) + model.length, added);
    }
    assert(longest > 1000);
    assert.deepEqual(
      pages.numbers(),
      pages.below(record).toSorted((a, b) => a - b),
    );
  }
});

/** A stream of `count` entries with two groups, whose consumers have got most of them. */
function busyStream(count: number, pages: MemoryPages): NodeBytes {
  return edit(EMPTY_ROOT, pages, (stream) => {
    for (let i = 1; i <= count; i += 1) stream.add(makeId(i, i), span(`value ${i}`));
    for (const name of ["jobs", "a longer name"]) {
      stream.createGroup(span(name), { lastId: makeId(count, 0), entriesRead: count });
      const group = groupOf(stream, name);
      const consumers = ["one", "two", "idle"].map((one) => stream.createConsumer(group, span(one), 1234));
      for (let i = 1; i <= count; i += 3) {
        const pending = {
          consumer: consumers[i % 2].number,
          deliveredMs: 1_700_000_000_000 + i,
          deliveries: i,
        };
        stream.putPending(group, makeId(i, i), pending);
      }
    }
    stream.remove(makeId(5, 5));
    stream.trim(2);
  });
}

test("a stream travels whole and in parts, with its groups and what they have yet to acknowledge", () => {
  for (const count of [8, 4000]) {
    const pages = new MemoryPages();
    const record = busyStream(count, pages);
    const content = contentOf(read(record, pages));
    assert.equal(content.entries.length, count - 3);
    assert.equal(content.groups[1].pending.length, Math.ceil(count / 3));
    const elsewhere = new MemoryPages();
    const whole = buildRecord("stream", itemsOfWhole(wholeOf("stream", record, pages)), elsewhere);
    assert.deepEqual(contentOf(read(whole, elsewhere)), content);
    let copy: NodeBytes | undefined;
    for (const { leaf } of partsOf("stream", record, pages, 5000)) {
      copy = buildRecord("stream", itemsOfWhole(leaf), elsewhere, copy);
    }
    assert(copy !== undefined);
    assert.deepEqual(contentOf(read(copy, elsewhere)), content);
  }
});

test("a consumer that goes takes what it has yet to acknowledge with it, and a group all that is its own", () => {
  const pages = new MemoryPages();
  let record = busyStream(1000, pages);
  record = edit(record, pages, (stream) => {
    const group = groupOf(stream, "jobs");
    const one = stream.consumer(group, span("one"));
    assert(one !== undefined);
    atOnce(stream.removingConsumer(group, span("one"), one));
  });
  const [other, jobs] = contentOf(read(record, pages)).groups;
  assert.deepEqual(
    jobs.consumers.map(([name]) => name),
    ["idle", "two"],
  );
  assert(jobs.pending.length > 100 && jobs.pending.every(([, name]) => name === "two"));
  assert.equal(other.pending.length, 334);
  record = edit(record, pages, (stream) => {
    for (const name of ["jobs", "a longer name"]) stream.removeGroup(span(name), groupOf(stream, name));
    stream.trim(stream.length);
  });
  const left = read(record, pages);
  assert.deepEqual([left.groupCount, left.length, idText(left.facts.lastId)], [0, 0, "1000-1000"]);
  assert.deepEqual(pages.numbers(), []);
  assert.equal(new Tree(STREAM_SHAPE, record, pages).size, 1);
});
