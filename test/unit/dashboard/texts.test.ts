import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { array, constantFrom, jsonValue, property, assert as prove } from "fast-check";
import { countsIn, ratesBetween } from "../../../src/dashboard/cluster/samples.js";
import { remember } from "../../../src/dashboard/console/history.js";
import { wordsOf } from "../../../src/dashboard/console/words.js";
import { difference } from "../../../src/dashboard/keys/difference.js";
import { draftOf, isChanged, rebase, showAs, ttlOf } from "../../../src/dashboard/keys/draft.js";
import { layOut, problemOf } from "../../../src/dashboard/keys/json-text.js";
import { VALUE_KINDS } from "../../../src/dashboard/keys/value-kinds.js";
import { encode } from "../../../src/dashboard/parts/bytes.js";

describe("a document's text", () => {
  it("is laid out without a change to any value", () => {
    const text = '{"a":[1.0,12345678901234567890,"x, y: {}"],"b":{},"c":[],"d":"\\"\\\\"}';
    const laidOut = layOut(text);
    assert.equal(laidOut.split("\n").length, 10);
    assert.ok(laidOut.includes("12345678901234567890") && laidOut.includes("1.0"));
    assert.equal(layOut(laidOut), laidOut);
  });

  it("may be one string of 8 MiB", () => {
    const text = JSON.stringify("x".repeat(8 * 1024 * 1024 - 2));
    assert.ok(layOut(text) === text);
  });

  it("means the same, whatever it is", () => {
    prove(
      property(jsonValue(), (value) =>
        assert.deepEqual(JSON.parse(layOut(JSON.stringify(value))), JSON.parse(JSON.stringify(value))),
      ),
    );
    assert.match(problemOf('{"a":}') ?? "", /^This is no JSON: /);
  });
});

describe("a value that is changed", () => {
  const stored = (type: "string" | "json", bytes: Uint8Array<ArrayBuffer>) =>
    draftOf({ type, bytes, version: 1, ttlSeconds: undefined });
  const [json, text, hex] = VALUE_KINDS;

  it("is shown in other forms only where that leaves it as it is", () => {
    const words = stored("string", encode("hello  world"));
    assert.equal(showAs(words, json)?.text, "hello  world");
    assert.equal(showAs(words, hex)?.text, "68 65 6c 6c 6f 20 20 77 6f 72 6c 64");
    assert.equal(showAs(stored("string", Uint8Array.of(0xff, 0)), text), undefined);
    assert.equal(showAs(stored("string", encode("a\r\nb")), text), undefined);
    const odd = { ...stored("string", Uint8Array.of(0xff)), text: "ff a" };
    assert.equal(showAs(odd, text), undefined);
  });

  it("counts as changed when it becomes a text that was a document", () => {
    const document = stored("json", encode('{"a":1.0}'));
    assert.equal(isChanged(document), false);
    const asText = showAs(document, text);
    assert.equal(asText?.text, '{"a":1.0}');
    assert.ok(asText !== undefined && isChanged(asText));
    assert.deepEqual(json.toBytes(document.text), encode('{"a":1.0}'));
  });

  it("is unchanged when a time was typed and taken out again, unless the key had one", () => {
    assert.equal(isChanged({ ...stored("string", encode("a")), ttl: "" }), false);
    const brief = draftOf({ type: "string", bytes: encode("a"), version: 1, ttlSeconds: 5 });
    assert.equal(isChanged({ ...brief, ttl: "" }), true);
  });

  it("goes on from what somebody else has saved, with the time that this has left", () => {
    const mine = { ...stored("string", encode("a")), text: "mine", readMs: performance.now() - 600_000 };
    const theirs = draftOf({ type: "string", bytes: encode("b"), version: 2, ttlSeconds: 300 });
    const next = rebase(mine, theirs);
    assert.deepEqual([next.text, next.before, next.stored?.version], ["mine", "b", 2]);
    assert.ok((ttlOf(next) ?? 0) > 290);
  });
});

