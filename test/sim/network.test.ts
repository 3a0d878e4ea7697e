/** The simulated network keeps what a real connection keeps: else lives fail for its faults, and not for the product's. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess, World } from "../../sim/world/world.js";
import { asBytes } from "../../src/core/bytes.js";
import { type NodeId, nodeId } from "../../src/core/ids.js";
import type { Greeting, Transport } from "../../src/ports/transport.js";

const ignore = (): void => undefined;

async function endpoint(world: World, id: NodeId, peer: NodeId, heard: number[]): Promise<Transport> {
  const greeting = { nodeId: id } as Greeting;
  const transport = world.network.transportFor(id, new SimProcess(world, 0), greeting);
  await transport.start({
    onUp: ignore,
    onDown: ignore,
    onGreeting: ignore,
    onFrame: (_, frame) => void heard.push(frame[1]),
  });
  transport.setPeers(new Map([[peer, `${peer}:1`]]));
  return transport;
}

test("frames that were held back are not overtaken by those on their way", async () => {
  const [a, b] = ["n1", "n2"].map(nodeId);
  for (let seed = 1; seed <= 20; seed += 1) {
    const world = new World(seed);
    const heard: number[] = [];
    const sender = await endpoint(world, a, b, []);
    await endpoint(world, b, a, heard);
    assert.ok(await world.run(1_000, () => sender.isUp(b)));
    const send = (number: number) => sender.send(b, [asBytes(Buffer.of(0xff, number))]);
    const release = world.network.stall(a, b);
    send(1);
    await world.run(100, () => false);
    send(2);
    release();
    send(3);
    await world.run(100, () => false);
    assert.deepEqual(heard, [1, 2, 3], `seed ${seed}`);
  }
});
