/** The life of a node in a program: what it starts with, what it does by itself, and what is left when it has ended. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import type { EmbeddedNode, MinikeyError, StartNodeOptions } from "../../../src/client/index.js";
import { AuthorityFiles } from "../../support/certificate-files.js";
import { startNode } from "../../support/library.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { PATIENCE_MS, waitFor } from "../../support/wait.js";

const WAYS = [
  ["alone", {}],
  ["as a member", { id: "n1" }],
] as const;

/** Stopped after the test, unless that has done so. */
async function start(t: TestContext, options: Partial<StartNodeOptions> = {}): Promise<EmbeddedNode> {
  const node = await startNode({ partitions: 1, ...options, dataDir: options.dataDir ?? makeTempDir(t) });
  t.after(() => node.stop());
  return node;
}

/** What a program prints that has `startNode`, runs in `cwd` behind the shell's commands `limits`, and ends by itself. */
async function printedBy(source: string, cwd: string, limits = ""): Promise<string> {
  const library = JSON.stringify(new URL("../../support/library.js", import.meta.url));
  const program = `import { startNode } from ${library};\n${source}`;
  const args = ["-c", `${limits} exec "$0" "$@"`, process.execPath, "--input-type=module", "--eval", program];
  const options = { cwd, timeout: PATIENCE_MS, killSignal: "SIGKILL" } as const;
  return (await promisify(execFile)("sh", args, options)).stdout.trim();
}

for (const [way, options] of WAYS) {
  test(`${way}, dataDir is where it was at the call, wherever the program goes then`, async (t) => {
    const root = makeTempDir(t);
    mkdirSync(join(root, "other"));
    const source = `
      const starting = startNode({ dataDir: "data", partitions: 1, ...${JSON.stringify(options)} });
      process.chdir("other");
      const node = await starting;
      await node.client().put("k", "v");
      await node.stop();`;
    await printedBy(source, root);
    assert.deepEqual(readdirSync(join(root, "other")), []);
    assert.equal(await (await start(t, { dataDir: join(root, "data") })).client().get("k"), "v");
  });

  test(`${way}, an onLog that throws costs its lines and one warning, and the node stops`, async (t) => {
    const source = `
      process.on("warning", ({ message }) => console.log(message));
      const options = { dataDir: "data", partitions: 1, ...${JSON.stringify(options)} };
      const node = await startNode({ ...options, onLog: () => { throw new Error("write after end"); } });
      await node.stop();
      await (await startNode(options)).stop();`;
    assert.match(await printedBy(source, makeTempDir(t)), /^onLog has thrown.*write after end$/);
  });

  test(`${way}, a call after stop() is refused, also in a keyspace that was not used before`, async (t) => {
    const node = await start(t, options);
    const db = node.client();
    const earlier = db.put("k", "v");
    const stopped = node.stop();
    await assert.rejects(db.keyspace(7).put("k", "late"), { code: "STOPPING", outcome: "not-applied" });
    await Promise.all([earlier, stopped]);
  });
}

test("the files of a member are where they were at the call, too", async (t) => {
  const root = makeTempDir(t);
  mkdirSync(join(root, "other"));
  new AuthorityFiles(root).issue("node");
  writeFileSync(join(root, "password"), "secret");
  const source = `
    const files = { tlsCert: "node.crt", tlsKey: "node.key", tlsCa: "authority.crt", passwordFile: "password" };
    const starting = startNode({ dataDir: "data", partitions: 1, ...files });
    process.chdir("other");
    await (await starting).stop();
    console.log("stopped");`;
  assert.equal(await printedBy(source, root), "stopped");
});

test("a number that no database can have is refused before anything is written", async (t) => {
  const root = makeTempDir(t);
  const source = `
    const wrong = { maxValueSizeBytes: [0, -1, NaN, "large"], partitions: ["4", 0, -1, NaN, 2.5, 4097] };
    for (const [name, values] of Object.entries(wrong)) {
      for (const value of values) {
        const error = await startNode({ dataDir: "data", [name]: value }).then((node) => node.stop(), (error) => error);
        if (error?.code !== "BAD_CONFIG" || !error.message.startsWith(name)) console.log(name, value, error);
      }
    }`;
  assert.equal(await printedBy(source, root), "");
  assert.equal(existsSync(join(root, "data")), false);
});

test("a database that exists opens whatever partitions says, and with any limit of a byte or more", async (t) => {
  const dataDir = makeTempDir(t);
  await (await start(t, { dataDir })).stop();
  for (const maxValueSizeBytes of [100, 2 ** 30, Number.POSITIVE_INFINITY, "2048" as unknown as number]) {
    const node = await start(t, { dataDir, partitions: Number.NaN, maxValueSizeBytes });
    assert.equal(await node.client().put("k", "v"), true);
    await node.stop();
  }
});

