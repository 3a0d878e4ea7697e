/** Publish and subscribe between nodes that only have this in common: a frame takes a millisecond, and a test says what is lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess, World } from "../../../../sim/world/world.js";
import { concatBytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { type NodeId, nodeId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import type {
  PublishedMessage,
  Subscriber,
  TopicKind,
} from "../../../../src/node/protocol/pubsub-control.js";
import { WORK_A_TURN } from "../../../../src/node/pubsub/delivery-pace.js";
import { WINDOW_FRAMES } from "../../../../src/node/pubsub/message-window.js";
import { QUEUE_BYTES_MAX } from "../../../../src/node/pubsub/peer-link.js";
import { PubSub } from "../../../../src/node/pubsub/pubsub.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";

/** One that notes what it gets. */
class Listener implements Subscriber {
  readonly got: string[] = [];

  onMessage({ channel, bytes, start, end }: PublishedMessage, pattern: string | undefined): boolean {
    const text = end - start > 100 ? `${end - start} bytes` : bytes.latin1Slice(start, end);
    this.got.push(`${pattern === undefined ? "" : `${pattern} `}${channel}: ${text}`);
    return true;
  }
}

interface Peer {
  readonly id: NodeId;
  readonly pubsub: PubSub;
  readonly logger: LogRecorder;
  readonly process: SimProcess;
}

class Peers {
  readonly world = new World(1);
  readonly nodes: Peer[];
  /** From where to where frames are lost, though both seem to be up. */
  readonly deaf = new Set<string>();
  readonly #down = new Set<NodeId>();
  /** Sent, and not there yet. */
  underWayBytes = 0;
  frames = 0;

  constructor(count = 3) {
    this.nodes = Array.from({ length: count }, (_, i) => this.#newPeer(nodeId(`n${i + 1}`)));
    this.report();
  }

  #newPeer(id: NodeId): Peer {
    const process = new SimProcess(this.world, 0);
    const { clock } = process;
    const { random } = this.world;
    const logger = new LogRecorder();
    const isUp = (peer: NodeId): boolean => !this.#down.has(peer) && !this.#down.has(id);
    const send = (peer: NodeId, parts: readonly Uint8Array[]): boolean => {
      if (isUp(peer)) this.#deliver(id, peer, parts);
      return isUp(peer);
    };
    return { id, logger, process, pubsub: new PubSub({ clock, random, logger, transport: { isUp, send } }) };
  }

  #deliver(from: NodeId, to: NodeId, parts: readonly Uint8Array[]): void {
    const bytes = concatBytes(parts);
    this.frames += 1;
    if (this.deaf.has(`${from}>${to}`)) return;
    this.underWayBytes += bytes.length;
    this.world.schedule(1, () => {
      this.underWayBytes -= bytes.length;
      const frame = decodeFrame(bytes);
      assert.equal(frame.type, "pubsub");
      if (frame.type === "pubsub" && !this.#down.has(to)) this.#named(to).pubsub.onFrame(from, frame.body);
    });
  }

  #named(id: NodeId): Peer {
    const peer = this.nodes.find((node) => node.id === id);
    assert(peer !== undefined);
    return peer;
  }

  /** As nodes do twice a second. */
  report(): void {
    for (const { id } of this.nodes) {
      for (const other of this.nodes) if (other.id !== id) other.pubsub.onReport(id, true);
    }
  }

  async pass(timeMs: number): Promise<void> {
    await this.world.run(timeMs, () => false);
  }

  setDown(id: NodeId, isDown: boolean): void {
    if (isDown) this.#down.add(id);
    else this.#down.delete(id);
    for (const other of this.nodes) {
      if (other.id === id) continue;
      if (isDown) {
        other.pubsub.onDown(id);
        this.#named(id).pubsub.onDown(other.id);
      } else {
        other.pubsub.onUp(id);
        this.#named(id).pubsub.onUp(other.id);
      }
    }
    if (!isDown) this.report();
  }
}

const publish = (
  { pubsub }: Peer,
  channel: string,
  text: string,
  kind: "channel" | "shard" = "channel",
): number => {
  const bytes = latin1ToBytes(text);
  return pubsub.publish({ kind, channel, bytes, start: 0, end: bytes.length });
};

/** A new listener, once its subscription is confirmed. */
async function listen(
  peers: Peers,
  { pubsub }: Peer,
  kind: TopicKind,
  ...names: string[]
): Promise<Listener> {
  const listener = new Listener();
  let isConfirmed = false;
  const confirmed = pubsub.subscribe(kind, names, listener) ?? Promise.resolve();
  confirmed.then(() => {
    isConfirmed = true;
  }, assert.fail);
  await peers.world.run(5_000, () => isConfirmed);
  assert(isConfirmed, "the subscription was never confirmed");
  return listener;
}

