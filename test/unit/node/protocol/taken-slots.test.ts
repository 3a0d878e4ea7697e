import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ANY_SLOT, TakenSlots } from "../../../../src/node/protocol/taken-slots.js";

const SLOTS = [0, 1, 2, 3];

test("a slot is taken while any command is under way that is about it, in whatever order they end", () => {
  const step = fc.oneof(fc.subarray(SLOTS), fc.nat());
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const taken = new TakenSlots();
      const underWay: ReadonlySet<number>[] = [];
      for (const one of steps) {
        if (typeof one !== "number") taken.take((underWay[underWay.length] = new Set(one)));
        else if (underWay.length > 0) taken.giveBack(underWay.splice(one % underWay.length, 1)[0]);
        const expected = SLOTS.filter((slot) => underWay.some((slots) => slots.has(slot)));
        assert.deepEqual(
          SLOTS.filter((slot) => taken.hasAny(slot)),
          expected,
        );
        assert.equal(taken.hasAny(ANY_SLOT), expected.length > 0);
        assert.equal(
          taken.hasAny(new Set([0, 1])),
          expected.some((slot) => slot < 2),
        );
      }
    }),
  );
});
