import assert from "node:assert/strict";
import { test } from "node:test";
import { formatDouble, parseDouble, parseScoreBound } from "../../../../src/commands/numbers/double-text.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";

const parse = (text: string) => parseDouble(latin1ToBytes(text), 0, text.length);

test("doubles are written as Redis 7.2 writes them, and read back", () => {
  const texts = {
    ...{ "0": 0, "-0": -0, "3": 3, "-1.5": -1.5, "0.1": 0.1, "3.3333333333333335": 10 / 3 },
    ...{ "9007199254740991": 2 ** 53 - 1, "1e+20": 1e20, "1.5e+300": 1.5e300, "5e-324": 5e-324 },
    ...{ "0.0012345678": 0.0012345678, "1.2345678e-4": 0.00012345678, "-9999.1234567": -9999.1234567 },
    ...{ "10000.123456": 10000.123456, "1.00001234567e+4": 10000.1234567 },
    ...{ "0.0001": 1e-4, "1e-7": 1e-7, "0.000015": 1.5e-5, inf: Infinity, "-inf": -Infinity },
  };
  for (const [text, value] of Object.entries(texts)) {
    assert.equal(formatDouble(value), text);
    assert.ok(Object.is(parse(text), value), text);
  }
});

test("what is no double is refused, and so is what would become another one", () => {
  for (const text of ["", " 1", "1 ", "abc", "1e", ".", "nan", "1e400", "-1e400", "1e-400", "0x", "1,5"]) {
    assert.equal(parse(text), undefined, text);
  }
  const others = { "0x10": 16, "-0x1p-3": -0.125, "+5.": 5, ".5e1": 5, "0e999": 0, "+INFINITY": Infinity };
  for (const [text, value] of Object.entries(others)) assert.equal(parse(text), value, text);
});

test("a bound of scores may be empty, follow a space, or lie beyond the doubles, as in Redis", () => {
  const bound = (text: string) => parseScoreBound(latin1ToBytes(text), 0, text.length);
  const taken = { "": 0, " 1": 1, "\t-inf": -Infinity, "1e400": Infinity, "1e-400": 0, "2.5": 2.5 };
  for (const [text, value] of Object.entries(taken)) assert.equal(bound(text), value, text);
  for (const text of [" ", "1 ", "nan", "abc"]) assert.equal(bound(text), undefined, text);
});

test("digits alone are rounded once, however many they are", () => {
  for (const text of ["007", "999999999999999", "9007199254740993", "12345678901234567890"]) {
    assert.equal(parse(text), Number(text), text);
  }
  for (const text of ["1/", "1:"]) assert.equal(parse(text), undefined, text);
});

test("decimals are rounded once, wherever the point is and however many digits they have", () => {
  for (let i = 1n; i < 500n; i += 1n) {
    const digits = `${i ** (1n + (i % 9n))}`.padStart(30, "0");
    for (let point = 0; point <= digits.length; point += 1) {
      const text = `${i % 2n === 0n ? "-" : ""}${digits.slice(0, point)}.${digits.slice(point)}`;
      assert.equal(parse(text), Number(text), text);
    }
  }
  for (const text of ["-", "-.", "1.2.3", "1..", "--1", "1-"]) assert.equal(parse(text), undefined, text);
});
