/** Who waits for company, and for how long: with clients that send upon answers, and with others. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Gathering } from "../../../../src/node/requests/gathering.js";
import { HandClock } from "../../../support/hand-clock.js";

const USUAL_MIN = 32;
const ROUND_MS = 3;

/** A node whose rounds take `ROUND_MS`, millisecond by millisecond. */
class Node {
  readonly #clock = new HandClock();
  readonly #gathering = new Gathering(USUAL_MIN, this.#clock, () => undefined);
  #nowMs = 0;
  /** When each has come. */
  #gathered: number[] = [];
  #rounds: { readonly size: number; readonly overMs: number }[] = [];
  readonly sizes: number[] = [];
  readonly waitsMs: number[] = [];

  /** So many commands come. Returns how many are answered. */
  step(commands: number): number {
    this.#nowMs += 1;
    this.#clock.advance(1);
    const answered = this.#rounds[0]?.overMs === this.#nowMs ? (this.#rounds.shift()?.size ?? 0) : 0;
    for (let i = 0; i < commands; i += 1) this.#gathered.push(this.#nowMs);
    const size = this.#gathered.length;
    const underWay = this.#rounds.reduce((sum, round) => sum + round.size, size);
    if (this.#gathering.mustWait(size, underWay) || size === 0) return answered;
    this.#gathering.onLeft(size);
    this.#rounds.push({ size, overMs: this.#nowMs + ROUND_MS });
    this.sizes.push(size);
    for (const cameMs of this.#gathered.splice(0)) this.waitsMs.push(this.#nowMs - cameMs);
    return answered;
  }

  /** A program keeps so many commands under way, and sends `perMs` at most. */
  serve(atOnce: number, perMs: number, forMs: number): void {
    let toSend = atOnce;
    for (let ms = 0; ms < forMs; ms += 1) {
      const sent = Math.min(toSend, perMs);
      toSend += this.step(sent) - sent;
    }
  }
}

test("the commands of a program that sends upon answers leave together", () => {
  const node = new Node();
  node.serve(200, 50, 2000);
  assert.ok(Math.min(...node.sizes.slice(-50)) >= 150, String(node.sizes.slice(-50)));
});

test("few commands wait for nothing", () => {
  const node = new Node();
  node.serve(USUAL_MIN - 1, 5, 2000);
  assert.deepEqual(new Set(node.waitsMs), new Set([0]));
});

test("commands that come at their own pace seldom wait, and never for longer than two rounds after the last", () => {
  const node = new Node();
  for (let ms = 0; ms < 300_000; ms += 1) node.step(20);
  const waited = node.waitsMs.filter((waitMs) => waitMs > 0);
  assert.ok(waited.length < 0.03 * node.waitsMs.length, `${waited.length} of ${node.waitsMs.length}`);
  assert.ok(waited.every((waitMs) => waitMs <= 3 * ROUND_MS));
});

test("after a second without commands, a program's commands leave together whatever came before", () => {
  const node = new Node();
  for (let ms = 0; ms < 41_100; ms += 1) node.step(ms < 40_000 ? 20 : 0);
  node.serve(200, 50, 1000);
  assert.ok(Math.min(...node.sizes.slice(-50)) >= 150, String(node.sizes.slice(-50)));
});

test("when the others have gone, a client that is left waits once at most", () => {
  const node = new Node();
  node.serve(200, 50, 2000);
  while (node.step(0) === 0);
  node.step(1);
  while (node.step(0) === 0);
  node.waitsMs.length = 0;
  node.serve(1, 1, 200);
  assert.deepEqual(new Set(node.waitsMs), new Set([0]));
});

test("a round that is never answered keeps the next up for 15 ms", () => {
  const clock = new HandClock();
  let timeouts = 0;
  const gathering = new Gathering(USUAL_MIN, clock, () => (timeouts += 1));
  for (let round = 0; round < 30; round += 1) {
    gathering.mustWait(100, 100);
    gathering.onLeft(100);
  }
  assert.equal(gathering.mustWait(1, 101), true);
  clock.advance(14);
  assert.equal(gathering.mustWait(2, 102), true);
  clock.advance(1);
  assert.deepEqual([timeouts, gathering.mustWait(2, 102)], [1, false]);
  gathering.onLeft(2);
  assert.equal(clock.pendingTimers, 0);
});

test("nobody waits for those who were there a second ago", () => {
  const clock = new HandClock();
  const gathering = new Gathering(USUAL_MIN, clock, () => undefined);
  for (let round = 0; round < 30; round += 1) {
    gathering.mustWait(100, 100);
    gathering.onLeft(100);
  }
  clock.advance(1001);
  for (let round = 0; round < 2; round += 1) {
    assert.equal(gathering.mustWait(1, 1), false);
    gathering.onLeft(1);
  }
});