test("a message reaches the clients of all nodes, and PUBLISH tells how many they are", async () => {
  const peers = new Peers();
  const [first, second, third] = peers.nodes;
  const byName = await listen(peers, second, "channel", "news", "chat");
  const byPattern = await listen(peers, third, "pattern", "n*", "x*");
  const own = await listen(peers, first, "channel", "news");
  const shard = await listen(peers, second, "shard", "news");
  assert.equal(publish(first, "news", "1"), 3);
  assert.equal(publish(third, "news", "2"), 3);
  assert.equal(publish(third, "news", "of the shard", "shard"), 1);
  assert.equal(publish(second, "nobody", "?"), 1);
  assert.equal(publish(second, "else", "?"), 0);
  await peers.pass(10);
  assert.deepEqual(byName.got, ["news: 1", "news: 2"]);
  assert.deepEqual(own.got, ["news: 1", "news: 2"]);
  assert.deepEqual(byPattern.got, ["n* news: 2", "n* news: 1", "n* nobody: ?"]);
  assert.deepEqual(shard.got, ["news: of the shard"]);
  for (const { pubsub } of peers.nodes) {
    assert.deepEqual(Array.from(pubsub.topics("channel"), ({ name }) => name).toSorted(), ["chat", "news"]);
    assert.deepEqual([pubsub.subscriberCount("channel", "news"), pubsub.topicCount("pattern")], [2, 2]);
  }
  second.pubsub.unsubscribe("channel", ["news"], byName);
  await peers.pass(10);
  assert.equal(publish(first, "news", "3"), 2);
});

test("once a subscription is confirmed, nothing published on another node is missed", async () => {
  const peers = new Peers();
  const [first, second] = peers.nodes;
  for (let i = 0; i < 50; i += 1) {
    const listener = await listen(peers, first, "channel", `c${i}`);
    assert.equal(publish(second, `c${i}`, "now"), 1);
    await peers.pass(2);
    assert.deepEqual(listener.got, [`c${i}: now`]);
  }
});

test("without subscribers nothing is sent, and with some only to their nodes", async () => {
  const peers = new Peers();
  const [first, second] = peers.nodes;
  // They tell each other that nobody listens.
  await peers.pass(1_000);
  const atFirst = peers.frames;
  for (let i = 0; i < 100; i += 1) publish(first, "news", "1");
  await peers.pass(1_000);
  assert.equal(peers.frames, atFirst);
  await listen(peers, second, "channel", "news");
  const before = peers.frames;
  for (let i = 0; i < 100; i += 1) publish(first, "news", "1");
  for (let i = 0; i < 100; i += 1) publish(first, "else", "1");
  assert.equal(peers.frames - before, 100);
});

test("long messages leave the connection to others in between, and keep their place", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const listener = await listen(peers, second, "channel", "c");
  const long = "x".repeat(3_000_000);
  const messages = ["1", long, "2", "x".repeat(200_000), long, "3"];
  let mostBytes = 0;
  for (const text of messages) publish(first, "c", text);
  await peers.world.run(5_000, () => {
    mostBytes = Math.max(mostBytes, peers.underWayBytes);
    return listener.got.length === messages.length;
  });
  const expected = messages.map((text) => `c: ${text.length > 100 ? `${text.length} bytes` : text}`);
  assert.deepEqual(listener.got, expected);
  assert(mostBytes > 500_000 && mostBytes < 1_200_000, `${mostBytes} bytes were under way`);
});

test("short messages are under way by the thousands at most, and all arrive in their order", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const { got } = await listen(peers, second, "channel", "c");
  second.process.turnGapMs = 5;
  const texts = listOf(5 * WINDOW_FRAMES, String);
  const before = peers.frames;
  for (const text of texts) publish(first, "c", text);
  let mostFrames = 0;
  await peers.world.run(5_000, () => {
    mostFrames = Math.max(mostFrames, peers.frames - before - got.length);
    return got.length === texts.length;
  });
  assert.deepEqual(
    got,
    texts.map((text) => `c: ${text}`),
  );
  // The answers are frames too.
  assert(
    mostFrames >= WINDOW_FRAMES && mostFrames <= WINDOW_FRAMES + 20,
    `${mostFrames} frames were under way`,
  );
});

test("a node that stops sends more of them without a word from the other", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const { got } = await listen(peers, second, "channel", "c");
  peers.deaf.add("n2>n1");
  for (let i = 0; i < 2 * WINDOW_FRAMES; i += 1) publish(first, "c", "x");
  first.pubsub.sendBacklog();
  await peers.pass(1_000);
  assert.equal(got.length, 2 * WINDOW_FRAMES);
});

