import assert from "node:assert/strict";
import dns from "node:dns";
import { describe, it, type TestContext } from "node:test";
import { nodeId } from "../../../src/core/ids.js";
import { EARLY_BYTES_MAX, EARLY_FRAMES_MAX, EARLY_MS_MAX } from "../../../src/platform/tcp-early-frames.js";
import { encodeGreetingFrame, PING_FRAME } from "../../../src/platform/tcp-transport-opening.js";
import { greetingOf } from "../../contract/transport.js";
import { patternBytes } from "../../support/pattern.js";
import { encodeFrames, helloOf, listenRaw, RawPeer } from "../../support/raw-peer.js";
import { TcpWorld, until } from "../../support/tcp-harness.js";

const A = nodeId("a");
const B = nodeId("b");
const HELLO = helloOf(greetingOf("b"));
const FRAMES = [patternBytes(3, 1), patternBytes(5, 2)];

/** b has dialled a and sent `FRAMES`, which have arrived. It has not yet greeted on `dialled`, a's connection to it. */
async function halfConnected(t: TestContext) {
  const world = new TcpWorld(t);
  const a = await world.start("a");
  const listener = await listenRaw(t, () => undefined);
  a.connectTo([B, listener.port]);
  const dialler = await RawPeer.dial(t, a.transport.port);
  dialler.open(HELLO);
  await until(() => dialler.received.length > 0 && listener.peers.length === 1, "both have dialled");
  const openingBytes = dialler.received.length;
  dialler.write(encodeFrames(...FRAMES));
  dialler.control(PING_FRAME);
  await until(() => dialler.received.length > openingBytes, "the ping behind the frames is answered");
  assert.equal(a.frames.length, 0);
  return { world, a, dialler, dialled: listener.peers[0] };
}

describe("the TCP transport, and a peer whose own connection comes up first", () => {
  it("hears it once it can answer, in order", async (t) => {
    const { a, dialler, dialled } = await halfConnected(t);
    const answered: boolean[] = [];
    a.onEach = (event) => {
      if (event === "frame b") answered.push(a.transport.send(B, [patternBytes(1, 1)]));
    };
    dialled.open(HELLO);
    await until(() => a.transport.isUp(B), "connected");
    const later = patternBytes(7, 3);
    dialler.write(encodeFrames(later));
    await until(() => a.frames.length === 3, "all are heard");
    assert.deepEqual(answered, [true, true, true]);
    assert.deepEqual(
      a.frames.map(({ frame }) => frame),
      [...FRAMES, later],
    );
    assert.deepEqual(a.log.slice(0, 3), ["greeting b formed", "up b", "frame b"]);
  });

  it("hears it when it cannot be reached", async (t) => {
    const { a, dialled } = await halfConnected(t);
    dialled.socket.destroy();
    await until(() => a.frames.length === FRAMES.length, "it is heard");
  });

  it("hears its last words when it stops", async (t) => {
    const { a, dialler } = await halfConnected(t);
    dialler.socket.end();
    await until(() => a.frames.length === FRAMES.length, "it is heard");
  });

  it("hears its frames before a greeting that follows them", async (t) => {
    const { a, dialler } = await halfConnected(t);
    dialler.control(encodeGreetingFrame(helloOf(greetingOf("b", { stage: "fresh" }), { sequence: 2 })));
    await until(() => a.greetings.length === 2, "it has greeted anew");
    assert.deepEqual(a.log, ["greeting b formed", "frame b", "frame b", "greeting b fresh"]);
  });

  it("hears it when the dial takes too long", async (t) => {
    const { world, a } = await halfConnected(t);
    world.clock.advance(EARLY_MS_MAX);
    assert.equal(a.frames.length, FRAMES.length);
  });

  for (const [what, more] of [
    ["many", () => Array.from({ length: EARLY_FRAMES_MAX }, () => FRAMES[0])],
    ["long", () => [patternBytes(EARLY_BYTES_MAX, 1)]],
  ] as const) {
    it(`keeps no frames that are too ${what}`, async (t) => {
      const { a, dialler } = await halfConnected(t);
      const frames = more();
      dialler.write(encodeFrames(...frames));
      await until(() => a.frames.length === FRAMES.length + frames.length, "all are heard");
    });
  }

  it("hears nothing of a process that is not the one at the peer's address", async (t) => {
    const { world, a, dialled } = await halfConnected(t);
    dialled.open({ ...HELLO, instance: HELLO.instance + 1 });
    await until(() => a.transport.isUp(B), "connected");
    world.clock.advance(EARLY_MS_MAX);
    assert.equal(a.frames.length, 0);
  });

  it("hears no more of it once a handler has removed it", async (t) => {
    const { a, dialled } = await halfConnected(t);
    a.onEach = (event) => {
      if (event === "frame b") a.connectTo();
    };
    dialled.open(HELLO);
    await until(() => a.log.includes("down b"), "it is removed");
    assert.deepEqual(a.log.slice(1), ["up b", "frame b", "down b"]);
  });

  it("dials anew when its own dial has got nowhere meanwhile", async (t) => {
    const world = new TcpWorld(t);
    const [a, b] = [await world.start("a"), await world.start("b")];
    const lookup = t.mock.method(dns, "lookup", () => undefined);
    a.connectTo([B, `localhost:${b.transport.port}`]);
    await until(() => lookup.mock.callCount() === 1, "the dial hangs");
    lookup.mock.restore();
    world.clock.advance(EARLY_MS_MAX);
    b.connectTo([A, a.address]);
    await until(() => a.transport.isUp(B), "connected without a delay");
  });
});
