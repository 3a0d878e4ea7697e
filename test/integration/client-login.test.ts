/** The library logs in and encrypts: against redis-server with a password, users and TLS. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import type { Client } from "../../src/client/client.js";
import { type ConnectOptions, connect } from "../../src/client/connect.js";
import type { TlsOptions } from "../../src/client/tls.js";
import { MinikeyError } from "../../src/core/errors.js";
import { Authority } from "../support/certificates.js";
import { skipWithoutRedis } from "../support/redis-server.js";
import { APP_PASSWORD, PASSWORD, startSecureRedis } from "../support/secure-redis.js";

const skip = skipWithoutRedis();
const authority = new Authority();
const ca = authority.cert;

function open(t: TestContext, addresses: string | readonly string[], options: ConnectOptions = {}): Client {
  const client = connect(addresses, { session: false, ...options });
  t.after(() => client.close());
  return client;
}

const whoAmI = async (client: Client): Promise<unknown> => await client.command("ACL", "WHOAMI");

test("passwords and users, as options and in URLs", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const encoded = encodeURIComponent(PASSWORD);
  assert.equal(await whoAmI(open(t, [address], { password: PASSWORD })), "default");
  assert.equal(await whoAmI(open(t, [address], { username: "app", password: APP_PASSWORD })), "app");
  assert.equal(await whoAmI(open(t, `redis://:${encoded}@${address}`)), "default");
  assert.equal(await whoAmI(open(t, `redis://default:${encoded}@${address}/3`)), "default");
  assert.equal(await whoAmI(open(t, `redis://app@${address}`, { password: APP_PASSWORD })), "app");
  // What one URL says holds for all nodes.
  const other = await startSecureRedis(t, { authority });
  const client = open(t, [`redis://app:${APP_PASSWORD}@${address}`, other.address]);
  assert.equal(await whoAmI(client), "app");
});

test("a refused login fails at once, by a clear error without the password", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const startMs = performance.now();
  const wrong = open(t, [address, address], { username: "app", password: "WRONG-secret" });
  const refused: unknown = await wrong.command("GET", "k").catch((error: unknown) => error);
  assert.ok(refused instanceof MinikeyError);
  assert.equal(refused.code, "WRONG_PASSWORD");
  assert.equal(
    refused.message,
    `${address} refuses the login as "app": wrong name or password, or the user is off`,
  );
  await assert.rejects(wrong.ready(), { code: "WRONG_PASSWORD" });
  await assert.rejects(open(t, [address]).command("GET", "k"), {
    code: "NO_AUTH",
    message: `${address} asks for a password`,
  });
  assert.ok(performance.now() - startMs < 1_000, "nothing was tried again");
  const shown = inspect([wrong, refused], { depth: 20, showHidden: true });
  assert.doesNotMatch(shown, /WRONG-secret/);
});

test("a fail-over logs in anew, with the password of then", { skip }, async (t) => {
  const [first, second] = await Promise.all([1, 2].map(() => startSecureRedis(t, { authority })));
  const passwords = [PASSWORD, APP_PASSWORD];
  const given: (string | undefined)[] = [];
  const client = open(t, [first.address, second.address], {
    password: async () => {
      given.push(passwords[0]);
      return passwords[0];
    },
  });
  assert.equal(await whoAmI(client), "default");
  const admin = open(t, [second.address], { password: PASSWORD });
  await admin.command("CONFIG", "SET", "requirepass", APP_PASSWORD);
  passwords.shift();
  await first.stop();
  assert.equal(await client.command("GET", "k"), null);
  assert.deepEqual(given, [PASSWORD, APP_PASSWORD]);
});

test("a function that has no password fails the calls with its reason", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const failing = open(t, [address], { password: () => Promise.reject(new Error("the vault is sealed")) });
  await assert.rejects(failing.get("k"), {
    code: "NO_AUTH",
    message: "the function for the password failed: the vault is sealed",
  });
  const slow = open(t, [address], { password: () => new Promise(() => {}), connectTimeoutMs: 100 });
  await assert.rejects(slow.ready(), /no password from the function for it within 100 ms/);
});

test("TLS, by an option and by rediss://", { skip }, async (t) => {
  const { tlsAddress } = await startSecureRedis(t, { authority });
  const byOption = open(t, [tlsAddress], { password: PASSWORD, tls: { ca } });
  assert.equal(await whoAmI(byOption), "default");
  const value = "x".repeat(60_000);
  await byOption.command("SET", "large", value);
  assert.equal(await byOption.command("GET", "large"), value);
  const port = tlsAddress.split(":")[1];
  const byUrl = open(t, `rediss://app:${APP_PASSWORD}@localhost:${port}`, { tls: { ca } });
  assert.equal(await whoAmI(byUrl), "app");
});

test("a node that cannot be trusted ends the calls at once, with what is wrong", { skip }, async (t) => {
  const untrusted = async (tls: true | TlsOptions, message: RegExp, certificate = authority.issue()) => {
    const server = await startSecureRedis(t, { authority, certificate });
    const client = open(t, [server.tlsAddress], { password: PASSWORD, tls });
    const startMs = performance.now();
    await assert.rejects(client.command("GET", "k"), { code: "UNTRUSTED_CERTIFICATE", message });
    assert.ok(performance.now() - startMs < 5_000, "nothing was tried again");
    await server.stop();
  };
  await untrusted(true, /authority that is not among those of ca/);
  await untrusted({ ca: new Authority().cert }, /authority that is not among those of ca/);
  await untrusted({ ca: new Authority("Another").cert }, /authority that is not among those of ca/);
  await untrusted({ ca }, /has expired/, authority.issue({ endsInDays: -1 }));
  await untrusted(
    { ca },
    /Host: 127\.0\.0\.1|IP: 127\.0\.0\.1/,
    authority.issue({ hosts: ["other.example"] }),
  );
});

test("another node is used when one cannot be trusted", { skip }, async (t) => {
  const expired = await startSecureRedis(t, { authority, certificate: authority.issue({ endsInDays: -1 }) });
  const good = await startSecureRedis(t, { authority });
  const client = open(t, [expired.tlsAddress, good.tlsAddress], { password: PASSWORD, tls: { ca } });
  assert.equal(await whoAmI(client), "default");
});

test("client certificates", { skip }, async (t) => {
  const { tlsAddress } = await startSecureRedis(t, { authority, asksForCertificate: true });
  const password = PASSWORD;
  const { cert, key } = authority.issue({ name: "app" });
  assert.equal(await whoAmI(open(t, [tlsAddress], { password, tls: { ca, cert, key } })), "default");
  await assert.rejects(open(t, [tlsAddress], { password, tls: { ca } }).get("k"), {
    code: "UNTRUSTED_CERTIFICATE",
    message: `${tlsAddress}: it asks for a client's certificate (cert and key)`,
  });
  const { key: foreign } = authority.issue();
  assert.throws(() => connect(tlsAddress, { tls: { cert, key: foreign } }), {
    code: "BAD_REQUEST",
    message: /^tls: cannot use the certificate, key or ca: /,
  });
});

test("TLS to a port without it says so", { skip }, async (t) => {
  const { address } = await startSecureRedis(t, { authority });
  const client = open(t, [address], { password: PASSWORD, tls: { ca }, connectTimeoutMs: 300 });
  await assert.rejects(
    client.ready(),
    /no answer to TLS, which it may not speak on this port, within 300 ms/,
  );
});