test("short messages that came before the other node listened take up no room", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  peers.deaf.add("n1>n2");
  for (let i = 0; i < WINDOW_FRAMES; i += 1) publish(first, "c", "too early");
  peers.deaf.clear();
  const { got } = await listen(peers, second, "channel", "c");
  publish(first, "c", "heard");
  await peers.pass(10);
  assert.deepEqual(got, ["c: heard"]);
});

test("a node that counts only bytes is sent a whole window of them", () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const lastTopicsAnew = latin1ToBytes("\x00\x01\x00\x00\x00\x00\x00\x03\x00\x01c\x01");
  const takenQuarter = latin1ToBytes("\x04\x80\x80\x10");
  first.pubsub.onFrame(second.id, lastTopicsAnew);
  const before = peers.frames;
  // Frames of 64 bytes.
  for (let i = 0; i < 30_000; i += 1) publish(first, "c", "x".repeat(60));
  assert.equal(peers.frames - before, 16_384);
  first.pubsub.onFrame(second.id, takenQuarter);
  assert.equal(peers.frames - before, 16_384 + 4_096);
});

test("messages for a node that does not take them are given up at a bound, and the others get theirs", async () => {
  const peers = new Peers();
  const [first, second, third] = peers.nodes;
  const slow = await listen(peers, second, "channel", "c");
  const quick = await listen(peers, third, "channel", "c");
  peers.deaf.add("n2>n1");
  const text = "x".repeat(100_000);
  const count = Math.ceil((2 * QUEUE_BYTES_MAX) / text.length);
  for (let i = 0; i < count; i += 1) {
    publish(first, "c", text);
    if (i % 5 === 0) await peers.pass(2);
  }
  await peers.pass(100);
  assert.equal(quick.got.length, count);
  const lost = first.pubsub.droppedMessages;
  assert(lost > count / 3 && lost < count, `${lost} of ${count} are lost`);
  assert.equal(first.logger.lines.filter(({ message }) => message.includes("messages are lost")).length, 1);
  assert(slow.got.length < 20);
  // The connection breaks, and comes back: what had waited is lost, as all that is published meanwhile.
  peers.setDown(second.id, true);
  peers.deaf.clear();
  assert.equal(publish(first, "c", "meanwhile"), 1);
  peers.setDown(second.id, false);
  await peers.pass(10);
  assert.equal(publish(first, "c", "again"), 2);
  await peers.pass(10);
  assert.equal(slow.got.at(-1), "c: again");
});

test("a node that does not answer holds up a subscription for a second", async () => {
  const peers = new Peers();
  const [first] = peers.nodes;
  peers.deaf.add("n1>n2");
  const startMs = peers.world.nowMs;
  await listen(peers, first, "channel", "c");
  const tookMs = peers.world.nowMs - startMs;
  assert(tookMs >= 1_000 && tookMs < 1_010, `${tookMs} ms`);
});

test("a node of an earlier release is told nothing, and waited for by nobody", async () => {
  const peers = new Peers(1);
  const [{ pubsub }] = peers.nodes;
  pubsub.onReport(nodeId("n2"), false);
  assert.equal(pubsub.subscribe("channel", ["c"], new Listener()), undefined);
  publish(peers.nodes[0], "c", "1");
  await peers.pass(1_000);
  assert.equal(peers.frames, 0);
});

test("a node that did not listen yet is told again", async () => {
  const peers = new Peers();
  const [first, second] = peers.nodes;
  peers.deaf.add("n1>n2");
  const listener = await listen(peers, first, "channel", "c");
  peers.deaf.clear();
  assert.equal(publish(second, "c", "too early"), 0);
  for (let i = 0; i < 3; i += 1) peers.report();
  await peers.pass(10);
  assert.equal(publish(second, "c", "heard"), 1);
  await peers.pass(10);
  assert.deepEqual(listener.got, ["c: heard"]);
});

test("messages go on flowing after first topics were told several times among them", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const listener = await listen(peers, second, "channel", "c");
  const publishSome = () => Array.from({ length: 200 }, () => publish(first, "c", "x".repeat(1_000)));
  peers.setDown(first.id, true);
  peers.setDown(first.id, false);
  for (let i = 0; i < 4; i += 1) {
    publishSome();
    peers.report();
    peers.report();
  }
  for (let i = 0; i < 6; i += 1) {
    await peers.pass(10);
    publishSome();
  }
  await peers.pass(10);
  assert.equal(listener.got.length, 2_000);
});

