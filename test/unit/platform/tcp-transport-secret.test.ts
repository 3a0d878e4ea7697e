import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { type Bytes, concatBytes } from "../../../src/core/bytes.js";
import { nodeId } from "../../../src/core/ids.js";
import { makePrivateKey, openNodeKey } from "../../../src/platform/peer-security/node-key.js";
import { UNGREETED_MAX } from "../../../src/platform/tcp-transport.js";
import { IncomingConnection } from "../../../src/platform/tcp-transport-incoming.js";
import { greetingOf } from "../../contract/transport.js";
import { patternBytes } from "../../support/pattern.js";
import { listenRaw, RawPeer } from "../../support/raw-peer.js";
import { makeSecurity, type TcpNode, TcpWorld, until } from "../../support/tcp-harness.js";

const A = nodeId("a");
const B = nodeId("b");
const SECRET = randomBytes(32);
const OTHER_SECRET = randomBytes(32);

/** Connects both ways. */
function introduce(a: TcpNode, b: TcpNode): void {
  a.connectTo([b.id, b.address]);
  b.connectTo([a.id, a.address]);
}

const areUp = (a: TcpNode, b: TcpNode): boolean => a.transport.isUp(b.id) && b.transport.isUp(a.id);

for (const [where, isLocal] of [
  ["within a machine", () => true],
  ["between machines", () => false],
] as const) {
  describe(`nodes with a secret, ${where}`, () => {
    const withSecrets = (...secrets: Buffer[]) => makeSecurity({ secrets, isLocal });

    it("send each other frames", async (t) => {
      const world = new TcpWorld(t);
      const a = await world.start("a", { security: withSecrets(SECRET) });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected");
      const frame = patternBytes(300_000, 7);
      a.transport.send(B, [frame]);
      await until(() => b.frames.length === 1, "the frame arrived");
      assert.ok(b.frames[0].frame.equals(frame));
    });

    it("give up a peer that answers no ping, though the system takes all that they write", async (t) => {
      const world = new TcpWorld(t);
      const a = await world.start("a", { security: withSecrets(SECRET) });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      const pings = t.mock.method(IncomingConnection.prototype, "onControlFrame", () => undefined).mock;
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected");
      await until(() => pings.callCount() >= 2, "each has pinged at once");
      for (let second = 1; second <= 6 && a.transport.send(B, [patternBytes(100, 7)]); second += 1) {
        await until(() => b.frames.length === second, "a heartbeat arrived");
        world.clock.advance(1_000);
      }
      assert.equal(a.transport.isUp(B), false);
    });

    it("refuse one with another secret, say so once on each side, and go on", async (t) => {
      const world = new TcpWorld(t);
      const a = await world.start("a", { security: withSecrets(SECRET) });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      const c = await world.start("c", { security: withSecrets(OTHER_SECRET) });
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected");
      c.connectTo([A, a.address]);
      const told = (what: string): number =>
        world.log.matching("its secret is not this node's").filter(({ message }) => message.includes(what))
          .length;
      await until(() => told("refused a connection to the peer port") === 1, "said by a");
      await until(() => told("cannot connect to a peer") === 1, "said by c");
      const startMs = world.clock.monotonicMs();
      await until(
        () => world.clock.monotonicMs() - startMs > 9_000,
        "it has tried again",
        () => world.clock.advance(50),
      );
      assert.equal(told("refused") + told("cannot connect"), 2);
      assert.deepEqual([a.transitions("b"), a.transitions("c"), c.log], [["up b"], [], []]);
    });

    it("find the secret that both have, whichever is first", async (t) => {
      const world = new TcpWorld(t);
      const a = await world.start("a", { security: withSecrets(OTHER_SECRET, SECRET) });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected");
    });

    it("let nobody in whose secret the map has left behind", async (t) => {
      const world = new TcpWorld(t);
      const security = withSecrets(OTHER_SECRET, SECRET);
      const a = await world.start("a", { security });
      security.follow({ members: [], secretId: security.secretId });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      b.connectTo([A, a.address]);
      await until(() => world.log.matching("its secret is not this node's").length > 0, "refused");
      assert.deepEqual(a.log, []);
    });

    it("refuse one that has the secret, and another's name", async (t) => {
      const world = new TcpWorld(t);
      const keyOfB = openNodeKey(makePrivateKey())!;
      const securityOfA = withSecrets(SECRET);
      const a = await world.start("a", { security: securityOfA });
      const keys = [{ incarnation: 1, key: keyOfB.publicKey, proof: "" }];
      securityOfA.follow({ members: [{ id: B, incarnation: 1, keys }] });
      const impostor = await world.start("b", { security: withSecrets(SECRET) });
      introduce(a, impostor);
      const refused = "it does not have the key of b";
      await until(() => world.log.matching(refused).length >= 2, "refused in both directions");
      assert.deepEqual([a.log, impostor.log], [[], []]);
      await impostor.transport.stop();
      const b = await world.start("b", {
        security: makeSecurity({ secrets: [SECRET], isLocal, key: keyOfB }),
      });
      introduce(a, b);
      await world.until(() => areUp(a, b), "the right one is connected");
    });

    it("drop one that turns out to be another, when the map comes or it greets anew", async (t) => {
      const world = new TcpWorld(t);
      const security = withSecrets(SECRET);
      const a = await world.start("a", { security });
      const greeting = { stage: "fresh", clusterId: "" } as const;
      const b = await world.start("b", { security: withSecrets(SECRET), greeting });
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected");
      const keys = [{ incarnation: 1, key: "of another", proof: "" }];
      security.follow({ members: [{ id: B, incarnation: 1, keys }] });
      assert.ok(a.transport.isUp(B), "a node without data may ask to be let in");
      b.transport.updateGreeting(greetingOf("b"));
      await until(() => !a.transport.isUp(B), "dropped");
      assert.ok(!a.greetings.some(({ stage }) => stage === "formed"), "and nothing that it said has counted");
    });

    it("take nothing for a peer's that comes from who only repeats its greeting", async (t) => {
      const world = new TcpWorld(t);
      const keyOfB = openNodeKey(makePrivateKey())!;
      const security = withSecrets(SECRET);
      const a = await world.start("a", { security });
      const keys = [{ incarnation: 1, key: keyOfB.publicKey, proof: "" }];
      security.follow({ members: [{ id: B, incarnation: 1, keys }] });
      const b = await world.start("b", {
        security: makeSecurity({ secrets: [SECRET], isLocal, key: keyOfB }),
      });
      const greeting = { stage: "fresh", clusterId: "" } as const;
      const impostor = await world.start("b", { security: withSecrets(SECRET), greeting });
      // Whoever dials b is told of it.
      impostor.transport.hello = { ...impostor.transport.hello, instance: b.transport.hello.instance };
      b.connectTo([A, a.address]);
      await world.until(() => b.transport.isUp(A), "b has dialled");
      impostor.connectTo([A, a.address]);
      await world.until(() => impostor.transport.isUp(A), "a node without data may ask to be let in");
      assert.deepEqual(
        a.greetings.map(({ stage }) => stage),
        ["formed", "fresh"],
        "and is taken for no more",
      );
      await impostor.transport.stop();
      introduce(a, b);
      await world.until(() => areUp(a, b), "connected both ways");
      const second = await world.start("b", { security: withSecrets(SECRET), greeting });
      second.transport.hello = { ...second.transport.hello, instance: b.transport.hello.instance };
      second.connectTo([A, a.address]);
      await until(() => world.log.matching("two nodes have one name").length > 0, "refused");
      assert.ok(areUp(a, b));
    });

    it("let peers in while a thousand connections stop half-way", async (t) => {
      const world = new TcpWorld(t);
      const a = await world.start("a", { security: withSecrets(SECRET) });
      const b = await world.start("b", { security: withSecrets(SECRET) });
      const halves: RawPeer[] = [];
      for (let i = 0; i < 1000; i += 1) {
        const half = await RawPeer.dial(t, a.transport.port);
        // The beginning of a TLS record, and of an opening.
        half.write(i % 2 === 0 ? Buffer.from([0x16, 3, 1, 2, 0, 1]) : Buffer.from("MINIKEY\n\x02"));
        halves.push(half);
        if (i === 500) introduce(a, b);
      }
      await world.until(() => areUp(a, b), "connected");
      await until(
        () => halves.filter((half) => !half.closed).length <= UNGREETED_MAX,
        "the others are closed",
      );
      assert.equal(world.log.matching("that do not greet").length, 1);
    });
  });
}

