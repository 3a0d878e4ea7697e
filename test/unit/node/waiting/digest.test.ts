import assert from "node:assert/strict";
import { test } from "node:test";
import { Digest } from "../../../../src/node/waiting/digest.js";

/** What nodes of every version send. */
const onTheWire = (numbers: readonly number[]): number =>
  numbers.reduce((digest, number) => 1 + ((digest + number) % (2 ** 48 - 1)), 0);

function digestOf(numbers: readonly number[]): Digest {
  const digest = new Digest();
  for (const number of numbers) digest.add(number);
  return digest;
}

for (const numbers of [
  [],
  [7],
  [3, 1, 2],
  [2 ** 47 - 1, 2 ** 47 - 2],
  [2 ** 47 - 1, 2 ** 47 - 2, 2 ** 47 - 3, 5],
]) {
  test(`the digest of [${numbers.join(", ")}] is that of other nodes, whoever has come and gone`, () => {
    const digest = digestOf([2 ** 46, ...numbers, 9]);
    digest.delete(2 ** 46);
    digest.delete(9);
    assert.equal(digest.value, onTheWire(numbers));
    assert.equal(Digest.of(numbers.map((number) => digestOf([number]))).value, onTheWire(numbers));
  });
}
