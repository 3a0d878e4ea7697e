import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import { systemClock } from "../../../../../src/platform/clock.js";
import { silentLogger } from "../../../../../src/platform/logger.js";
import { accessTo } from "../../../../../src/server/access-to.js";
import { METRICS } from "../../../../../src/server/metrics/exposition.js";
import { MemoryDatabase } from "../../../../support/memory-database.js";
import { repositoryRoot } from "../../../../support/repository.js";
import { startHarness } from "../harness.js";

/** Series and their values. */
const seriesIn = (text: string): Map<string, number> =>
  new Map(
    text
      .split("\n")
      .filter((line) => line !== "" && !line.startsWith("#"))
      .map((line) => [line.slice(0, line.lastIndexOf(" ")), Number(line.slice(line.lastIndexOf(" ") + 1))]),
  );

describe("/metrics", () => {
  it("tells Prometheus what was asked for, by keyspace, family and outcome", async (t) => {
    const { send } = await startHarness(t);
    await send("PUT", "/kv/a", { body: { value: "1" } });
    await send("GET", "/kv/a");
    await send("GET", "/keyspaces/k1/kv/none");
    await send("PUT", "/kv/a", { body: { value: "1" }, headers: { "if-match": '"99"' } });
    const answer = await send("GET", "/metrics");
    assert.equal(answer.status, 200);
    assert.match(String(answer.headers["content-type"]), /^text\/plain; version=0\.0\.4/);
    const series = seriesIn(answer.text);
    const requests = (keyspace: string, family: string, outcome: string) =>
      series.get(`minikeydb_requests_total{keyspace="${keyspace}",family="${family}",outcome="${outcome}"}`);
    assert.equal(requests("default", "write", "ok"), 1);
    assert.equal(requests("default", "write", "client_error"), 1);
    assert.equal(requests("default", "read", "ok"), 1);
    assert.equal(requests("k1", "read", "ok"), 1);
    const duration = "minikeydb_request_duration_seconds";
    assert.equal(series.get(`${duration}_count{keyspace="default",family="write"}`), 2);
    assert.equal(series.get(`${duration}_bucket{keyspace="default",family="write",le="+Inf"}`), 2);
    assert.equal(series.get('minikeydb_http_responses_total{code="404"}'), 1);
    assert.equal(series.get('minikeydb_node_info{node="n1",version="0.0.0"}'), 1);
  });

  it("counts a request that finds the node overloaded as the server's error", async (t) => {
    const { send, database } = await startHarness(t);
    database.pendingRequests = 65_536;
    assert.equal((await send("GET", "/kv/a")).status, 429);
    const series = seriesIn((await send("GET", "/metrics")).text);
    assert.equal(
      series.get('minikeydb_requests_total{keyspace="default",family="read",outcome="server_error"}'),
      1,
    );
  });

  it("counts scripts and restores as their keyspace's, and commands of the node as nobody's", async (t) => {
    const clock = systemClock();
    const { send } = await startHarness(t, { database: new MemoryDatabase({ clock }), clock });
    const commands = [
      ["EVAL", "return redis.call('SET', KEYS[1], 'x')", 1, "a"],
      ["EVAL_RO", "return 1", 0],
      ["DUMP", "a"],
      ["RESTORE", "b", 0, "no dump"],
      ["PING"],
    ];
    await send("POST", "/keyspaces/k1/command", { body: { commands } });
    const counted = [...seriesIn((await send("GET", "/metrics")).text)]
      .filter(([name, count]) => name.startsWith("minikeydb_requests_total") && count > 0)
      .map(([name, count]) => `${name.slice(name.indexOf("{"))} ${count}`);
    assert.deepEqual(counted.toSorted(), [
      '{keyspace="",family="other",outcome="ok"} 1',
      '{keyspace="k1",family="read",outcome="ok"} 2',
      '{keyspace="k1",family="write",outcome="client_error"} 1',
      '{keyspace="k1",family="write",outcome="ok"} 1',
    ]);
  });

  it("takes a proxy's login for none while the cluster has no logins of its own", async (t) => {
    const clock = systemClock();
    const database = new MemoryDatabase({ clock });
    const { send } = await startHarness(t, { database, clock });
    const logins = ["Basic YTpi", "Bearer abc"];
    const statuses = () =>
      Promise.all(
        logins.map(
          async (authorization) => (await send("GET", "/metrics", { headers: { authorization } })).status,
        ),
      );
    assert.deepEqual(await statuses(), [200, 200]);
    await accessTo({ database, clock, logger: silentLogger }).setUser("monitor", ["on", ">m"]);
    assert.deepEqual(await statuses(), [401, 401]);
  });

  it("is for a user who may see the cluster, and nothing else", async (t) => {
    const clock = systemClock();
    const database = new MemoryDatabase({ clock });
    const access = accessTo({ database, clock, logger: silentLogger });
    await access.setUser("default", [">secret"]);
    await access.setUser("monitor", ["on", ">m", "+cluster|nodes"]);
    const { send } = await startHarness(t, { database });
    const authorization = `Basic ${Buffer.from("monitor:m").toString("base64")}`;
    assert.equal((await send("GET", "/metrics")).status, 401);
    assert.equal((await send("GET", "/metrics", { headers: { authorization } })).status, 200);
    assert.equal((await send("GET", "/kv/a", { headers: { authorization } })).status, 403);
  });

  it("takes no parameters", async (t) => {
    const { send } = await startHarness(t);
    assert.equal((await send("GET", "/metrics?x=1")).status, 400);
  });

  it("has names and units as Prometheus wants them", () => {
    for (const { name, type, help, labels = [] } of METRICS) {
      assert.match(name, /^[a-z][a-z_]*$/);
      assert.equal(name.endsWith("_total"), type === "counter", name);
      assert.doesNotMatch(name, /_ms$|_milliseconds|_kilobytes/);
      if (type === "histogram") assert.match(name, /_seconds$/);
      assert.match(help, /^\S.*\.$/, name);
      for (const label of labels) assert.match(label, /^[a-z]+$/);
    }
  });

  it("has every metric in docs/monitoring.md", async () => {
    const manual = await readFile(join(repositoryRoot, "docs/monitoring.md"), "utf8");
    for (const { name, type, labels = [] } of METRICS) {
      const full = name.startsWith("process_") ? name : `minikeydb_${name}`;
      const row = `| \`${full}\` | ${type} | ${labels.map((label) => `\`${label}\``).join(" ")} |`;
      assert.ok(manual.includes(row), `no row begins ${row}`);
    }
  });
});
