/** What must hold of clients that wait in a cluster that is whole again. */
import assert from "node:assert/strict";
import type { SimNode } from "../../cluster/cluster.js";
import { finalVersion } from "../final-read.js";
import type { SimLoad } from "../workload.js";
import type { AwaitedKey } from "./awaited-key.js";

/** A client learns within 8 s that its node's machine was gone (`library/tcp.ts`). */
const SERVED_LIMIT_MS = 10_000;
const LOOK_EVERY_MS = 500;
/** Nodes still wait for some clients that have vanished, and these take an element each. */
const PUSHES_MAX = 200;
/** Less than the second after which a leader calls the next client anyway. */
const QUIET_LIMIT_MS = 700;
/** Between two clients of one node, and of two nodes, whose clocks order them. TCP may deliver a command 200 ms late. */
const GAP_MS = { sameNode: 250, otherNode: 900 } as const;
const CLIENTS = 4;
const IDLE_MS = 150;
/** Longer than a client counts as new (`server/resp/blocked-command.ts`), and shorter. */
const TIMEOUTS_MS = [1_100, 20];

async function settle<T>(load: SimLoad, promise: Promise<T>, limitMs: number, problem: string): Promise<T> {
  const results: T[] = [];
  promise.then((result) => results.push(result), assert.fail);
  assert(await load.world.run(limitMs, () => results.length > 0), `${problem} in ${limitMs} ms`);
  return results[0];
}

async function push(load: SimLoad, key: AwaitedKey, count: number): Promise<boolean> {
  const connection = load.connect();
  const isDone = await settle(load, key.push(connection, count), SERVED_LIMIT_MS, "no push was answered");
  connection.close();
  return isDone;
}

/** Nobody waits while there are elements: first those that are there, then one more for each client that is left. */
export async function serveAll(load: SimLoad, key: AwaitedKey): Promise<void> {
  const { world } = load;
  const { waiting } = key;
  for (let pushes = 0; waiting.size > 0; pushes += 1) {
    assert(pushes < PUSHES_MAX, `${waiting.size} clients of ${key.name} got none of ${pushes} elements`);
    const endMs = world.nowMs + SERVED_LIMIT_MS;
    for (let [left] = await key.read(); left.length > 0 && waiting.size > 0; [left] = await key.read()) {
      const nodes = [...waiting].map(({ sim }) => sim.id).join(", ");
      assert(world.nowMs < endMs, `${key.name} has ${left.length} elements, and clients of ${nodes} wait on`);
      const { size } = waiting;
      await world.run(LOOK_EVERY_MS, () => waiting.size < size);
    }
    if (waiting.size > 0) await push(load, key, 1);
    const { size } = waiting;
    await world.run(LOOK_EVERY_MS, () => size === 0 || waiting.size < size);
  }
}

/** Clients are served at once, and in the order in which they came. `key` was not used before. */
export async function checkOrder(load: SimLoad, key: AwaitedKey): Promise<void> {
  const { world, cluster } = load;
  const { random } = world;
  const home = random.pick(cluster.nodes);
  const isSpread = doClocksAgree(load) && random.chance(0.5);
  const served: number[] = [];
  await key.read();
  for (let i = 0; i < CLIENTS; i += 1) {
    const connection = load.connect(isSpread ? random.pick(cluster.nodes) : home);
    key.wait(connection, 0).then((element) => {
      load.expect(typeof element === "string", `client ${i} of ${key.name} got ${element} in quiet times`);
      load.expect(element === `e${i + 1}`, `client ${i} of ${key.name} got ${element}, out of its turn`);
      served.push(i);
      connection.close();
    }, assert.fail);
    await world.run(isSpread ? GAP_MS.otherNode : GAP_MS.sameNode, () => false);
  }
  while (served.length < CLIENTS) {
    await expectNoWrites(load, key);
    const count = Math.min(1 + random.below(2), CLIENTS - served.length);
    const wanted = served.length + count;
    assert(await push(load, key, count), `${key.name} takes no elements in quiet times`);
    const isServed = await world.run(QUIET_LIMIT_MS, () => served.length === wanted);
    assert(isServed, `${served.length} clients of ${key.name} were served at once, of ${wanted} elements`);
    const isInOrder = served.every((i) => i < wanted);
    assert(isInOrder, `clients of ${key.name} were served in the order ${served.join(", ")}`);
  }
}

/** Clients that wait for nothing that comes cost no entries in the log. */
async function expectNoWrites(load: SimLoad, key: AwaitedKey): Promise<void> {
  const versions: unknown[] = [];
  for (let i = 0; i < 2; i += 1) {
    await load.world.run(IDLE_MS, () => false);
    versions.push(await finalVersion(load, key.name));
  }
  const text = `${key.name} goes from version ${versions.join(" to ")} while its clients only wait`;
  assert(versions[0] === versions[1], text);
}

/** A client gets the element that is there, however short its time, and nothing once its time is over. */
export async function checkTimeouts(load: SimLoad, key: AwaitedKey): Promise<void> {
  const connection = load.connect();
  const timeoutMs = load.world.random.pick(TIMEOUTS_MS);
  const wait = (forMs: number) =>
    settle(load, key.wait(connection, forMs), forMs + QUIET_LIMIT_MS, `a wait for ${key.name} did not end`);
  assert((await wait(timeoutMs)) === null, `a wait for the empty ${key.name} did not end with nil`);
  assert(await push(load, key, 1), `${key.name} takes no elements in quiet times`);
  assert(typeof (await wait(1)) === "string", `a wait of 1 ms did not get the element in ${key.name}`);
  connection.close();
}

/** They have, within what the cluster's time allows, all through the life. */
function doClocksAgree({ cluster }: SimLoad): boolean {
  const wallMsOf = ({ process }: SimNode) => process?.clock.wallMs() ?? Number.NaN;
  const times = cluster.nodes.map(wallMsOf);
  return cluster.skewMs <= 100 && Math.max(...times) - Math.min(...times) <= 2 * cluster.skewMs;
}
