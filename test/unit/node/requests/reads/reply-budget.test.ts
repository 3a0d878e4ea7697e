/** Large answers are spread over turns, and their owners take turns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Slice } from "../../../../../src/commands/reply.js";
import { allocOwnBytes } from "../../../../../src/core/bytes.js";
import { ReplyBudget } from "../../../../../src/node/requests/reads/reply-budget.js";

const MEGABYTE = 1024 * 1024;
const LARGE = new Slice(allocOwnBytes(MEGABYTE), 0, MEGABYTE);
const SHORT = new Slice(allocOwnBytes(64), 0, 64);

/** Owners that read large values, and what each turn answers. */
class Turns {
  readonly budget = new ReplyBudget({ after: (_, run) => this.#due.push(run), monotonicMs: () => 0 });
  answered: string[] = [];
  #due: (() => void)[] = [];

  read(owner: object, name: string): void {
    if (this.budget.mayRead(owner)) this.#answer(owner, name);
    else this.budget.putOff(owner, () => this.#answer(owner, name));
  }

  #answer(owner: object, name: string): void {
    if (this.budget.mayAnswer(LARGE)) this.answered.push(name);
    else this.budget.putOff(owner, () => this.#answer(owner, name));
  }

  /** What the turn has answered; then the next begins. */
  next(): string[] {
    const { answered } = this;
    this.answered = [];
    for (const run of this.#due.splice(0)) run();
    return answered;
  }
}

test("a turn answers a megabyte, and the owners of what is put off take turns", () => {
  const turns = new Turns();
  const [a, b] = [{}, {}];
  for (const name of ["a1", "a2", "a3", "a4"]) turns.read(a, name);
  for (const name of ["b1", "b2"]) turns.read(b, name);
  const seen = Array.from({ length: 7 }, () => turns.next());
  assert.deepEqual(seen, [["a1"], ["a2"], ["b1"], ["a3"], ["b2"], ["a4"], []]);
});

test("short answers are given in any turn, but not past what their owner has put off", () => {
  const turns = new Turns();
  const [a, b] = [{}, {}];
  for (const name of ["a1", "a2"]) turns.read(a, name);
  assert(!turns.budget.mayRead(a));
  assert(turns.budget.mayRead(b));
  assert(turns.budget.mayAnswer(SHORT));
  turns.next();
  turns.next();
  assert(turns.budget.mayRead(a));
});

test("what many owners read in vain is bounded, too", () => {
  const turns = new Turns();
  let reads = 0;
  for (let i = 0; i < 100; i += 1) {
    const owner = {};
    if (turns.budget.mayRead(owner)) reads += 1;
    turns.read(owner, `${i}`);
  }
  assert.equal(reads, 8);
  const answered = Array.from({ length: 100 }, () => turns.next());
  assert.deepEqual(
    answered,
    answered.map((_, i) => [`${i}`]),
  );
});
