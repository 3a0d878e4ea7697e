import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Harness, startHarness } from "../harness.js";

const command = async (
  { send }: Harness,
  ...words: readonly (string | number | object)[]
): Promise<unknown> => (await send("POST", "/command", { body: { command: words } })).json();

describe("hashes, lists, sets and sorted sets over HTTP", () => {
  const values = [
    ["hash", '{"10":"ten","2":"two","__proto__":"é"}', ["HMGET", "k", "10", "__proto__"], ["ten", "é"]],
    ["list", '["b","a","b"]', ["LRANGE", "k", 0, -1], ["b", "a", "b"]],
    ["set", '["b","a"]', ["SMISMEMBER", "k", "a", "b", "c"], [1, 1, 0]],
    ["zset", '[["c","-inf"],["a",0.1],["b",1e+21]]', ["ZRANGE", "k", 0, -1], ["c", "a", "b"]],
  ] as const;
  for (const [type, value, ask, reply] of values) {
    it(`a ${type} goes in and comes out as JSON`, async (t) => {
      const harness = await startHarness(t);
      const put = await harness.send("PUT", "/kv/k", {
        headers: { "content-type": "application/json" },
        body: `{"type":"${type}","value":${value}}`,
      });
      assert.equal(put.text, `{"status":"created","version":${put.headers.etag?.replaceAll('"', "")}}`);
      const got = await harness.send("GET", "/kv/k");
      assert.equal(
        got.text,
        `{"type":"${type}","value":${value},"version":${put.headers.etag?.replaceAll('"', "")}}`,
      );
      assert.equal(got.headers.etag, put.headers.etag);
      assert.deepEqual(await command(harness, "TYPE", "k"), { reply: type });
      assert.deepEqual(await command(harness, ...ask), { reply });
    });
  }

  it("many items are read over many turns", async (t) => {
    const harness = await startHarness(t);
    const turns = t.mock.method(globalThis, "setImmediate").mock;
    const value = Array.from({ length: 40_000 }, () => "e");
    await harness.send("PUT", "/kv/k", { body: { type: "list", value } });
    assert.ok(turns.callCount() >= 30, `${turns.callCount()} turns`);
    assert.deepEqual(await command(harness, "LLEN", "k"), { reply: value.length });
  });

  it("texts that are not UTF-8 come as base64, and go back so", async (t) => {
    const harness = await startHarness(t);
    await command(harness, "HSET", "k", { base64: "/w==" }, "v", "f", "w");
    const got = await harness.send("GET", "/kv/k");
    const { version: _, ...body } = got.json() as { readonly version: number };
    assert.deepEqual(body, { type: "hash", value: { "/w==": "dg==", "Zg==": "dw==" }, encoding: "base64" });
    await harness.send("PUT", "/kv/copy", { body });
    assert.deepEqual(await command(harness, "HGET", "copy", { base64: "/w==" }), { reply: "v" });
  });

  it("a write replaces what was there as a whole, under conditions and with a time to live", async (t) => {
    const harness = await startHarness(t);
    await command(harness, "HSET", "k", "old", "1");
    const { etag = "" } = (await harness.send("GET", "/kv/k")).headers;
    const body = { type: "hash", value: { new: "2" }, ttl: 60 };
    const refused = await harness.send("PUT", "/kv/k", { headers: { "if-match": '"999"' }, body });
    assert.equal(refused.status, 412);
    const put = await harness.send("PUT", "/kv/k", { headers: { "if-match": etag }, body });
    assert.equal(put.status, 200);
    const got = (await harness.send("GET", "/kv/k")).json() as Readonly<Record<string, unknown>>;
    assert.deepEqual([got["value"], got["ttl"]], [{ new: "2" }, 60]);
    const known = await harness.send("GET", "/kv/k", {
      headers: { "if-none-match": put.headers.etag ?? "" },
    });
    assert.equal(known.status, 304);
  });

  it("who wants raw bytes is told the type, and gets JSON", async (t) => {
    const harness = await startHarness(t);
    await command(harness, "RPUSH", "k", "a");
    const got = await harness.send("GET", "/kv/k", { headers: { accept: "application/octet-stream" } });
    assert.equal(got.headers["minikey-type"], "list");
    assert.match(got.headers["content-type"] ?? "", /json/);
    assert.deepEqual((got.json() as { readonly value: unknown }).value, ["a"]);
  });

  const mistakes = [
    [{ type: "hash", value: ["a"] }, 'expected an object of texts, got ["a"]'],
    [{ type: "hash", value: { a: 1 } }, "expected a text, got 1"],
    [{ type: "list", value: {} }, "expected an array of texts, got {}"],
    [{ type: "list", value: [] }, "a list without items is none: delete the key instead"],
    [{ type: "zset", value: [["a", "b"]] }, 'expected a number, "inf" or "-inf", got "b"'],
    [{ type: "zset", value: ["a"] }, 'expected an array of pairs, as ["member",1.5], got "a"'],
    [{ type: "list", value: ["?"], encoding: "base64" }, 'expected base64, got "?"'],
    [
      { type: "bloom", value: [] },
      '"type": expected "string" or "json" or "hash" or "list" or "set" or "zset"',
    ],
  ] as const;
  it("says what is wrong with a value, and stores nothing", async (t) => {
    const { send } = await startHarness(t);
    for (const [body, error] of mistakes) {
      const answer = await send("PUT", "/kv/k", { body });
      assert.equal(answer.status, 400);
      assert.ok((answer.json() as { readonly error: string }).error.startsWith(error), answer.text);
    }
    assert.equal((await send("GET", "/kv/k")).status, 404);
  });
});