describe("the difference of two texts", () => {
  const changed = (before: string, after: string) =>
    difference(before, after).map((line) =>
      line === undefined ? "…" : { same: " ", gone: "-", new: "+" }[line.kind] + line.text,
    );

  it("shows what has changed with what is around it", () => {
    const lines = Array.from({ length: 20 }, (_, i) => `line ${i}`);
    const after = lines.with(10, "another").join("\n");
    const shown = ["…", " line 8", " line 9", "-line 10", "+another", " line 11", " line 12", "…"];
    assert.deepEqual(changed(lines.join("\n"), after), shown);
  });

  it("leads from the one to the other", () => {
    const text = array(constantFrom("a", "b", "c"), { maxLength: 6 }).map((lines) => lines.join("\n"));
    prove(
      property(text, text, (before, after) => {
        const lines = difference(before, after);
        if (lines.includes(undefined)) return;
        const without = (kind: string) =>
          lines.filter((line) => line?.kind !== kind).map((line) => line?.text);
        assert.equal(without("new").join("\n"), before);
        assert.equal(without("gone").join("\n"), after);
      }),
    );
  });
});

describe("a line of the console", () => {
  it("has words, and quotes as in redis-cli", () => {
    assert.deepEqual(wordsOf(`SET "a b" 'it\\'s' "\\n\\x41"  x"y`), ["SET", "a b", "it's", "\nA", 'x"y']);
    assert.deepEqual(wordsOf('SET "\\xffä"'), ["SET", { base64: "/8Ok" }]);
    assert.throws(() => wordsOf('GET "a'), /not closed/);
    assert.throws(() => wordsOf('GET "a"b'), /comes a space/);
  });

  it("reads escapes from the left, as redis-cli does", () => {
    const lines = [
      [String.raw`"\\x41"`, String.raw`\x41`],
      [String.raw`"\\xff"`, String.raw`\xff`],
      [String.raw`"\\x41\xff"`, { base64: btoa("\\x41\xff") }],
      [String.raw`"\xzz\xff"`, { base64: btoa("xzz\xff") }],
      [String.raw`"\X41\😀"`, "X41😀"],
      [String.raw`'a\\'b'`, String.raw`a\'b`],
      ["a\u00a0b", "a\u00a0b"],
    ] as const;
    for (const [line, word] of lines) assert.deepEqual(wordsOf(line), [word], line);
  });

  it("is not remembered when it may hold a password, however it is quoted", () => {
    const secrets = [
      '"ACL" SETUSER ada >secret',
      "acl 'setuser' ada >secret",
      String.raw`"\x41UTH" secret`,
      '"AUTH" "secret',
      'MIGRATE host 6379 "" 0 1000 AUTH secret KEYS a',
      'migrate host 6379 a 0 1000 "auth2" ada secret',
    ];
    for (const line of secrets) assert.deepEqual(remember([], line), [], line);
    for (const line of ["GET auth", "ACL LIST", "MIGRATE host 6379 author 0 1000"])
      assert.deepEqual(remember([], line), [line]);
  });
});

describe("what a node measures", () => {
  const at = (counts: readonly [string, number][]) =>
    counts
      .map(
        ([bound, n]) =>
          `minikeydb_request_duration_seconds_bucket{keyspace="default",family="read",le="${bound}"} ${n}`,
      )
      .join("\n");

  it("becomes rates and times", () => {
    const before = countsIn(
      at([
        ["0.001", 5],
        ["0.002", 10],
        ["+Inf", 10],
      ]),
      1000,
    );
    const now = countsIn(
      at([
        ["0.001", 55],
        ["0.002", 110],
        ["+Inf", 110],
      ]),
      3000,
    );
    const rates = ratesBetween(before, now);
    assert.equal(rates?.perSecond, 50);
    assert.equal(rates?.halfMs, 1);
    assert.ok(Math.abs((rates?.p99Ms ?? 0) - 1.98) < 0.001);
    assert.equal(ratesBetween(now, before), undefined, "a node that was started anew counts from 0");
  });
});
