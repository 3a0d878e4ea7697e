/** A node under a low limit on open files (`ulimit -n`): clients never take the descriptors that its own files need. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { freePorts } from "../../torture/machine/ports.js";
import { minikeyPath } from "../support/repository.js";
import { RespClient } from "../support/resp-client.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const skip = process.platform === "win32" && "Windows has no such limit";

const FILES_MAX = 200;
const CLIENTS = 300;
const MEGABYTE = "x".repeat(1024 * 1024);

/** `minikey start` as a process that may open `filesMax` files. */
function startNode(filesMax: number, args: readonly string[]) {
  const script = `ulimit -n ${filesMax} && exec "$0" "$@"`;
  const child = spawn("sh", ["-c", script, process.execPath, minikeyPath, "start", ...args]);
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  const node = { child, ended, said: "" };
  const listen = (chunk: Buffer): void => {
    node.said += chunk.toString();
  };
  child.stdout.on("data", listen);
  child.stderr.on("data", listen);
  return node;
}

interface Crowd {
  readonly sockets: readonly Socket[];
  /** What those were told that were told something. */
  readonly told: string[];
}

function crowd(port: number): Crowd {
  const told: string[] = [];
  const sockets = Array.from({ length: CLIENTS }, () => {
    const socket = connect(port, "127.0.0.1");
    socket.on("data", (chunk) => told.push(chunk.toString()));
    return socket.on("error", () => socket.destroy());
  });
  return { sockets, told };
}

test("clients that open more connections than there are files are refused, and the node goes on", {
  skip,
}, async (t) => {
  const [respPort, httpPort] = await freePorts(2);
  const ports = ["--resp-port", `${respPort}`, "--http-port", `${httpPort}`];
  const node = startNode(FILES_MAX, ["--data", makeTempDir(t), ...ports]);
  t.after(() => node.child.kill("SIGKILL"));
  const client = await waitFor("the node takes clients", () => RespClient.connect(respPort));
  t.after(() => client.close());
  await waitFor("it takes writes", async () => (await client.call("SET", "a", "1")) === "OK");
  assert.match(node.said, /takes fewer clients, as the limit on open files/);

  const clientsMax = Number(((await client.call("CONFIG", "GET", "maxclients")) as string[])[1]);
  assert.ok(clientsMax > 100 && clientsMax < FILES_MAX, `${clientsMax}`);
  assert.match(String(await client.call("INFO", "clients")), new RegExp(`maxclients:${clientsMax}\\r`));

  for (const [port, refusal] of [
    [respPort, /^-ERR max number of clients reached\r\n$/],
    [
      httpPort,
      /^HTTP\/1\.1 503 Service Unavailable\r\n.*\r\nretry-after: 1\r\n.*"code":"TOO_MANY_CLIENTS"\}$/s,
    ],
  ] as const) {
    const { sockets, told } = crowd(port);
    const stay = (): number => sockets.filter((socket) => socket.readyState === "open").length;
    // This test's own client is one of them.
    await waitFor("all others are refused", () => stay() === clientsMax - 1);
    assert.ok(told.length > 0);
    for (const text of told) assert.match(text, refusal);
    // Enough for new segments of the log.
    for (let i = 0; i < 24; i += 1) assert.equal(await client.call("SET", "big", MEGABYTE), "OK");
    for (const socket of sockets) socket.destroy();
    await waitFor("there is room again", async () => {
      const next = await RespClient.connect(respPort);
      const reply = await next.call("PING").finally(() => next.close());
      return reply === "PONG";
    });
  }

  await assert.rejects(client.call("CONFIG", "SET", "maxclients", "5000"), /not able to handle .* try with/);
  await assert.rejects(client.call("CONFIG", "SET", "timeout", "500", "maxclients", "5000"), /not able/);
  assert.deepEqual(await client.call("CONFIG", "GET", "timeout"), ["timeout", "0"], "all or none");
  assert.equal(await client.call("CONFIG", "SET", "maxclients", "1"), "OK");
  await assert.rejects(async () => {
    const next = await RespClient.connect(respPort);
    await next.call("PING").finally(() => next.close());
  });
  assert.equal(node.child.exitCode, null);
});

test("a limit that leaves no room for clients is named at the start", { skip }, async (t) => {
  const node = startNode(70, ["--data", makeTempDir(t), "--resp-port", "0", "--http-port", "0"]);
  t.after(() => node.child.kill("SIGKILL"));
  assert.equal(await node.ended, 2);
  assert.match(node.said, /the limit on open files is 70, and this node needs 80 at least/);
});
