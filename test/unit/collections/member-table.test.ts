import assert from "node:assert/strict";
import { test } from "node:test";
import { hashOf } from "../../../src/collections/hashed-keys.js";
import { MemberTable } from "../../../src/collections/member-table.js";
import { spanOf } from "../../../src/collections/node.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { listOf } from "../../../src/core/lists.js";
import { atOnce } from "../../../src/core/work.js";

const span = (text: string) => spanOf(latin1ToBytes(text));

function hashOfText(text: string): number {
  const { bytes, start, end } = span(text);
  return hashOf(bytes, start, end) | 0;
}

/** The first half is added twice, and the second never. */
function checkWith(names: readonly string[], expected = names.length / 2): void {
  const added = names.slice(0, names.length / 2);
  const numbers = added.map((_, i) => i);
  const table = new MemberTable(expected);
  const add = (name: string) => {
    atOnce(table.reserve(1));
    return table.add(span(name), name.length);
  };
  atOnce(table.reserve(expected));
  for (let round = 0; round < 2; round += 1) {
    assert.deepEqual(added.map(add), numbers);
  }
  assert.deepEqual(
    names.map((name) => table.find(span(name))),
    names.map((_, i) => (i < added.length ? i : -1)),
  );
  assert.deepEqual(
    listOf(table.members.length, (i) => {
      const { bytes, start, end } = table.members.names.at(i);
      return [bytes.latin1Slice(start, end), table.members.scoreAt(i)];
    }),
    added.map((name) => [name, name.length]),
  );
}

test("members are numbered as they come, each once", () => {
  for (const count of [0, 2, 2_000])
    checkWith(Array.from({ length: count }, (_, i) => (i === 0 ? "" : `m${i}`)));
});

test("so are more than were expected, short and long ones", () => {
  checkWith(
    Array.from({ length: 2_000 }, (_, i) => `${i}`.padEnd(i % 300)),
    1,
  );
});

test("so are members that were chosen to fall into one place", () => {
  const names: string[] = [];
  for (let i = 0; names.length < 400; i += 1) if (hashOfText(`m${i}`) % 512 === 0) names.push(`m${i}`);
  checkWith(names);
  checkWith(names, 0);
});

test("two members with the same hash are two", () => {
  const byHash = new Map<number, string>();
  let name = "0";
  for (let i = 1; !byHash.has(hashOfText(name)); i += 1) {
    byHash.set(hashOfText(name), name);
    name = `${i}`;
  }
  checkWith([byHash.get(hashOfText(name)) ?? assert.fail(), name]);
});

test("no strings are made of long members, which would lie on the heap", (t) => {
  const members = Array.from({ length: 20 }, (_, i) => span(`${i}`.padStart(100 + 1_000 * i)));
  const names = members.map(({ bytes }) => t.mock.method(bytes, "latin1Slice").mock);
  const table = new MemberTable(1);
  atOnce(table.reserve(members.length + 1));
  assert.deepEqual(
    [...members, ...members].map((member) => table.add(member, 0)),
    [...members.keys(), ...members.keys()],
  );
  assert.ok(names.every((name) => name.callCount() === 0));
});
