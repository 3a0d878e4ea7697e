/** Which ports a node opens that is started alone. */
import assert from "node:assert/strict";
import { type ListenOptions, Server } from "node:net";
import { type TestContext, test } from "node:test";
import { loadConfig } from "../../../src/server/config/load-config.js";
import { PEER_PORT } from "../../../src/server/config/node-config.js";
import { makeSecret } from "../../../src/server/peer-security/cluster-secret.js";
import { startServer } from "../../../src/server/start.js";
import { makeTempDir } from "../../support/temp-dir.js";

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
