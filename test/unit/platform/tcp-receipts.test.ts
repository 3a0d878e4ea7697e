import assert from "node:assert/strict";
import { test } from "node:test";
import { Receipts } from "../../../src/platform/tcp-receipts.js";

const MIB = 1024 * 1024;

/** A sender that has megabytes without end. */
class Line {
  nowMs = 0;
  readonly receipts = new Receipts({ monotonicMs: () => this.nowMs, atTurnEnd: (run) => run() });

  idle(wayMs: number, pings = 1): this {
    for (let i = 0; i < pings; i += 1) {
      this.receipts.onPing();
      this.nowMs += wayMs;
      this.receipts.onPong();
    }
    return this;
  }

  /** Sends 200 MiB. Of the second half: which part of the time the line was used, and the longest wait before it. */
  send(wayMs: number, mibMs: number): { usedPart: number; queuedMs: number } {
    const pongsMs: number[] = [];
    let [isOpen, freeMs, halfMs, queuedMs] = [true, 0, 0, 0];
    const open = () => (isOpen = true);
    for (let sent = 0; sent < 200 || pongsMs.length > 0; ) {
      if (isOpen && sent < 200) {
        freeMs = Math.max(freeMs, this.nowMs) + mibMs;
        if (++sent === 100) [halfMs, queuedMs] = [freeMs, 0];
        queuedMs = Math.max(queuedMs, freeMs - this.nowMs);
        pongsMs.push(freeMs + wayMs);
        this.receipts.onSent(MIB);
        this.receipts.onPing();
        isOpen = this.receipts.drain(open);
      } else {
        this.nowMs = pongsMs.shift() ?? assert.fail("it waits for nothing");
        this.receipts.onPong();
      }
    }
    return { usedPart: (100 * mibMs) / (freeMs - halfMs), queuedMs };
  }
}

test("a narrow line is used, and stays short, also when it was wide before", () => {
  const line = new Line().idle(1);
  line.send(1, 1);
  assert.deepEqual(line.send(1, 84), { usedPart: 1, queuedMs: 167 });
});

test("a far line is filled, also when it was near before", () => {
  const { usedPart, queuedMs } = new Line().idle(1).idle(200, 20).send(200, 10);
  assert(usedPart > 0.8 && queuedMs < 400, `${usedPart} used, ${queuedMs} ms queued`);
});

test("so is a far one where a round takes longer to cross than a near one may queue", () => {
  assert(new Line().idle(300).send(300, 168).usedPart > 0.85);
});

test("a sender waits for what was sent before it, not since", (t) => {
  const { receipts } = new Line();
  const onDrained = t.mock.fn();
  receipts.onSent(2 * MIB);
  receipts.onPing();
  assert.equal(receipts.drain(onDrained), false);
  receipts.onSent(50 * MIB);
  receipts.onPong();
  assert.equal(onDrained.mock.callCount(), 1);
});