test("the directory of a single node opens without its name", async (t) => {
  const dataDir = makeTempDir(t);
  const named = await start(t, { dataDir, id: "app1", password: "lost" });
  await named.client().put("k", "v");
  await named.stop();
  const alone = await start(t, { dataDir });
  assert.equal(await alone.client().command("ACL", "SETUSER", "default", "resetpass", ">newer"), "OK");
  await alone.stop();
  assert.equal(await (await start(t, { dataDir, id: "app1" })).client().get("k"), "v");
});

test("a node that is alone takes the backups of its schedule", async (t) => {
  const backups = makeTempDir(t);
  const node = await start(t);
  await node.client().command("BACKUP", "SCHEDULE", backups, 60, 3);
  await waitFor("a backup is taken", () => readdirSync(backups).some((name) => name.endsWith(".backup")));
});

test("a backup that was begun and not ended leaves no timer behind stop()", async (t) => {
  const source = `
    const node = await startNode({ dataDir: "data", partitions: 1 });
    await node.client().command("BACKUP", "START");
    await node.stop();
    console.log(process.getActiveResourcesInfo().includes("Timeout"));
    process.exit();`;
  assert.equal(await printedBy(source, makeTempDir(t)), "false");
});

test("stop() ends a slow script, also one that other calls wait behind", async (t) => {
  const node = await start(t);
  const db = node.client();
  const script = assert.rejects(db.command("EVAL", "while true do end", 0), {
    message: /the node is stopping: the script was stopped/,
  });
  await Promise.all([script, db.command("FLUSHALL"), node.stop()]);
});

const PUSH = "for i = 1, 200000 do end return redis.call('RPUSH', 'list', 'x')";
const BACKLOGS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  scripts: [["EVAL", PUSH, "0"]],
  "commands that wait for each other": [["MSET", "a", "1", "b", "2"], ["DBSIZE"], ["EVAL", PUSH, "0"]],
};

for (const [what, commands] of Object.entries(BACKLOGS)) {
  test(`stop() answers or refuses every call of a long backlog of ${what}`, async (t) => {
    const dataDir = makeTempDir(t);
    const node = await start(t, { dataDir, partitions: 4 });
    const db = node.client();
    const calls = Array.from({ length: 30_000 }, (_, i) => commands[i % commands.length]);
    const ends: string[] = [];
    for (const words of calls) {
      db.command(...words).then(
        () => ends.push(words[0]),
        (error: MinikeyError) => ends.push(error.code),
      );
    }
    await node.stop();
    assert.equal(ends.length, calls.length);
    const count = (end: string) => ends.filter((other) => other === end).length;
    const pushed = count("EVAL");
    const length = Number(await (await start(t, { dataDir })).client().command("LLEN", "list"));
    assert(length >= pushed && length <= pushed + count("OUTCOME_UNKNOWN"), `${length} of ${pushed}`);
  });
}

test("a listener of a node that is alone hears nothing once its client is closed", async (t) => {
  const node = await start(t);
  const [publisher, subscriber] = [node.client(), node.client()];
  const listener = t.mock.fn();
  await subscriber.subscribe("news", listener);
  await publisher.publish("news", "early");
  await Promise.all([publisher.publish("news", "late"), subscriber.close()]);
  assert.equal(listener.mock.callCount(), 1);
});

test("after onFatal every call of a node that is alone rejects, and stop() frees the directory", async (t) => {
  const source = `
    import { randomBytes } from "node:crypto";
    let failure;
    const node = await startNode({ dataDir: "data", partitions: 1, onFatal: (error) => (failure = error) });
    const db = node.client();
    for (let i = 0; failure === undefined; i += 1) await db.put("k" + i, randomBytes(1e6)).catch(() => {});
    const calls = [db.get("none"), db.put("k", "v"), db.ping(), db.ready(), db.subscribe("news", () => {})];
    for (const { reason } of await Promise.allSettled(calls)) console.log(reason?.code, reason?.outcome);
    await node.stop().catch(() => {});
    const again = await startNode({ dataDir: "data", onFatal() {} }).then((node) => node.stop(), (error) => error);
    if (again?.code === "DATA_IN_USE") console.log(again.message);`;
  const printed = await printedBy(source, makeTempDir(t), "trap '' XFSZ; ulimit -f 140000;");
  assert.deepEqual(printed.split("\n"), Array(5).fill("DISK_FAILED not-applied"));
});
