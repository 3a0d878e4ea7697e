import assert from "node:assert/strict";
import { test } from "node:test";
import { MergePace } from "../../../../src/node/eventual/replicas/merge-pace.js";
import { BackgroundWork } from "../../../../src/node/pacing/background-work.js";

class Loop {
  nowMs = 0;
  readonly timers = new Set<() => void>();
  readonly background = new BackgroundWork(this);

  monotonicMs(): number {
    return this.nowMs;
  }

  after(_: number, run: () => void): () => void {
    this.timers.add(run);
    return () => this.timers.delete(run);
  }

  /** Returns how long the background has run. */
  turn(foregroundMs: number): number {
    this.nowMs += foregroundMs;
    const beganMs = this.nowMs;
    for (const run of Array.from(this.timers)) if (this.timers.delete(run)) run();
    return this.nowMs - beganMs;
  }

  /** Steps of a millisecond, for ever. */
  addEndless(onStep?: () => void): void {
    const step = (): void => {
      this.nowMs += 1;
      onStep?.();
      this.background.add(step);
      this.background.add(step);
    };
    this.background.add(step);
  }
}

test("steps take turns, 5 ms of them at a time, until the work is closed", () => {
  const loop = new Loop();
  const ran: string[] = [];
  for (const name of "abc") loop.addEndless(() => ran.push(name));
  assert.deepEqual([loop.turn(0), loop.turn(0), ran.join("")], [5, 5, "abcabcabca"]);
  loop.background.close();
  loop.addEndless();
  assert.equal(loop.timers.size, 0);
});

test("beside a busy foreground they come to have as long as it, up to 100 ms", () => {
  const loop = new Loop();
  loop.addEndless();
  const settledMs = (foregroundMs: number) =>
    Array.from({ length: 30 }, () => loop.turn(foregroundMs)).at(-1);
  assert.deepEqual([loop.turn(40), ...[40, 300, 0].map(settledMs)], [10, 40, 100, 5]);
});

/** Two replicas with batches of 100 records without end. Returns what one write of the log admits. */
function endlessMerges(loop: Loop, batchMs: number): () => string {
  const pace = new MergePace(loop.background);
  const admitted: string[] = [];
  for (const name of "ab") {
    const admitTaken = (): number => {
      admitted.push(name);
      return 100;
    };
    pace.enqueue({ hasTaken: true, admitTaken });
  }
  return () => {
    pace.admit();
    pace.measure(100 * admitted.length, () => {
      loop.nowMs += batchMs * admitted.length;
    });
    return admitted.splice(0).join("");
  };
}

test("a write of the log takes as many batches of others as were merged in 5 ms, of each replica in turn", () => {
  const write = endlessMerges(new Loop(), 0.9);
  assert.deepEqual([write(), write(), write()], ["aba", "bab", "ababab"]);
});

test("a pause of the process within a merge raises what the next are expected to cost fourfold at most", () => {
  const loop = new Loop();
  const pace = new MergePace(loop.background);
  let admitted = 0;
  pace.measure(512, () => {
    loop.nowMs += 1_000;
  });
  pace.enqueue({ hasTaken: true, admitTaken: () => Math.sign(++admitted) });
  pace.admit();
  assert.equal(admitted, 63);
});

test("merges get twice the foreground's time, and neither they nor steps count as that", () => {
  const loop = new Loop();
  loop.addEndless();
  const write = endlessMerges(loop, 1);
  const rounds = Array.from({ length: 30 }, () => [loop.turn(20), write().length]);
  assert.deepEqual(rounds.at(-1), [20, 40]);
});
