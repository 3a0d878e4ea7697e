/** deploy/grafana and docs/monitoring.md beside a real Prometheus that watches a cluster of three nodes. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Cluster, withCluster } from "../support/cluster.js";
import { type Prometheus, promtool, skipWithoutPrometheus, startPrometheus } from "../support/prometheus.js";
import { repositoryRoot } from "../support/repository.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

const rulesFile = join(repositoryRoot, "deploy/grafana/alerts.yaml");
const dashboard = readFileSync(join(repositoryRoot, "deploy/grafana/dashboard.json"), "utf8");
const manual = readFileSync(join(repositoryRoot, "docs/monitoring.md"), "utf8");

const skip = skipWithoutPrometheus();

/** As Grafana fills its variables in for all nodes. */
const panelQueries = (): string[] =>
  [...dashboard.matchAll(/"expr": ("(?:[^"\\]|\\.)*")/g)].map(([, text]) =>
    (JSON.parse(text) as string).replaceAll("$__rate_interval", "30s").replaceAll("$instance", ".*"),
  );

/** What a rule looks at: its series are there when nothing is wrong, too. */
const selectorsIn = (expression: string): string[] => [
  ...new Set(expression.match(/\b(?:minikeydb_|process_|up\b)\w*(?:\{[^}]*\})?/g)),
];

async function findsSeries(prometheus: Prometheus, query: string): Promise<void> {
  await waitFor(`series for ${query}`, async () => (await prometheus.query(query)).length > 0, {
    timeoutMs: 60_000,
  });
}

test("every rule and every panel is valid, and finds series", { skip }, async (t) => {
  await withCluster({}, async (cluster) => await checkAll(t, cluster));
});

async function checkAll(t: TestContext, cluster: Cluster): Promise<void> {
  const client = await cluster.resp("n1");
  assert.equal(await client.call("KEYSPACE", "CREATE", "soft", "CONSISTENCY", "eventual"), "OK");
  const scheduled = ["backup", cluster.directory, "--every", "1h", "--keep", "1"];
  const { status, err } = await runMinikey([...scheduled, "--connect", cluster.addresses.join(",")]);
  assert.equal(status, 0, err);
  await client.call("SET", "a", "1");
  await client.call("GET", "a");
  assert.equal(await client.call("SELECT", "1"), "OK");
  await client.call("SET", "b", "1");

  const texts = await Promise.all(
    cluster.nodes.map(async ({ id }) => await (await fetch(`${cluster.http(id)}/metrics`)).text()),
  );
  for (const text of texts) assert.equal(promtool(["check", "metrics"], text), "");
  assert.equal(promtool(["check", "rules", rulesFile]), "");

  const targets = cluster.nodes.map(({ id }) => new URL(cluster.http(id)).host);
  const prometheus = await startPrometheus(t, targets, rulesFile);
  await waitFor("all nodes are asked", async () => (await prometheus.query("up == 1")).length === 3);
  const queries = panelQueries();
  assert.ok(queries.length > 20);
  for (const query of queries) await findsSeries(prometheus, query);
  const keys = queries.find((query) => query.includes("(minikeydb_keys)"));
  await waitFor(
    "one key in each keyspace",
    async () => (await prometheus.query(`(${keys}) == 1`)).length === 2,
  );

  const rules = await waitFor("all rules have run", async () => {
    const all = await prometheus.rules();
    return all.length > 0 && all.every(({ health }) => health !== "unknown") ? all : undefined;
  });
  for (const { name, query, health, lastError } of rules) {
    assert.equal(health, "ok", `${name}: ${lastError}`);
    const selectors = selectorsIn(query);
    assert.ok(selectors.length > 0, name);
    for (const selector of selectors) await findsSeries(prometheus, selector);
  }
}

test("every alert has its passage in the manual", () => {
  const alerts = [...readFileSync(rulesFile, "utf8").matchAll(/- alert: (\w+)[^]*?runbook: (\S+)/g)];
  assert.ok(alerts.length > 10);
  for (const [, name, runbook] of alerts) {
    assert.equal(runbook, `docs/monitoring.md#${name.toLowerCase()}`);
    assert.match(manual, new RegExp(`^### ${name}$`, "m"));
  }
});
