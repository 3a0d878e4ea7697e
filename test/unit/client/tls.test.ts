import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { askNode } from "../../../src/cli/status/ask-node.js";
import { connect } from "../../../src/client/connect.js";
import type { TlsOptions } from "../../../src/client/tls.js";
import { HANDSHAKE_FAILURE } from "../../../src/server/tls/no-certificate.js";
import { refusedAddress } from "./scripted-node.js";

for (const [what, answer, reason] of [
  ["a node without a certificate", HANDSHAKE_FAILURE, "it refuses TLS, as a node without --tls-cert does"],
  ["a server without TLS", "-ERR what is this?\r\n", "it does not speak TLS on this port"],
] as const) {
  test(`${what} is told from one that is down, by RESP and HTTP`, async (t) => {
    const server = createServer((socket) => {
      socket.on("error", () => {});
      socket.once("data", () => socket.end(answer));
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    t.after(() => server.close());
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const client = connect(address, { tls: true, timeoutMs: 500 });
    t.after(() => client.close());
    await assert.rejects(client.get("k"), (error: Error) => error.message.includes(reason));
    assert.equal(await askNode(address, { tls: true }), reason);
  });
}

test("an option that is undefined is left out, and one that Node.js refuses fails the calls, not the program", async (t) => {
  const address = await refusedAddress();
  const callWith = (checkServerIdentity: unknown) => {
    const client = connect(address, { tls: { checkServerIdentity } as TlsOptions });
    t.after(() => client.close());
    return client.ready();
  };
  await assert.rejects(callWith(undefined), { code: "CONNECTION_LOST" });
  await assert.rejects(callWith("no function"), { code: "UNTRUSTED_CERTIFICATE", message: /: tls: / });
});