test("many topics are told in several frames, and until all are known everything is sent", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  peers.setDown(second.id, true);
  const names = Array.from({ length: 20_000 }, (_, i) => `channel:${i}`);
  const listener = await listen(peers, first, "channel", ...names);
  peers.setDown(second.id, false);
  await peers.pass(1);
  await peers.pass(1);
  const known = second.pubsub.topicCount("channel");
  assert(known > 0 && known < names.length, `${known} are known`);
  assert.equal(publish(second, "channel:19999", "early"), 0);
  await peers.pass(100);
  assert.equal(second.pubsub.topicCount("channel"), names.length);
  assert.deepEqual(listener.got, ["channel:19999: early"]);
});

test("names of channels are bounded", () => {
  const { pubsub } = new Peers(1).nodes[0];
  const long = "x".repeat(1_025);
  assert.throws(() => pubsub.subscribe("channel", ["a", long], new Listener()), /at most 1024 bytes/);
  assert.equal(pubsub.topicCount("channel"), 0);
  assert.equal(pubsub.subscribe("pattern", ["x*"], new Listener()), undefined);
  assert.equal(publish({ pubsub } as Peer, long, ""), 0);
});

test("a subscription is confirmed only when those before it are known, too", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  await peers.pass(10);
  const names = Array.from({ length: 10_000 }, (_, i) => `c${i}`);
  const earlier = first.pubsub.subscribe("channel", names, new Listener());
  await listen(peers, first, "channel", "c3000");
  assert.equal(second.pubsub.topicCount("channel"), names.length);
  await earlier;
});

test("at the limit of a node's names, clients can still join those that it has", {
  skip: IN_SHORT_RUNS,
}, () => {
  const { pubsub } = new Peers(1).nodes[0];
  const names = Array.from({ length: 1_000_000 }, (_, i) => `${i}`);
  assert.equal(pubsub.subscribe("channel", names, new Listener()), undefined);
  assert.equal(pubsub.subscribe("channel", ["7"], new Listener()), undefined);
  assert.throws(() => pubsub.subscribe("channel", ["8", "new"], new Listener()), /at most 1000000/);
  assert.deepEqual([pubsub.subscriberCount("channel", "7"), pubsub.subscriberCount("channel", "8")], [2, 1]);
});

/** So many subscribers of `news`. Returns the last. */
async function crowdOn(peers: Peers, peer: Peer, count: number): Promise<Listener> {
  const subscribe = () => peer.pubsub.subscribe("channel", ["news"], { onMessage: () => true });
  const confirmed = Array.from({ length: count - 1 }, subscribe).at(-1);
  await peers.pass(10);
  await confirmed;
  return await listen(peers, peer, "channel", "news");
}

test("a burst from another node reaches many subscribers over many turns, in its order", async () => {
  const peers = new Peers();
  const [first, second] = peers.nodes;
  const { got } = await crowdOn(peers, second, 1_000);
  const texts = Array.from({ length: 500 }, (_, i) => `${i}`);
  for (const text of texts) publish(first, "news", text);
  await peers.world.run(1_000, () => peers.underWayBytes === 0);
  assert.ok(got.length < 100, `${got.length} messages were handed out as they came`);
  await peers.pass(1_000);
  assert.deepEqual(
    got,
    texts.map((text) => `news: ${text}`),
  );
});

test("a burst from another node reaches a single subscriber over many turns, too", async () => {
  const peers = new Peers(2);
  const [first, second] = peers.nodes;
  const { got } = await listen(peers, second, "channel", "news");
  second.process.turnGapMs = 50;
  for (let i = 0; i < 10_000; i += 1) publish(first, "news", "x");
  await peers.pass(10);
  assert.ok(got.length < 2_000, `${got.length} messages were handed out as they came`);
  await peers.pass(1_000);
  assert.equal(got.length, 10_000);
});

for (const sizeBytes of [100_000, 128 * 1024]) {
  test(`no more than a window of messages of ${sizeBytes} bytes waits at a node that is slow to hand them out`, async () => {
    const peers = new Peers();
    const [first, second] = peers.nodes;
    const { got } = await crowdOn(peers, second, WORK_A_TURN);
    second.process.turnGapMs = 50;
    for (let i = 0; i < 60; i += 1) publish(first, "news", "x".repeat(sizeBytes));
    await peers.world.run(10_000, () => got.length >= 5);
    peers.deaf.add(`${first.id}>${second.id}`);
    await peers.pass(10_000);
    assert.ok(got.length > 5 && got.length <= 5 + 12, `${got.length} have arrived`);
  });
}
