/** The map in the order of use, beside a `Map` whose keys are deleted and set again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { RecentlyUsed } from "../../../src/core/recently-used.js";

test("keys come in the order of their last use, also while they are deleted", () => {
  const steps = fc.array(fc.tuple(fc.constantFrom("use", "use", "use", "delete", "thin"), fc.nat(6)));
  fc.assert(
    fc.property(steps, (all) => {
      const used = new RecentlyUsed<number, string>();
      const model = new Map<number, string>();
      for (const [step, key] of all) {
        if (step === "use") {
          used.use(key, `of ${key}`);
          model.delete(key);
          model.set(key, `of ${key}`);
        }
        for (const map of step === "use" ? [] : [used, model]) {
          for (const [each] of map) if (step === "thin" ? each <= key : each === key) map.delete(each);
        }
        assert.deepEqual([[...used], used.size, used.get(key)], [[...model], model.size, model.get(key)]);
      }
    }),
  );
});
