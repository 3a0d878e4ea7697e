/** A node's process ends although a call to a file system never returns, as one to NFS whose server is gone. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { findNamespaces } from "../../torture/machine/namespaces.js";
import { freePorts } from "../../torture/machine/ports.js";
import type { Exit } from "../support/cluster.js";
import { minikeyPath } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";
import { RespClient } from "../support/resp-client.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

/** Opening a FIFO that nobody writes to holds a thread of Node.js's pool in the system, as such a file system does. */
const HANG = 'fs.open("fifo", "r", () => {});';
/** The thread has begun when the node does. */
const HANG_IN_THREAD = `
  const begun = new Int32Array(new SharedArrayBuffer(4));
  const code = 'const { workerData } = require("node:worker_threads"); Atomics.store(workerData, 0, 1);' +
    'Atomics.notify(workerData, 0); require("node:fs").openSync("fifo", "r");';
  new (require("node:worker_threads").Worker)(code, { eval: true, workerData: begun });
  Atomics.wait(begun, 0, 0, 10_000);`;

/** The log cannot be written from the value `doomed` on. `then` runs right after the node has been told. */
const failLog = (then: string): string => `
  for (const name of ["write", "writev"]) {
    const write = fs[name];
    fs[name] = (descriptor, bytes, ...rest) => {
      if (![bytes].flat().some((part) => Buffer.from(part).includes("doomed"))) return write(descriptor, bytes, ...rest);
      setImmediate(() => {
        rest.at(-1)(Object.assign(new Error("EIO: i/o error, write"), { code: "EIO" }));
        ${then}
      });
    };
  }`;

const NO_EXECVE = "delete process.execve;";

/** `preload` runs in the node's main thread. `under`: a command that starts it. */
async function launch(t: TestContext, preload: string, flags: string[] = [], under: string[] = []) {
  const directory = makeTempDir(t);
  execFileSync("mkfifo", [join(directory, "fifo")]);
  const script = join(directory, "preload.cjs");
  const isMain = 'require("node:worker_threads").isMainThread';
  writeFileSync(script, `const fs = require("node:fs"); if (${isMain}) { ${preload} }`);
  const [port = 0, peerPort = 0] = await freePorts(2);
  const ports = `--resp-port ${port} --peer-port ${peerPort} --http-port 0`.split(" ");
  const start = ["start", "--data", "data", "--partitions", "1", ...ports];
  const [command = "", ...words] = [...under, process.execPath, minikeyPath, ...start, ...flags];
  const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(script)}` };
  const child = spawn(command, words, { cwd: directory, env, stdio: ["ignore", "ignore", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  let said = "";
  let exit: Exit | undefined;
  child.stderr.on("data", (chunk: Buffer) => (said += chunk.toString()));
  child.once("close", (code, signal) => (exit = { code, signal }));
  return {
    child,
    port,
    said: () => said,
    says: (text: string) => waitFor(`the node says "${text}"`, () => said.includes(text)),
    ended: () => waitFor("the process has ended", () => exit),
  };
}

/** How a node ends whose log fails. */
async function endByDisk(t: TestContext, preload: string, under: string[] = []): Promise<Exit> {
  const node = await launch(t, preload, [], under);
  await node.says("is up");
  const client = await RespClient.connect(node.port);
  t.after(() => client.close());
  const isUnanswered = assert.rejects(client.call("SET", "key", "doomed"));
  const exit = await node.ended();
  await isUnanswered;
  assert.match(node.said(), /^minikey: .*EIO/m);
  assert.doesNotMatch(node.said(), /a later turn/);
  return exit;
}

const LATER_TURN = 'setImmediate(() => console.error("a later turn"));';
const DEAD_DISK = HANG + failLog(LATER_TURN);

const hasExecve = "execve" in process;
const noExecve = !hasExecve && `Node.js ${process.version} has no process.execve`;

for (const { way, prelude, skip, failed, misconfigured, stopped } of [
  {
    way: "by a signal, without process.execve",
    prelude: NO_EXECVE,
    skip: false,
    failed: { code: null, signal: "SIGKILL" },
    misconfigured: { code: null, signal: "SIGKILL" },
    stopped: { code: null, signal: "SIGTERM" },
  },
  {
    way: "with its status, by process.execve",
    prelude: "",
    skip: noExecve,
    failed: { code: 1, signal: null },
    misconfigured: { code: 2, signal: null },
    stopped: { code: 0, signal: null },
  },
]) {
  describe(`beside a call that hangs, a node ends ${way}`, { skip }, () => {
    it("when its log fails, and does nothing more until then", async (t) => {
      assert.deepEqual(await endByDisk(t, prelude + DEAD_DISK), failed);
    });

    for (const [where, hang] of Object.entries({ "the pool": HANG, "another thread": HANG_IN_THREAD })) {
      it(`at an uncaught exception, when the call is in ${where}`, async (t) => {
        const breaks = 'process.on("SIGUSR2", () => { throw new Error("a broken invariant"); });';
        const node = await launch(t, prelude + hang + breaks);
        await node.says("is up");
        node.child.kill("SIGUSR2");
        assert.deepEqual(await node.ended(), failed);
        assert.match(node.said(), /Error: a broken invariant\n\s+at /);
      });
    }

    it("when its data directory is a file", async (t) => {
      const node = await launch(t, prelude + HANG, ["--data", "preload.cjs"]);
      assert.deepEqual(await node.ended(), misconfigured);
      assert.match(node.said(), /^minikey: .*preload\.cjs/m);
    });

    it("at Ctrl-C while it starts", async (t) => {
      const hangsAtStart = `
        const { mkdir } = fs;
        fs.mkdir = (path, ...rest) => {
          if (!path.endsWith("data")) return mkdir(path, ...rest);
          ${HANG}
          console.error("the directory hangs");
        };`;
      const node = await launch(t, prelude + hangsAtStart);
      await node.says("the directory hangs");
      node.child.kill("SIGINT");
      assert.deepEqual(await node.ended(), stopped);
    });
  });
}

describe("without process.execve", () => {
  it("a call that is only under way does not cost a node its status", async (t) => {
    const preload = NO_EXECVE + failLog(`fs.stat(".", () => {}); ${LATER_TURN}`);
    assert.deepEqual(await endByDisk(t, preload), { code: 1, signal: null });
  });

  it("a node that cannot start another process ends, too", async (t) => {
    const preload = `${NO_EXECVE} process.execPath = "/nowhere/node"; ${DEAD_DISK}`;
    assert.deepEqual(await endByDisk(t, preload), { code: null, signal: "SIGKILL" });
  });
});

it("a failed node does not abort when its program has been removed", { skip: noExecve }, async (t) => {
  const preload = `process.execPath = "/nowhere/node"; ${DEAD_DISK}`;
  assert.deepEqual(await endByDisk(t, preload), { code: null, signal: "SIGKILL" });
});

const namespaces = findNamespaces();
const noNamespaces = "reason" in namespaces ? `no namespaces: ${namespaces.reason}` : undefined;

describe("the first process of a container", {
  skip: noExecve || skipWithout("namespaces", noNamespaces),
}, () => {
  it("ends with its status beside a call that hangs", async (t) => {
    assert.ok("command" in namespaces);
    const under = [...namespaces.command.filter((word) => word !== "--net"), "--pid", "--kill-child"];
    assert.deepEqual(await endByDisk(t, DEAD_DISK, under), { code: 1, signal: null });
  });
});
