import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DenialLog } from "../../../../src/server/access/denial-log.js";
import { HandClock } from "../../../support/hand-clock.js";

function deny(log: DenialLog, ...objects: string[]): void {
  for (const object of objects)
    log.add({ reason: "key", context: "toplevel", object, user: "app", client: "" });
}

const shown = (log: DenialLog, count = 1_000): string[] =>
  log.latest(count).map((entry) => `${entry.object}×${entry.count}`);

describe("the log of denials", () => {
  it("keeps the latest, and what it has dropped stays so when it may be longer", () => {
    const log = new DenialLog(new HandClock());
    log.lengthMax = 3;
    deny(log, "a", "b", "c", "d", "b");
    assert.deepEqual([shown(log), shown(log, 1), shown(log, 0)], [["b×2", "d×1", "c×1"], ["b×2"], []]);
    log.lengthMax = 10;
    deny(log, "a");
    assert.deepEqual(shown(log), ["a×1", "b×2", "d×1", "c×1"]);
    log.lengthMax = 0;
    deny(log, "a");
    assert.deepEqual(shown(log), []);
  });

  it("searches only its latest 128 entries for the same denial", () => {
    const log = new DenialLog(new HandClock());
    log.lengthMax = 1_000;
    deny(log, ...Array.from({ length: 129 }, (_, i) => `k${i}`), "k1", "k0");
    assert.deepEqual(shown(log, 2), ["k0×1", "k1×2"]);
  });
});
