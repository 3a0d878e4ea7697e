import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  ClusterClock,
  GONE_BACK_AFTER_MS,
  HELD_WITHIN_MS,
  STALE_AFTER_MS,
} from "../../../src/core/cluster-clock.js";
import { nodeId } from "../../../src/core/ids.js";

const NOW = Date.UTC(2031, 4, 1, 12);
const HOUR_MS = 3_600_000;

/** A node whose clock is off, and what it was told of others. */
class Node {
  readonly said: string[] = [];
  readonly clock: ClusterClock;
  #elapsedMs = 0;
  #offMs: number;

  constructor(offMs = 0) {
    this.#offMs = offMs;
    this.clock = new ClusterClock({
      wallMs: () => this.trueMs + this.#offMs,
      monotonicMs: () => 777 + this.#elapsedMs,
      onHeld: (aheadMs) => this.said.push(`held, ${aheadMs} ms ahead`),
      onReleased: () => this.said.push("released"),
    });
  }

  get trueMs(): number {
    return NOW + this.#elapsedMs;
  }

  /** How far what it calls now is off. */
  get offMs(): number {
    return this.clock.nowMs() - this.trueMs;
  }

  jump(byMs: number): void {
    this.#offMs += byMs;
  }

  pass(ms: number): void {
    this.#elapsedMs += ms;
  }

  hear(node: string, offMs: number): void {
    this.clock.onHeard(nodeId(node), this.trueMs + offMs);
  }
}

test("a node that has heard of no other has its own clock", () => {
  const node = new Node(5 * HOUR_MS);
  assert.equal(node.offMs, 5 * HOUR_MS);
  node.jump(-9 * HOUR_MS);
  assert.equal(node.offMs, -4 * HOUR_MS);
  assert.deepEqual(node.said, []);
});

test("of two clocks the earlier counts", () => {
  const ahead = new Node(HOUR_MS);
  ahead.hear("n2", 0);
  assert.equal(ahead.offMs, 0);
  const behind = new Node(0);
  behind.hear("n2", HOUR_MS);
  assert.equal(behind.offMs, 0);
});

test("of three clocks the one that is hours off is overruled, whichever it is", () => {
  for (const sign of [1, -1]) {
    const wrong = new Node(sign * 5 * HOUR_MS);
    wrong.hear("n2", 20);
    wrong.hear("n3", -10);
    assert.equal(wrong.offMs, sign > 0 ? 20 : -10);
    const right = new Node(0);
    right.hear("n2", sign * 5 * HOUR_MS);
    right.hear("n3", -10);
    assert.equal(right.offMs, 0);
    assert.deepEqual(right.said, []);
  }
});

test("of five clocks two that are hours off are overruled", () => {
  const node = new Node(-HOUR_MS);
  node.hear("n2", -2 * HOUR_MS);
  node.hear("n3", 5);
  node.hear("n4", 0);
  node.hear("n5", 1);
  assert.equal(node.offMs, 0);
});

test("what is called now is within half a second of the median: the own clock if that is, and the median if that is far off", () => {
  const offs = fc.oneof(fc.integer({ min: -2000, max: 2000 }), fc.integer({ min: -1e8, max: 1e8 }));
  fc.assert(
    fc.property(offs, fc.array(offs, { maxLength: 8 }), (own, others) => {
      const node = new Node(own);
      for (const [i, off] of others.entries()) node.hear(`n${i}`, off);
      const sorted = [own, ...others].toSorted((a, b) => a - b);
      const median = sorted[Math.floor((sorted.length - 1) / 2)];
      const apartMs = Math.abs(own - median);
      assert.ok(Math.abs(node.offMs - median) <= HELD_WITHIN_MS);
      if (apartMs <= HELD_WITHIN_MS) assert.equal(node.offMs, own);
      if (apartMs >= 2 * HELD_WITHIN_MS) assert.equal(node.offMs, median);
    }),
  );
});

test("a clock that drifts away makes no jump in what is called now", () => {
  for (const sign of [1, -1]) {
    const node = new Node(0);
    node.hear("n2", 0);
    node.hear("n3", 0);
    for (let ms = 0; ms < 3 * HELD_WITHIN_MS; ms += 1) {
      const beforeMs = node.offMs;
      node.jump(sign);
      assert.ok(Math.abs(node.offMs - beforeMs) <= 1);
    }
  }
});

test("a clock that jumps is held at once, follows its old way, and is told of once", () => {
  const node = new Node(3);
  node.hear("n2", 0);
  node.hear("n3", 10);
  assert.equal(node.offMs, 3);
  node.jump(HOUR_MS);
  assert.equal(node.offMs, 10);
  node.pass(60_000);
  assert.equal(node.offMs, 10);
  node.jump(-HOUR_MS);
  assert.equal(node.offMs, 3);
  assert.deepEqual(node.said, [`held, ${HOUR_MS - 7} ms ahead`, "released"]);
});

