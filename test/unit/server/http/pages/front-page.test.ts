import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, it, type TestContext } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import type { ClusterStatus, MemberInfo } from "../../../../../src/node/protocol/database.js";
import { type Harness, startHarness } from "../harness.js";

const BROWSER = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";

const member = (id: string, more: Partial<MemberInfo> = {}): MemberInfo => ({
  id: nodeId(id),
  incarnation: 1,
  state: "active",
  peerAddress: "",
  respAddress: "127.0.0.1:6381",
  httpAddress: "127.0.0.1:8001",
  self: false,
  draining: false,
  zone: "",
  replicas: 0,
  ...more,
});

async function startWith(t: TestContext, members: readonly MemberInfo[]): Promise<Harness> {
  const harness = await startHarness(t);
  const status = harness.database.status.bind(harness.database);
  harness.database.status = (): ClusterStatus => ({ ...status(), members });
  return harness;
}

const own = (httpAddress: string, respAddress: string): MemberInfo =>
  member("n1", { self: true, httpAddress, respAddress });

describe("the front page", () => {
  it("says to curl what this is, with commands that work here and where to go on", async (t) => {
    const { send, database } = await startWith(t, [
      own("127.0.0.1:8000", "127.0.0.1:6380"),
      member("n2"),
      member("n3", { state: "inactive" }),
    ]);
    for (const headers of [{ accept: "*/*" }, undefined]) {
      const {
        status,
        headers: answered,
        text,
      } = await send("GET", "/", headers === undefined ? {} : { headers });
      assert.equal(status, 200);
      assert.match(String(answered["content-type"]), /^text\/plain/);
      assert.match(text, /^MinikeyDB 0\.0\.0: .*\nn1 is ready, 2 of 3 nodes up\n/);
      assert.match(text, /^ {2}curl http:\/\/127\.0\.0\.1:8000\/kv\/hello$/m);
      assert.match(text, /^ {2}redis-cli -p 6380 GET hello$/m);
    }
    database.ready = false;
    assert.match((await send("GET", "/")).text, /n1 is not ready yet/);
  });

  it("leads to pages that there are", async (t) => {
    const { send } = await startHarness(t);
    const answer = await send("GET", "/", { headers: { accept: "application/json" } });
    const { links, ...about } = answer.json() as { links: string[] };
    assert.deepEqual(about, { name: "MinikeyDB", version: "0.0.0", nodeId: "n1", ready: true });
    assert.ok(["/docs", "/cluster", "/health"].every((link) => links.includes(link)));
    const { text } = await send("GET", "/", { headers: { accept: BROWSER } });
    const inPage = [...text.matchAll(/<a href="(\w[^":]*)"/g)].map(([, link]) => `/${link}`);
    assert.deepEqual(inPage, links);
    for (const link of links) assert.equal((await send("GET", link)).status, 200, link);
  });

  it("names the addresses that this node really has", async (t) => {
    const cases = [
      [
        own("[fd00::1]:8000", "[fd00::1]:6380"),
        "curl 'http://[fd00::1]:8000/kv/hello'",
        "redis-cli -h fd00::1 -p 6380 ",
      ],
      [own("db1:9000", "db1:7000"), "curl http://db1:9000/kv/hello", "redis-cli -h db1 -p 7000 "],
    ] as const;
    for (const [self, curl, redis] of cases) {
      const { send } = await startWith(t, [self]);
      const { text } = await send("GET", "/");
      assert.ok(text.includes(`  ${curl}\n`) && text.includes(`  ${redis}`), text);
    }
    const { send, server } = await startWith(t, [own("", "")]);
    const { text } = await send("GET", "/");
    assert.ok(text.includes(`  curl http://127.0.0.1:${server.port}/kv/hello\n`), text);
    assert.doesNotMatch(text, /redis-cli/);
  });

  it("is a page for browsers that loads the dashboard and nothing else, and stands in no frame", async (t) => {
    const { send } = await startWith(t, [
      own("127.0.0.1:8000", "127.0.0.1:6380"),
      member("n2", { httpAddress: `x"><script>alert(1)</script>:1` }),
    ]);
    const { headers, text } = await send("GET", "/", { headers: { accept: BROWSER } });
    assert.match(String(headers["content-type"]), /^text\/html/);
    const [, style = ""] = /<style>([^]*)<\/style>/.exec(text) ?? [];
    const hash = createHash("sha256").update(style).digest("base64");
    const policy = String(headers["content-security-policy"]).split("; ");
    assert.deepEqual(policy, [
      "default-src 'none'",
      `style-src 'self' 'sha256-${hash}'`,
      ...["script-src 'self'", "connect-src 'self'", "img-src data:"],
      ...["base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"],
    ]);
    const loaded = [...text.matchAll(/<(?:script|link rel="stylesheet")[^>]* (?:src|href)="([^"]*)"/g)];
    assert.deepEqual(
      loaded.map(([, path]) => path),
      ["dashboard/style.css", "dashboard/main.js"],
    );
    assert.doesNotMatch(text, /<script>|style="|@import|url\(/);
    for (const [, path] of loaded) {
      const first = await send("GET", `/${path}`);
      assert.equal(first.status, 200);
      const again = await send("GET", `/${path}`, {
        headers: { "if-none-match": String(first.headers["etag"]) },
      });
      assert.equal(again.status, 304);
    }
    assert.match(text, /&lt;script&gt;/);
    assert.match(text, /prefers-color-scheme: dark/);
    assert.match(text, /name="viewport"/);
  });
});
