/** What is read of an etcd whose leases change under the walk, or that refuses to tell them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import type { Entry } from "../../../../src/cli/export/keyspace-reader.js";
import { EtcdSource } from "../../../../src/cli/import/etcd/etcd-source.js";
import { EtcdGateway, type Fields } from "../../../../src/cli/import/etcd/gateway.js";

const stored = (key: string, value: string, lease?: string): Fields => ({
  key: btoa(key),
  value: btoa(value),
  lease,
});

interface Script {
  /** What the walk finds. */
  readonly walked: readonly Fields[];
  /** What is there afterwards. */
  readonly now?: readonly Fields[];
  /** The answer about each lease; one with a `message` is a refusal. */
  readonly leases: Readonly<Record<string, Fields>>;
}

async function entriesOf(t: TestContext, { walked, now = [], leases }: Script): Promise<Entry[]> {
  const answerTo = (request: Fields): Fields => {
    if ("ID" in request) return leases[String(request["ID"])];
    const kvs = "limit" in request ? walked : now.filter(({ key }) => key === request["key"]);
    return { header: { revision: "7" }, kvs, count: String(kvs.length) };
  };
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const answer = answerTo((await json(request)) as Fields);
    response.writeHead("message" in answer ? 403 : 200).end(JSON.stringify(answer));
  };
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const source = await EtcdSource.open(
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    "",
    10_000,
  );
  const entries: Entry[] = [];
  for await (const page of source.pages()) entries.push(...page.entries);
  return entries;
}

test("a key whose lease has ended is copied as it is now, unless it goes with that lease", async (t) => {
  const entries = await entriesOf(t, {
    walked: ["freed", "going", "gone", "moved"].map((key) => stored(key, "old", "1")),
    now: [stored("freed", "new"), stored("going", "old", "1"), stored("moved", "new", "2")],
    leases: { 1: { TTL: "-1" }, 2: { TTL: "600" } },
  });
  assert.deepEqual(
    entries.map(({ key, value, expiresAtMs }) => [String(key), String(value), expiresAtMs > 0]),
    [
      ["freed", "new", false],
      ["moved", "new", true],
    ],
  );
});

test("a lease in its last second has not ended", async (t) => {
  const startMs = Date.now();
  const entries = await entriesOf(t, { walked: [stored("a", "v", "1")], leases: { 1: { grantedTTL: "5" } } });
  assert.equal(entries.length, 1);
  assert.ok(entries[0].expiresAtMs > startMs);
});

test("a lease that etcd refuses to tell is a failure of one line", async (t) => {
  const leases = { 1: { code: 7, message: "etcdserver: permission denied" } };
  await assert.rejects(entriesOf(t, { walked: [stored("a", "v", "1")], leases }), {
    name: "ExitError",
    message: /^127\.0\.0\.1:\d+: etcdserver: permission denied$/,
  });
});

test("a % that is no escape in the login is wrong usage, and the password is not repeated", () => {
  for (const login of ["user:50%off", "50%off:password"]) {
    assert.throws(() => new EtcdGateway(`http://${login}@127.0.0.1:26999`, 1_000), {
      exitStatus: 2,
      message: /^(?!.*50%off).*%25/,
    });
  }
});