test("a node that stood still at its start, and so heard the first reports late, says nothing of its clock", () => {
  const node = new Node(0);
  for (const lateMs of [800, 0]) {
    node.hear("n2", -lateMs);
    node.hear("n3", -lateMs);
    assert.equal(node.offMs === 0, lateMs === 0);
    node.pass(500);
  }
  assert.deepEqual(node.said, []);
});

test("the latest that was heard of a node counts", () => {
  const node = new Node(0);
  node.hear("n2", -HOUR_MS);
  node.hear("n2", 0);
  assert.equal(node.offMs, 0);
  assert.equal(node.clock.others, 1);
});

test("what comes late to a node that stood still does not make its clock wrong", () => {
  const node = new Node(0);
  const hearBoth = (offMs: number) => {
    node.hear("n2", offMs);
    node.hear("n3", offMs);
    assert.equal(node.offMs, 0);
  };
  for (let silentMs = 8_000; silentMs > 0; silentMs -= 4_000) {
    hearBoth(0);
    node.pass(silentMs);
    for (let lateMs = silentMs; lateMs > 500; lateMs -= 500) hearBoth(-lateMs);
    node.pass(200);
    hearBoth(-3);
  }
  assert.deepEqual(node.said, []);
});

test("clocks that have gone back are believed when nothing else has been heard for two seconds", () => {
  const node = new Node(0);
  const hearBoth = () => {
    node.hear("n2", -HOUR_MS);
    node.hear("n3", -HOUR_MS - 10);
  };
  node.hear("n2", 0);
  node.hear("n3", 0);
  for (let ms = 0; ms < GONE_BACK_AFTER_MS; ms += 500) {
    hearBoth();
    assert.equal(node.offMs, 0);
    node.pass(500);
  }
  hearBoth();
  assert.equal(node.offMs, -HOUR_MS);
});

test("that messages took a little longer before does not put that off", () => {
  const node = new Node(0);
  node.hear("n2", 0);
  for (let ms = 0; ms < 1_500; ms += 500) {
    node.pass(500);
    node.hear("n2", -2);
  }
  for (let ms = 0; ms <= GONE_BACK_AFTER_MS; ms += 500) {
    node.hear("n2", -HOUR_MS);
    if (ms < GONE_BACK_AFTER_MS) node.pass(500);
  }
  assert.equal(node.offMs, -HOUR_MS);
});

test("what was heard long ago says nothing any more", () => {
  const node = new Node(0);
  node.hear("n2", -HOUR_MS);
  node.pass(STALE_AFTER_MS / 2);
  node.hear("n3", -HOUR_MS);
  assert.equal(node.offMs, -HOUR_MS);
  node.pass(STALE_AFTER_MS / 2);
  assert.equal(node.offMs, -HOUR_MS);
  assert.equal(node.clock.others, 1);
  node.pass(STALE_AFTER_MS / 2);
  assert.equal(node.offMs, 0);
  assert.deepEqual(node.said, [`held, ${HOUR_MS} ms ahead`, "released"]);
});

test("a time that is none is not listened to", () => {
  const node = new Node(0);
  node.clock.onHeard(nodeId("n2"), Number.NaN);
  node.clock.onHeard(nodeId("n2"), Number.NEGATIVE_INFINITY);
  assert.equal(node.offMs, 0);
});

test("a clock that another node relays counts, until it is as old there", () => {
  const teller = new Node(0);
  const told = new Node(-HOUR_MS);
  teller.hear("n3", 0);
  for (const node of [teller, told]) node.pass(STALE_AFTER_MS / 2);
  told.hear("n1", 0);
  assert.equal(told.offMs, -HOUR_MS);
  for (const clock of teller.clock.relay()) told.clock.onRelayed(clock);
  assert.equal(told.offMs, 0);
  told.pass(STALE_AFTER_MS / 2);
  assert.equal(told.offMs, -HOUR_MS);
});

test("of its tellings the quickest counts, and none against what the node itself has said", () => {
  const node = new Node(-HOUR_MS);
  const relay = (offMs: number) => node.clock.onRelayed([nodeId("n3"), node.trueMs + offMs, 0]);
  node.hear("n1", 0);
  for (const lateMs of [5_000, 2_000, 3_000]) relay(-lateMs);
  assert.equal(node.offMs, -2_000);
  node.hear("n3", -1_500);
  relay(0);
  assert.equal(node.offMs, -1_500);
});
