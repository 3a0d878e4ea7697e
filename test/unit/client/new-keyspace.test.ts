/** Clients of a node whose map lags: the keyspace has just been made through another node. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { type ConnectOptions, connect } from "../../../src/client/connect.js";
import { toKeyspaces } from "../../../src/client/values.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { startMemoryServer } from "../../support/memory-server.js";

const noMajority = () => Promise.reject(new MinikeyError("NO_QUORUM", "no majority"));

/** The node learns of the eventual keyspace `carts`, number 4, only when it catches up. */
async function connectToLagging(t: TestContext, options: ConnectOptions) {
  const server = await startMemoryServer();
  const { address, database } = server;
  const catchUp = t.mock.method(database, "catchUpWithMap", async () => {
    await turn();
    if (database.keyspaceByName("carts") !== undefined) return;
    await database.createKeyspace({ name: "carts", consistency: "eventual", storage: "disk" });
  }).mock;
  const client = connect(address, options);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  return { client, database, catchUp };
}

for (const keyspace of ["carts", 4]) {
  test(`a new eventual keyspace is found as ${keyspace}, and its writes get no numbers`, async (t) => {
    const { client, database } = await connectToLagging(t, { keyspace });
    const submitted: string[] = [];
    t.mock.method(database, "submit", (...[args, , sink]: Parameters<typeof database.submit>) => {
      submitted.push(args.text(0));
      sink.onReply(1);
    });
    assert.equal(await client.incr("count"), 1);
    assert.deepEqual(submitted, ["INCRBY"]);
  });
}

for (const [what, catchUpWithMap] of [
  ["knows that it has no majority", noMajority],
  ["gets no answer from the others", () => new Promise<void>(() => {})],
] as const) {
  test(`a node that ${what} lists the keyspaces that it knows, in time for a client to connect`, async (t) => {
    const { client, database, catchUp } = await connectToLagging(t, { keyspace: "carts" });
    await database.catchUpWithMap();
    catchUp.mockImplementation(catchUpWithMap);
    await client.ready();
    const names = (await client.keyspaces()).map(({ name }) => name);
    assert.deepEqual(names, ["default", "k1", "k2", "k3", "carts"]);
  });
}

test("a name is found also when catching up takes longer than a list of all keyspaces waits", async (t) => {
  const { client, catchUp } = await connectToLagging(t, { keyspace: "carts" });
  catchUp.mockImplementationOnce(() => new Promise<void>(() => {}));
  assert.equal(await client.incr("count"), 1);
});

test("a node that cannot tell whether there is a keyspace of that name is left for the next", async (t) => {
  const [cutOff, other] = [await startMemoryServer(), await startMemoryServer()];
  t.mock.method(cutOff.database, "catchUpWithMap", noMajority);
  await other.database.createKeyspace({ name: "carts", consistency: "strong", storage: "disk" });
  const client = connect([cutOff.address, other.address], { keyspace: "carts" });
  const mistaken = client.keyspace("none");
  t.after(async () => {
    await Promise.all([client.close(), mistaken.close()]);
    await Promise.all([cutOff.stop(), other.stop()]);
  });
  assert.equal(await client.incr("count"), 1);
  await assert.rejects(mistaken.get("k"), { code: "KEYSPACE_NOT_FOUND" });
});

test("KEYSPACE LIST with a name describes that keyspace, or none", async (t) => {
  const { client } = await connectToLagging(t, {});
  const list = async (...names: string[]) =>
    toKeyspaces(await client.request(["KEYSPACE", "LIST", ...names]));
  assert.deepEqual(await list("carts"), (await list()).slice(-1));
  assert.deepEqual(await list("none"), []);
  await assert.rejects(list("carts", "default"), /wrong number of arguments/);
});
