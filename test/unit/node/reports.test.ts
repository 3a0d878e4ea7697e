/** A timer behind a node's stop would keep its program running, and report from closed storage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reports, type ReportsParts } from "../../../src/node/reports.js";
import { HandClock } from "../../support/hand-clock.js";

test("a stop clears the timer of a report that is due, and none is set afterwards", () => {
  const clock = new HandClock();
  // No report is made, so nothing else is asked.
  const reports = new Reports({ clock, notifications: { follow() {} } } as unknown as ReportsParts);
  reports.reportSoon();
  assert.equal(clock.pendingTimers, 1);
  reports.stop();
  assert.equal(clock.pendingTimers, 0);

  const idle = new Reports({ clock, notifications: { follow() {} } } as unknown as ReportsParts);
  idle.stop();
  idle.leave();
  assert.equal(clock.pendingTimers, 0);
});
