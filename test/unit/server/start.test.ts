/** Whole nodes in this process: which ports they open, and how they end. */
import assert from "node:assert/strict";
import { type ListenOptions, Server } from "node:net";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { freePort } from "../../../src/platform/free-port.js";
import { LuaEngine } from "../../../src/scripts/engine.js";
import { loadConfig } from "../../../src/server/config/load-config.js";
import { PEER_PORT } from "../../../src/server/config/node-config.js";
import { makeSecret } from "../../../src/server/peer-security/cluster-secret.js";
import { startServer } from "../../../src/server/start.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { waitFor } from "../../support/wait.js";

/** The ports that a node without servers for clients asks for. It is given free ones instead: those may be in use. */
async function portsOpened(
  t: TestContext,
  flags: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string>> = {},
): Promise<number[]> {
  const ports: number[] = [];
  const listen = Reflect.get(Server.prototype, "listen") as (...given: unknown[]) => Server;
  const { mock } = t.mock.method(
    Server.prototype,
    "listen",
    function (this: Server, options: ListenOptions | string, ...rest: unknown[]) {
      // The lock of the data directory is a socket without a port.
      if (typeof options === "string" || options.port === undefined)
        return listen.call(this, options, ...rest);
      ports.push(options.port);
      return listen.call(this, { ...options, port: 0 }, ...rest);
    },
  );
  const { config } = await loadConfig({
    flags: { data: makeTempDir(t), respPort: "off", httpPort: "off", logLevel: "error", ...flags },
    environment,
  });
  const server = await startServer(config, assert.ifError);
  await server.stop();
  mock.restore();
  return ports;
}

test("a node that is started alone listens for peers only with a secret or an explicit peer port", async (t) => {
  assert.deepEqual(await portsOpened(t, {}), []);
  assert.deepEqual(await portsOpened(t, { peerPort: "17380" }), [17_380]);
  const secret = makeSecret();
  assert.deepEqual(await portsOpened(t, {}, { MINIKEY_CLUSTER_SECRET: secret }), [PEER_PORT]);
});

/** The client connects once. */
async function startWithClient(
  t: TestContext,
  flags = {},
  onFatal: (error: unknown) => void = assert.ifError,
) {
  const respPort = `${await freePort("127.0.0.1")}`;
  const { config } = await loadConfig({
    flags: { data: makeTempDir(t), respPort, httpPort: "off", logLevel: "error", ...flags },
    environment: {},
  });
  const server = await startServer(config, onFatal);
  const redis = new Redis(server.respPort, "127.0.0.1", { retryStrategy: () => null });
  t.after(() => redis.disconnect());
  return { server, redis };
}

test("a node that stops ends an endless script and those that wait behind it, and carries out a quick one", async (t) => {
  const { server, redis } = await startWithClient(t);
  // The first script of a node holds up the commands behind it while Lua is loaded.
  await redis.eval("return redis.call('SET', 'n', 0)", 0);
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const count = "redis.call('INCR', KEYS[1])";
  const endless = `${count} while true do end`;
  const answers = Promise.all(
    [endless, endless, `return ${count}`].map((script) => redis.eval(script, 1, "n").catch(String)),
  );
  await waitFor("the script has begun", () => steps.callCount() > 0);
  await server.stop();
  const [first, second, counted] = await answers;
  for (const answer of [first, second]) assert.match(String(answer), /the node is stopping/);
  assert.equal(counted, 1);
});

test("a node that is removed ends only when every write that it has passed on is answered", async (t) => {
  const peerPort = `${await freePort("127.0.0.1")}`;
  const first = await startWithClient(t, { peerPort, partitions: "1", replicas: "1" });
  const answers = { counted: 0, unknown: 0 };
  let atItsEnd: typeof answers | undefined;
  const second = await startWithClient(t, { id: "n2", peerPort: "0", join: `127.0.0.1:${peerPort}` }, () => {
    atItsEnd = { ...answers };
  });
  const count = async () => {
    while (second.redis.status !== "end") {
      const answer = await second.redis.incr("n").catch(String);
      if (typeof answer === "number") answers.counted += 1;
      else if (answer.includes("TIMEOUT")) answers.unknown += 1;
    }
  };
  const counting = count();
  try {
    const isTaken = async (...words: string[]) =>
      (await first.redis.call("NODE", ...words).catch(String)) === "OK";
    await waitFor("it is drained", () => isTaken("DRAIN", "n2"));
    await waitFor("it counts", () => answers.counted > 0);
    await waitFor("it is removed", () => isTaken("REMOVE", "n2"));
    const { counted, unknown } = await waitFor("it ends", () => atItsEnd);
    const stored = Number(await first.redis.get("n"));
    assert.ok(stored >= counted && stored <= counted + unknown, JSON.stringify({ stored, counted, unknown }));
  } finally {
    second.redis.disconnect();
    first.redis.disconnect();
    await Promise.all([counting, first.server.stop(), second.server.stop()]);
  }
});
