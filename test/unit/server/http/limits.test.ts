/** What one HTTP client may take of the node's memory and time. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { connect as connectTls, createServer } from "node:tls";
import { BodyParts } from "../../../../src/server/http/bodies/body-parts.js";
import { Entrance } from "../../../../src/server/http/entrance.js";
import { SendWatch } from "../../../../src/server/http/send-watch.js";
import { Authority } from "../../../support/certificates.js";
import { type Harness, startHarness, until } from "./harness.js";

const MIB = 1024 * 1024;
const OCTETS = { "content-type": "application/octet-stream" };

const get = (path: string, headers = "Host: x\r\n"): string => `GET ${path} HTTP/1.1\r\n${headers}\r\n`;

/** One client asks for more than the system's buffers take, and does not read. All room for large values is its own then. */
async function withStalledClient(t: TestContext) {
  const harness = await startHarness(t, { limits: { valueBytesMax: 32 * MIB, heldBytesMax: 32 * MIB } });
  await harness.send("PUT", "/kv/large", { headers: OCTETS, body: Buffer.alloc(32 * MIB) });
  await harness.send("PUT", "/kv/medium", { headers: OCTETS, body: Buffer.alloc(MIB) });
  await harness.send("PUT", "/kv/small", { body: { value: "v" } });
  const socket = connect(harness.server.port, "127.0.0.1");
  socket.on("error", () => socket.destroy());
  t.after(() => socket.destroy());
  socket.write(get("/kv/large", "Host: x\r\nAccept: application/octet-stream\r\n"));
  await until(() => socket.readableLength > 0);
  return { harness, socket };
}

const statusOf = async ({ send }: Harness, key: string) => (await send("HEAD", `/kv/${key}`)).status;

test("a client that does not read keeps no small requests out, and loses its room after a minute", async (t) => {
  const { harness } = await withStalledClient(t);
  assert.deepEqual([await statusOf(harness, "medium"), await statusOf(harness, "small")], [429, 200]);
  harness.clock.advance(55_000);
  assert.equal(await statusOf(harness, "medium"), 429);
  await until(async () => {
    harness.clock.advance(5_000);
    return (await statusOf(harness, "medium")) === 200;
  });
});

test("one that reads slowly keeps its connection", async (t) => {
  const { harness, socket } = await withStalledClient(t);
  let readBytes = 0;
  socket.on("data", ({ length }: Buffer) => {
    const isDue = Math.floor((readBytes + length) / (8 * MIB)) > Math.floor(readBytes / (8 * MIB));
    readBytes += length;
    if (isDue) harness.clock.advance(50_000);
  });
  await until(() => readBytes > 32 * MIB);
});

test("so does one over TLS, where a long answer is one write", async (t) => {
  const authority = new Authority();
  const server = createServer(authority.issue()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const client = connectTls({
    host: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
    ca: authority.cert,
  });
  const [socket] = (await once(server, "secureConnection")) as [Socket];
  const watch = new SendWatch();
  const verdicts: boolean[] = [];
  let readBytes = 0;
  client.on("data", ({ length }: Buffer) => {
    if (readBytes >= verdicts.length * 16 * MIB)
      verdicts.push(watch.isStalled(socket, verdicts.length * 50_000));
    readBytes += length;
  });
  socket.end(Buffer.alloc(64 * MIB));
  await once(client, "close");
  assert.deepEqual(verdicts, [false, false, false, false]);
});

test("a body in chunks of one byte is not kept in as many parts", () => {
  const body = randomBytes(100_000);
  const parts = new BodyParts();
  for (const byte of body) parts.add(Uint8Array.of(byte));
  assert.ok(parts.count < 1_200, `${parts.count} parts`);
  assert.ok(body.equals(parts.join()));
});

test("a pipeline that is answered from memory lets others have their turns", async (t) => {
  const harness = await startHarness(t);
  const answers = t.mock.method(Entrance.prototype, "complete").mock;
  let [before, most] = [0, 0];
  const onTurn = (): void => {
    most = Math.max(most, answers.callCount() - before);
    before = answers.callCount();
    if (before < 900) setImmediate(onTurn).unref();
  };
  onTurn();
  const text = await harness.raw(
    get("/nothing").repeat(899) + get("/nothing", "Host: x\r\nConnection: close\r\n"),
  );
  await until(() => before === 900);
  assert.equal(text.match(/HTTP\/1\.1 404/g)?.length, 900);
  assert.ok(most <= 70, `${most} answers in one turn`);
});

test("no write is carried out behind a request without a Host, whose answer ends the connection", async (t) => {
  const harness = await startHarness(t);
  const put =
    "PUT /kv/k HTTP/1.1\r\nHost: x\r\nContent-Type: application/octet-stream\r\nContent-Length: 1\r\n\r\nv";
  assert.match(await harness.raw(get("/kv/k", "") + put), /^HTTP\/1\.1 400/);
  assert.equal(await statusOf(harness, "k"), 404);
});

test("an error repeats little of a long name or number", async (t) => {
  const { send } = await startHarness(t);
  const headers = { "content-type": "application/json" };
  for (const body of [`{"${"n".repeat(MIB)}":1}`, `{"value":1,"ttl":${"9".repeat(MIB)}}`]) {
    const { status, text } = await send("PUT", "/kv/k", { headers, body });
    assert.deepEqual([status, text.length < 500], [400, true]);
  }
});

test("megabytes that are no text come as base64, whole", async (t) => {
  const { send } = await startHarness(t);
  const body = randomBytes(2 * MIB + 1);
  await send("PUT", "/kv/k", { headers: OCTETS, body });
  const expected = { value: body.toString("base64"), encoding: "base64", version: 1 };
  assert.deepEqual((await send("GET", "/kv/k")).json(), expected);
});