describe("a node that is reached through a tunnel", () => {
  it("takes nothing from another machine that is not encrypted, though it comes with a proof", async (t) => {
    const world = new TcpWorld(t);
    const secrets = [SECRET];
    const a = await world.start("a", { security: makeSecurity({ secrets, isLocal: () => false }) });
    const b = await world.start("b", { security: makeSecurity({ secrets, isLocal: () => true }) });
    b.connectTo([A, a.address]);
    await until(() => world.log.matching("it does not encrypt what it sends").length === 1, "refused");
    assert.deepEqual([a.log, b.log], [[], []]);
  });
});

describe("nodes with a secret, and nodes without", () => {
  it("work together on one machine until the map names a secret", async (t) => {
    const world = new TcpWorld(t);
    let isRemembered = false;
    const security = makeSecurity({
      secrets: [SECRET],
      isRequired: false,
      keep: async ({ provedId }) => {
        isRemembered = provedId !== undefined;
      },
    });
    const a = await world.start("a", { security });
    const b = await world.start("b");
    introduce(a, b);
    await world.until(() => areUp(a, b), "connected");
    a.transport.send(B, [patternBytes(5, 5)]);
    b.transport.send(A, [patternBytes(5, 5)]);
    await until(() => a.frames.length + b.frames.length === 2, "frames arrive");
    security.follow({ members: [{ id: B, incarnation: 1 }], secretId: security.secretId });
    await until(() => isRemembered, "remembered");
    assert.ok(!a.transport.isUp(B), "dropped");
    const told = "it has a cluster secret, and this node has none: start it with --cluster-secret-file";
    await world.until(() => world.log.matching(told).length >= 1, "the other is told what it lacks");
  });

  it("do not from the start where the cluster is new, nor between machines", async (t) => {
    const world = new TcpWorld(t);
    for (const [id, options, told] of [
      ["x", { isRequired: true }, "it has no secret, and this cluster has one"],
      ["y", { isRequired: false, isLocal: () => false }, "it does not take encrypted connections"],
    ] as const) {
      const secured = await world.start(id, { security: makeSecurity(options) });
      const b = await world.start("b");
      b.connectTo([secured.id, secured.address]);
      secured.connectTo([B, b.address]);
      await until(() => world.log.matching(told).length > 0, "refused by the one");
      await until(() => world.log.matching("this node has none").length > 0, "refused by the other");
      assert.deepEqual([secured.log, b.log], [[], []]);
      world.log.lines.length = 0;
      await b.transport.stop();
    }
  });
});

