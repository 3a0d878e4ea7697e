/** What `minikey status` prints, asked of servers that stand for nodes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { describeBackups, runStatus, type StatusFlags } from "../../../../src/cli/status/status-command.js";

async function listen(t: TestContext, answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function printed(t: TestContext, flags: StatusFlags): Promise<string[]> {
  const written: string[] = [];
  // The runner tells in bytes what has passed, whenever it comes to it.
  const pass = process.stdout.write.bind(process.stdout);
  const take = (chunk: string | Uint8Array) =>
    typeof chunk === "string" ? written.push(chunk) > 0 : pass(chunk);
  const write = t.mock.method(process.stdout, "write", take);
  await runStatus(flags).finally(() => write.mock.restore());
  return written.join("").split("\n");
}

test("moves are shown with how far they are, the time left, and what holds them up", async (t) => {
  const copy = { keyspace: 0, partition: 0, bytes: 100 * 1024 * 1024 };
  const copies = [
    { ...copy, to: "n2", state: "copying", copiedBytes: 40 * 1024 * 1024 },
    { ...copy, to: "n3", state: "no-room", copiedBytes: 0 },
  ];
  const http: string = await listen(t, (_request, response) => {
    const partitions = [{ keyspace: 0, partition: 0, slots: [], leader: "n1", replicas: [] }];
    const lists = { members: [{ id: "n1", httpAddress: http }], keyspaces: [], partitions, replication: [] };
    response.end(
      JSON.stringify({ nodeId: "n1", ...lists, moves: { copies, pace: "fast", secondsLeft: 200 } }),
    );
  });
  const lines = await printed(t, { http, verbose: true });
  assert.equal(
    lines[1],
    "moving: 2 replicas to make, 160 MiB to copy · about 3m 20s left · rebalance-pace fast",
  );
  assert.match(lines[2], /^n3: NO ROOM on its disk/);
  assert.match(lines.join("\n"), /n2 40 % of 100 MiB, n3 has no room/);
});

test("nodes that leave, have no HTTP port, or are missed by an eventual keyspace are shown as that", async (t) => {
  const http: string = await listen(t, (_request, response) => {
    const members = [
      { id: "n1", state: "active", httpAddress: http, draining: true },
      { id: "n2", state: "active", httpAddress: "" },
      { id: "n3", state: "inactive", httpAddress: "", draining: true },
    ];
    const keyspaces = [{ id: 1, name: "ev", consistency: "eventual", partitions: 2 }];
    const partitions = ["learner", "replica"].map((role, partition) => {
      return {
        keyspace: 1,
        partition,
        leader: null,
        replicas: [{ node: "n2", role, lag: 0 }],
        leaving: ["n3"],
      };
    });
    response.end(
      JSON.stringify({ nodeId: "n1", ready: true, members, keyspaces, partitions, replication: [] }),
    );
  });
  const lines = await printed(t, { http });
  assert.match(lines[0], /2 of 3 nodes up/);
  assert.equal(lines[1], "ev: 1 of 2 partitions WITHOUT a copy that answers; start n3");
  assert.match(lines[2], /^n3: its replicas of eventual keyspaces WAIT for it.*remove n3 --force`$/);
  const rows = lines.filter((line) => /^│ n\d/.test(line)).map((line) => line.split(/ *│ */));
  assert.deepEqual(
    rows.map(([, , state, , , , replicas]) => [state, replicas]),
    [
      ["ready, drained", "0"],
      ["active", "2"],
      ["DOWN, draining", "2"],
    ],
  );
});

test("a drain is shown with whom it may wait for", async (t) => {
  const http: string = await listen(t, (_request, response) => {
    const members = [
      { id: "n1", state: "active", httpAddress: http, draining: true },
      { id: "n2", state: "inactive", httpAddress: "" },
    ];
    const partitions = [{ keyspace: 0, partition: 0, leader: "n1", replicas: [{ node: "n1", lag: 0 }] }];
    response.end(JSON.stringify({ nodeId: "n1", members, keyspaces: [], partitions, replication: [] }));
  });
  assert.match((await printed(t, { http }))[1], /^a drain may wait for n2: /);
});

test("a node that refuses to answer is shown with its reason, whoever is asked first", async (t) => {
  const closed = await listen(t, (_request, response) => {
    response.writeHead(403).end(JSON.stringify({ error: "this node takes only TLS" }));
  });
  const members = () =>
    [open, closed, "127.0.0.1:1"].map((httpAddress, i) => ({
      id: `n${i + 1}`,
      httpAddress,
      respAddress: "",
    }));
  const open: string = await listen(t, (_request, response) => {
    const lists = { keyspaces: [], partitions: [], replication: [] };
    const view = { clusterId: "c", nodeId: "n1", epoch: 1, ready: true, uptimeSeconds: 1 };
    response.end(JSON.stringify({ ...view, ...lists, members: members() }));
  });
  for (const http of [open, `${closed},${open}`]) {
    const lines = await printed(t, { http });
    assert.match(lines[0], /1 of 3 nodes up/);
    assert.deepEqual(
      lines.filter((line) => /^n\d: /.test(line)),
      ["n2: this node takes only TLS"],
    );
  }
  await assert.rejects(runStatus({ http: closed }), { message: `${closed}: this node takes only TLS` });
});

test("a backup that failed has a line of its own, behind the last that is whole", () => {
  const schedule = { directory: "/backups", everySeconds: 3_600, keep: 24 };
  const last = { takenAtMs: 0, node: "n2", file: "/backups/one", sizeBytes: 1, keys: 1_204 };
  const failure = { atMs: 3_600_000, node: "n3", message: "no space left" };
  const nowMs = 3_723_000;
  const whole = "backups every 1h 0m in /backups · the last 1h 2m ago on n2: /backups/one, 1,204 keys";
  const failed = "BACKUP FAILED 2m 3s ago on n3: no space left";
  assert.equal(describeBackups({ ...schedule, last }, nowMs), whole);
  assert.equal(describeBackups({ ...schedule, last, failure }, nowMs), `${whole}\n${failed}`);
  assert.match(describeBackups({ ...schedule, failure }, nowMs), /· none yet\nBACKUP FAILED /);
  assert.equal(
    describeBackups({ ...schedule, last: { ...last, pruneFailure: "EPERM" } }, nowMs),
    `${whole}\nold backups cannot be removed on n2: EPERM`,
  );
});
