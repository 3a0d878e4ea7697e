import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Latencies } from "../../../../src/cli/bench/latencies.js";
import { Load } from "../../../../src/cli/bench/load.js";
import { renderPage } from "../../../../src/cli/bench/page.js";
import { connect } from "../../../../src/client/connect.js";
import { startMemoryServer } from "../../../support/memory-server.js";

describe("minikey bench", () => {
  it("knows how long the slowest requests took, to a few percent", () => {
    const latencies = new Latencies();
    for (let ms = 1; ms <= 1000; ms += 1) latencies.add(ms);
    const { count, minMs, meanMs, p50Ms, p99Ms, p999Ms, maxMs } = latencies.summary();
    assert.deepEqual([count, minMs, meanMs, maxMs], [1000, 1, 500.5, 1000]);
    for (const [measured, exact] of [
      [p50Ms, 500],
      [p99Ms, 990],
      [p999Ms, 999],
    ]) {
      assert.ok(Math.abs(measured / exact - 1) < 0.02, `${measured} for ${exact}`);
    }
    assert.equal(new Latencies().summary().p99Ms, 0);
  });

  it("reads and writes as it is told, and counts what is refused", async (t) => {
    const server = await startMemoryServer();
    const client = connect(server.address);
    t.after(async () => {
      await client.close();
      await server.stop();
    });
    const keyOf = (i: number) => `bench:${i}`;
    const load = new Load([client], { atOnce: 5, writes: 0.5, valueBytes: 3, keyOf, keys: 20 });
    await load.fill();
    assert.equal(await client.command("DBSIZE"), 20);
    assert.equal(await client.get("bench:7"), "xxx");
    let seconds = 0;
    const result = await load.run(1, () => {
      seconds += 1;
    });
    assert.deepEqual([seconds, result.curve.length, result.failed], [1, 1, 0]);
    assert.ok(result.reads.count > 0 && result.writes.count > 0);
    assert.equal(result.all.count, result.reads.count + result.writes.count);

    const refused = new Load([client], { atOnce: 1, writes: 1, valueBytes: 3, keyOf: () => "", keys: 1 });
    const { failed, errors, all } = await refused.run(1, () => undefined);
    assert.equal(all.count, 0);
    assert.ok(failed > 0);
    assert.deepEqual(Object.values(errors), [failed]);
  });

  it("shows a keyspace's name as text in its page", async () => {
    const summary = new Latencies().summary();
    const second = { answered: 5, failed: 0, p50Ms: 1, p99Ms: 2 };
    const result = {
      ...{ seconds: 1, all: summary, reads: summary, writes: summary },
      failed: 0,
      errors: {},
    };
    const page = renderPage("bench", "<script>", { ...result, curve: [second, second] });
    assert.ok(page.includes("&lt;script&gt;") && !page.includes("<script"));
    assert.equal(page.match(/<polyline/g)?.length, 4);
  });

  it("says in its page what failed, and never 100 % then", () => {
    const all = { ...new Latencies().summary(), count: 10_000_000, minMs: 0.25 };
    const result = { seconds: 1, all, reads: all, writes: all, failed: 1, errors: { TIMEOUT: 1 }, curve: [] };
    const page = renderPage("bench", "", result);
    assert.match(page, /99\.999 % answered \(1 TIMEOUT\)/);
    assert.match(page, /<th>a second<\/th><th>min<\/th>.*<td>10,000,000<\/td><td>0\.25 ms</);
  });
});