/** Somebody between a node and those that dial it, who keeps what they say. */
async function relayTo(t: TestContext, { transport }: TcpNode): ReturnType<typeof listenRaw> {
  return await listenRaw(t, (peer) => {
    const onward = connect({ port: transport.port, host: "127.0.0.1" });
    peer.socket.pipe(onward).pipe(peer.socket);
    onward.on("error", () => undefined);
    t.after(() => onward.destroy());
  });
}

describe("a connection that is listened to", () => {
  it("is worth nothing to who sends again what was said on it", async (t) => {
    const world = new TcpWorld(t);
    const a = await world.start("a", { security: makeSecurity({ secrets: [SECRET] }) });
    const b = await world.start("b", { security: makeSecurity({ secrets: [SECRET] }) });
    const between = await relayTo(t, a);
    b.connectTo([A, between.port]);
    await world.until(() => b.transport.isUp(A), "connected");
    const said = between.peers[0].received;
    await b.transport.stop();
    await until(() => a.greetings.length === 1, "greeted");
    const replay = await RawPeer.dial(t, a.transport.port);
    const firstEnd = 12 + said.readUInt16LE(10);
    replay.write(said.subarray(0, firstEnd));
    await until(() => replay.received.length > 0, "answered");
    replay.write(said.subarray(firstEnd));
    await until(() => replay.closed, "refused");
    const hasty = await RawPeer.dial(t, a.transport.port);
    hasty.write(said);
    await until(() => hasty.closed, "refused, as it did not wait for an answer");
    assert.equal(a.greetings.length, 1);
  });

  it("shows nothing of a frame between machines", async (t) => {
    const world = new TcpWorld(t);
    const security = () => makeSecurity({ secrets: [SECRET], isLocal: () => false });
    const greeting = { clusterId: "the-name-of-a-cluster" };
    const a = await world.start("a", { security: security(), greeting });
    const b = await world.start("b", { security: security(), greeting });
    const between = await relayTo(t, a);
    b.connectTo([A, between.port]);
    await world.until(() => b.transport.isUp(A), "connected");
    const frame: Bytes = concatBytes([Buffer.from("a value that nobody else is to read")]);
    b.transport.send(A, [frame]);
    await until(() => a.frames.length === 1, "the frame arrived");
    const { received } = between.peers[0];
    for (const text of ["nobody else", "MINIKEY", greeting.clusterId]) {
      assert.equal(received.includes(text), false, text);
    }
  });
});
