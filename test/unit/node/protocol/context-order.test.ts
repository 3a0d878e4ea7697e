/** The order of one connection's commands: what may run side by side, and what waits for what. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { groupId } from "../../../../src/core/ids.js";
import {
  type Claim,
  type CommandKind,
  ContextOrder,
  type SlotsKind,
} from "../../../../src/node/protocol/context-order.js";

const takesSlots = (kind: CommandKind): kind is SlotsKind => kind.startsWith("slots") || kind === "query";

/** Commands by number; the test says when each is answered. */
class Pipeline {
  readonly order = new ContextOrder();
  readonly started: number[] = [];
  readonly underWay = new Set<number>();
  readonly kinds: CommandKind[] = [];
  readonly slots: number[] = [];
  /** Of the commands that take their slots. */
  readonly claims: (Claim | undefined)[] = [];

  /** `slot`: the only one that it is about. `isOfSeveral`: a read that counts as one of several values all the same. */
  submit(kind: CommandKind, slot = 0, isOfSeveral = false): void {
    const number = this.kinds.length;
    this.kinds.push(kind);
    this.slots.push(slot);
    const holdsWrites = isOfSeveral || kind === "slots-write";
    this.claims.push(takesSlots(kind) ? { kind, slots: new Set([slot]), holdsWrites } : undefined);
    if (this.order.tryStart(kind, slot)) this.#onStart(number);
    else this.order.defer({ kind, slots: slot, sizeBytes: 1, start: () => this.#onStart(number) });
  }

  finish(number: number): void {
    assert(this.underWay.delete(number), `${number} is not under way`);
    const claim = this.claims[number];
    if (claim === undefined) this.order.finish(this.kinds[number]);
    else this.order.release(claim);
  }

  #onStart(number: number): void {
    this.started.push(number);
    this.underWay.add(number);
    const claim = this.claims[number];
    if (claim !== undefined) this.order.claim(claim);
  }
}

/** Whether a command may be under way beside others that came before it, of other slots if the earlier has taken slots. */
const COMMUTE: Readonly<Record<CommandKind, readonly CommandKind[]>> = {
  read: ["read", "write", "slots-read", "query"],
  write: ["read", "write", "slots-read", "query", "wide-write"],
  "slots-read": ["read", "write", "slots-read", "query", "wide-read"],
  "slots-write": ["read", "write", "slots-read", "slots-write", "query"],
  query: ["read", "write", "slots-read", "query", "wide-read"],
  "wide-write": ["read", "write", "wide-write"],
  "wide-read": ["slots-read", "query", "wide-read"],
  script: ["script"],
  alone: [],
};
const KINDS = Object.keys(COMMUTE) as CommandKind[];

test("commands on one partition never wait for each other", () => {
  const pipeline = new Pipeline();
  for (const kind of ["write", "read", "write", "read", "read", "write"] as const) pipeline.submit(kind);
  assert.deepEqual(pipeline.started, [0, 1, 2, 3, 4, 5]);
});

test("what has no place in a partition waits for what has, and the other way round", () => {
  const pipeline = new Pipeline();
  for (const kind of ["write", "read", "wide-read", "read", "write"] as const) pipeline.submit(kind);
  assert.deepEqual(pipeline.started, [0, 1]);
  pipeline.finish(0);
  pipeline.finish(1);
  assert.deepEqual(pipeline.started, [0, 1, 2]);
  pipeline.finish(2);
  assert.deepEqual(pipeline.started, [0, 1, 2, 3, 4]);
});

test("a read of one value that knows its slots keeps up nothing but what is about its slots", () => {
  const pipeline = new Pipeline();
  pipeline.submit("write", 1);
  pipeline.submit("slots-read", 1);
  pipeline.submit("write", 2);
  pipeline.submit("read", 2);
  assert.deepEqual(pipeline.started, [0, 1, 2, 3], "it waits for writes by itself");
  pipeline.submit("write", 1);
  pipeline.submit("write", 2);
  assert.deepEqual(pipeline.started, [0, 1, 2, 3], "what comes behind one that waits does not pass it");
  pipeline.finish(1);
  assert.deepEqual(pipeline.started, [0, 1, 2, 3, 4, 5]);
});

test("a read of several values keeps up writes of all slots, and no reads of others", () => {
  const pipeline = new Pipeline();
  pipeline.submit("slots-read", 1, true);
  pipeline.submit("read", 2);
  pipeline.submit("write", 3);
  assert.deepEqual(pipeline.started, [0, 1]);
  pipeline.finish(0);
  assert.deepEqual(pipeline.started, [0, 1, 2]);
});

test("a slots write goes on when all reads before it are answered, whatever their slots", () => {
  const pipeline = new Pipeline();
  const kinds = ["read", "query", "slots-read", "slots-write"] as const;
  for (const [slot, kind] of kinds.entries()) pipeline.submit(kind, slot);
  let runs = 0;
  pipeline.order.afterReads(() => (runs += 1));
  const runsAfter = (number: number) => {
    pipeline.finish(number);
    return runs;
  };
  assert.deepEqual([0, 1, 2, 3].map(runsAfter), [0, 0, 1, 1]);
});

test("a read of the same slot does not pass a read that knows its slots, also where that waits itself", () => {
  const pipeline = new Pipeline();
  for (const kind of ["wide-write", "slots-read", "read"] as const) pipeline.submit(kind, 1);
  assert.deepEqual(pipeline.started, [0]);
  pipeline.finish(0);
  assert.deepEqual(pipeline.started, [0, 1]);
  pipeline.finish(1);
  assert.deepEqual(pipeline.started, [0, 1, 2]);
});

test("what runs alone waits for everything before it, and everything after it waits", () => {
  const pipeline = new Pipeline();
  for (const kind of ["alone", "alone", "read"] as const) pipeline.submit(kind);
  assert.deepEqual(pipeline.started, [0]);
  pipeline.finish(0);
  assert.deepEqual(pipeline.started, [0, 1]);
  pipeline.finish(1);
  assert.deepEqual(pipeline.started, [0, 1, 2]);
});

test("the last write to a partition counts until all writes of the context are answered", () => {
  const order = new ContextOrder();
  const [group, other] = [groupId(1), groupId(2)];
  assert(order.tryStart("write"));
  order.noteWrite(group, 7);
  assert.equal(order.openWrite(group), 7);
  assert.equal(order.openWrite(other), 0);
  order.finish("write");
  assert.equal(order.openWrite(group), 0);
  assert.equal(order.lastWrite(group), 7);
});

test("very many commands that are answered at once when they start do not overflow the stack", () => {
  const order = new ContextOrder();
  assert(order.tryStart("alone"));
  let answered = 0;
  for (let i = 0; i < 100_000; i += 1) {
    const kind = KINDS[i % KINDS.length];
    const start = () => {
      answered += 1;
      order.finish(kind);
    };
    order.defer({ kind, sizeBytes: 1, start });
  }
  order.finish("alone");
  assert.equal(answered, 100_000);
  assert(order.tryStart("alone"), "nothing is left under way");
});

test("whatever is sent and however it is answered, each starts once and in order, beside those alone that it may", () => {
  const command = fc.record({
    kind: fc.constantFrom<CommandKind>(...KINDS),
    slot: fc.nat({ max: 1 }),
    isOfSeveral: fc.boolean(),
  });
  const step = fc.oneof(command, fc.record({ finish: fc.nat() }));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const pipeline = new Pipeline();
      const finishOne = (choice: number) => {
        const open = [...pipeline.underWay];
        if (open.length > 0) pipeline.finish(open[choice % open.length]);
      };
      const check = () => {
        const { kinds, slots, claims, started, underWay, order } = pipeline;
        const isTaken = (later: number, earlier: number) =>
          (kinds[later] === "write" && claims[earlier]?.holdsWrites === true) ||
          (slots[later] === slots[earlier] &&
            kinds[later] !== "wide-read" &&
            kinds[later] !== "query" &&
            takesSlots(kinds[earlier]));
        for (const later of underWay) {
          for (const earlier of underWay) {
            const commute = COMMUTE[kinds[later]].includes(kinds[earlier]) && !isTaken(later, earlier);
            const isRight = earlier >= later || commute;
            assert(isRight, `${kinds[later]} beside an earlier ${kinds[earlier]}`);
          }
        }
        assert.deepEqual(
          started,
          [...started].sort((a, b) => a - b),
          "nothing passes what waits",
        );
        assert.equal(order.keptBytes, kinds.length - started.length);
      };
      for (const each of steps) {
        if ("finish" in each) finishOne(each.finish);
        else pipeline.submit(each.kind, each.slot, each.isOfSeveral);
        check();
      }
      while (pipeline.underWay.size > 0) {
        finishOne(0);
        check();
      }
      assert.equal(pipeline.started.length, pipeline.kinds.length);
    }),
  );
});
