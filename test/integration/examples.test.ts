/** The programs in examples/, as their comments say to run them. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { withCluster } from "../support/cluster.js";
import { packageRoot, repositoryRoot } from "../support/repository.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";
import { endWell, startWebApps, Visitor, type WebApp } from "../support/web-app.js";

const ran = new Set<string>();
/** A project with them in it, and the packages that they import. */
const project = makeTempDir({ after });
const examples = join(project, "examples");
cpSync(join(packageRoot, "examples"), examples, { recursive: true });
mkdirSync(join(project, "node_modules"));
symlinkSync(packageRoot, join(project, "node_modules/minikeydb"));
for (const name of ["express", "ioredis"])
  symlinkSync(join(repositoryRoot, "node_modules", name), join(project, "node_modules", name));

/** Runs an example to its end; fails unless it ends well. */
async function runExample(name: string, environment: Readonly<Record<string, string>>): Promise<string> {
  const child = spawn(process.execPath, [join(examples, name)], {
    env: { ...process.env, ...environment },
  });
  let output = "";
  const keep = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  child.stdout.on("data", keep);
  child.stderr.on("data", keep);
  const status = await new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  assert.equal(status, 0, output);
  ran.add(name);
  return output;
}

test("a database inside a program counts its runs", async (t) => {
  const environment = { DATA_DIR: makeTempDir(t) };
  assert.match(
    await runExample("embedded.mjs", environment),
    /has run 1 times\nstored over version \d+ - true/,
  );
  assert.match(await runExample("embedded.mjs", environment), /has run 2 times/);
});

test("the library, ioredis and fetch talk to a cluster", async () => {
  await withCluster({}, async (cluster) => {
    const [first] = cluster.nodes;
    const addresses = cluster.addresses.join(",");
    const client = await runExample("client.mjs", { MINIKEY_CONNECT: addresses });
    assert.match(client, /mykey is myvalue\n/);
    assert.match(client, /letter:b is B\n/);
    assert.match(client, /as expected: NOT_AN_INTEGER - .* - outcome not-applied\n$/);
    const ioredis = await runExample("ioredis.mjs", { REDIS_URL: `redis://127.0.0.1:${first.respPort}` });
    assert.match(
      ioredis,
      /^hello is world for (?:60|5\d) s\na pipeline: \[ 1, 2, '2' \]\nall or none: OK \[ '1', '2' \]/,
    );
    const http = await runExample("http.mjs", { MINIKEYDB_URL: cluster.http("n2") });
    assert.match(
      http,
      /^PUT 201 .*\nGET 200 .*\nPUT over that version 200 .*\nPUT over the old version 412 .*\nDELETE 200/,
    );
  });
});

test("a web application goes on without the instance that was killed, and with one that is blocked", async (t) => {
  const apps = await startWebApps(join(examples, "web-app.mjs"), makeTempDir(t), t);
  ran.add("web-app.mjs");
  const [first, second, third] = apps;
  // Under 50 commands a second each: else all leaders go to the first while the second is blocked (docs/adr/0036).
  const visitors = apps.map((app) => new Visitor(app, 60));
  const [ofFirst, ofSecond, ofThird] = visitors;
  await waitFor("all have visited", () => visitors.every(({ visits }) => visits >= 20));

  third.process.kill("SIGKILL");
  await ofThird.stop();
  const known = await ofThird.visit(first);
  assert.ok(known > ofThird.visits && known <= ofThird.visits + 2, "what was answered is there");

  // Of the two that are left, no write does without either: neither node may stand still.
  const before = [ofFirst.visits, ofSecond.visits];
  await waitFor(
    "the others go on",
    () => ofFirst.visits > before[0] + 20 && ofSecond.visits > before[1] + 20,
  );
  const atFirst = ofFirst.visits;
  const report = fetch(`${second.url}/report?ms=5000`);
  let isBlocked = true;
  const blocked = report.then(async (response) => {
    isBlocked = false;
    return (await response.json()) as { by: number };
  });
  await waitFor("the second has the lock", async () => (await fetch(`${first.nodeUrl}/kv/lock:report`)).ok);
  assert.deepEqual(await (await fetch(`${first.url}/report`)).json(), {
    wait: "another instance is making it",
  });
  while (isBlocked) {
    assert.ok((await leadersOf(first)).has("app2"), "the node of a blocked program leads on");
    await sleep(250);
  }
  assert.equal((await blocked).by, 2);
  assert.deepEqual(await (await fetch(`${first.url}/report`)).json(), await blocked);
  assert.ok(ofFirst.visits > atFirst + 10, `${ofFirst.visits - atFirst} visits in 5 s`);
  assert.ok(ofSecond.slowestMs >= 4_000 && ofFirst.slowestMs < ofSecond.slowestMs, "the program was blocked");
  assert.deepEqual([await ofFirst.stop(), await ofSecond.stop()], [[], []]);
  await Promise.all([endWell(first), endWell(second)]);
});

/** Of partitions, as the node in that instance knows them. */
async function leadersOf({ nodeUrl }: WebApp): Promise<ReadonlySet<string | null>> {
  const { partitions } = (await (await fetch(`${nodeUrl}/cluster`)).json()) as {
    partitions: readonly { readonly leader: string | null }[];
  };
  return new Set(partitions.map(({ leader }) => leader));
}

test("no program in examples/ was left out", () => {
  const programs = readdirSync(examples).filter((name) => /\.[cm]?[jt]s$/.test(name));
  assert.deepEqual(programs.toSorted(), [...ran].toSorted());
});
