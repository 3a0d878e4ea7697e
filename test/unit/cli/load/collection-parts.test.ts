/** Loads of collections in several parts, of which one is bad or refused. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect } from "../../../../src/client/connect.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { minikeyPath } from "../../../support/repository.js";
import { runMinikey } from "../../../support/run-minikey.js";
import { waitFor } from "../../../support/wait.js";

const OLD = ["old0", "old1", "old2", "old3"];
const LARGE = "x".repeat(2_001);

const part = (key: string, after: number, ...value: readonly unknown[]): string =>
  `${JSON.stringify({ key, type: "list", ...(after === 0 ? {} : { after }), value })}\n`;

/** A server whose lists `a` and `b` hold `OLD`. */
async function start(t: TestContext) {
  const server = await startMemoryServer(
    0,
    new MemoryDatabase({ clock: systemClock(), valueBytesMax: 2_000 }),
  );
  const client = connect(server.address);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  for (const key of ["a", "b"]) await client.command("RPUSH", key, ...OLD);
  return {
    address: server.address,
    list: (key: string) => client.command("LRANGE", key, 0, -1),
    load: (input: Buffer | string, ...flags: string[]) =>
      runMinikey(["load", "-", "--connect", server.address, ...flags], input),
  };
}

test("a key whose first part is refused stays as it was, until a later line begins it anew", async (t) => {
  const { load, list } = await start(t);
  const refused = (key: string): string => part(key, 0, LARGE) + part(key, 1, "new1") + part(key, 2, "new2");
  const { out, err } = await load(refused("a") + refused("b") + part("b", 0, "x") + part("b", 1, "y"));
  assert.deepEqual([await list("a"), await list("b")], [OLD, ["x", "y"]]);
  assert.match(out, /^loaded 1 record \(1 replaced, 2 failed\)/);
  assert.doesNotMatch(err, /incomplete/);
});

test("a key whose later part is refused is named as incomplete, and counts once, as failed", async (t) => {
  const { load, list } = await start(t);
  const { out, err } = await load(part("a", 0, "x", "y") + part("a", 2, LARGE) + part("a", 3, "z"));
  assert.deepEqual(await list("a"), ["x", "y"]);
  assert.match(out, /^loaded 0 records \(0 replaced, 1 failed\)/);
  assert.match(err, /^standard input:2: value of .*; "a" is left incomplete\n$/);
});

test("no part is stored behind a first line that is bad, missing or left out", async (t) => {
  const { load, list } = await start(t);
  const rest = part("a", 2, "new2") + part("a", 3, "new3");
  const cases: readonly (readonly [input: string, ...flags: string[]])[] = [
    [part("a", 0, "x", 5) + rest],
    [`${part("b", 0, "x", "y")}{"key":"a","type":"li\n${rest}`],
    [rest],
    [part("a", 0, "x", "y") + rest, "--from-line", "2"],
  ];
  for (const input of cases) {
    const { status, err } = await load(...input);
    assert.deepEqual([status, await list("a")], [1, OLD]);
    assert.equal(
      err.match(/: these items are not right behind the 2 before them; "a" does not get them\n/g)?.length,
      1,
    );
  }
});

test("a bad line ends its collection, and says so", async (t) => {
  const { load, list } = await start(t);
  const { err } = await load(part("a", 0, "x") + part("a", 1, 5) + part("a", 2, "z") + part("b", 0, "y"));
  assert.deepEqual([await list("a"), await list("b")], [["x"], ["y"]]);
  assert.match(err, /:2:1: expected a text, got 5; the key gets neither these items nor later ones\n/);
  assert.match(err, /:3: these items are not right behind the 2 before them; "a" is left incomplete\n/);
});

test("a collection whose last line is bad or cut off does not count as loaded", async (t) => {
  const { load, list } = await start(t);
  const whole = part("c", 0, "x") + part("other", 1, 5);
  const bad = part("a", 0, "x") + part("a", 1, 5);
  const cutOff = part('"é', 0, "x") + part('"é', 1, "y").slice(0, -4);
  const { out } = await load(whole + bad + cutOff);
  assert.deepEqual(await list("a"), ["x"]);
  assert.match(out, /^loaded 1 record \(0 replaced, 3 failed\)/);
});

test("a collection in which its snapshot is cut off does not count as loaded", async (t) => {
  const { load } = await start(t);
  // 0x4000 + 10,000 is the length of the list.
  const snapshot = `REDIS0010\0\x01k\x01v\x01\x01l\x67\x10${`\x32${"x".repeat(50)}`.repeat(9_000)}`;
  const { out } = await load(Buffer.from(snapshot, "latin1"));
  assert.match(out, /^loaded 1 record \(0 replaced, 1 failed\)/);
});

test("--strict writes nothing when a part of a collection is missing", async (t) => {
  const { load, list } = await start(t);
  const whole = part("b", 0, "x", "y") + part("b", 2, "z");
  const noMiddle = part("a", 0, "x") + part("a", 2, "z") + part("a", 3, "w");
  const otherType = part("d", 0, "x") + part("d", 1, "y").replace("list", "set");
  const { status, err } = await load(whole + noMiddle + part("c", 1, "y") + otherType, "--strict");
  assert.deepEqual([status, await list("a"), await list("b")], [1, OLD, OLD]);
  assert.deepEqual(err.match(/\d+(?=: these items are not right behind)/g), ["4", "6", "8"]);
  assert.equal((await load(whole, "--strict")).status, 0);
});

test("a large collection of a snapshot that cannot be stored counts once", async (t) => {
  const { load } = await start(t);
  // 0x4000 + 10,000 is the length of the list.
  const list = (key: string): string => `\x01${key}\x67\x10${`\x32${"x".repeat(50)}`.repeat(10_000)}`;
  const snapshot = `REDIS0010\0\x01k\x01v${list("\0")}\xfe\x01${list("\x01l")}\xff${"\0".repeat(8)}`;
  const { out } = await load(Buffer.from(snapshot, "latin1"), "--keyspace", "default");
  assert.match(out, /^loaded 1 record \(0 replaced, 2 failed\)/);
});

test("Ctrl-C between the lines of a collection names the first of them", async (t) => {
  const { address, list } = await start(t);
  const child = spawn(process.execPath, [
    minikeyPath,
    "load",
    "-",
    "--format",
    "jsonl",
    "--connect",
    address,
  ]);
  t.after(() => child.kill("SIGKILL"));
  const err = text(child.stderr);
  child.stdin.write(part("b", 0, "w") + part("a", 0, "x") + part("a", 1, "y"));
  await waitFor("both parts are stored", async () => JSON.stringify(await list("a")) === '["x","y"]');
  child.kill("SIGINT");
  await once(child, "close");
  assert.match(await err, /interrupted in line 2; .*--from-line 2\n$/);
});
