import assert from "node:assert/strict";
import { test } from "node:test";
import { planBatches } from "../../support/job-queue/jobs.js";
import { Ledger, type StoredCompletion } from "../../support/job-queue/ledger.js";

interface Told {
  readonly stalls?: number;
  readonly failedAttempts?: number;
  readonly isAcknowledged?: boolean;
}

/** What is found about one job that was added. Its runs are numbered from 1. */
function findings(runs: readonly Told[], stored?: StoredCompletion): string[] {
  const ledger = new Ledger();
  ledger.onAdded(["job"]);
  for (const { stalls = 0, failedAttempts = 0, isAcknowledged = false } of runs) {
    const number = ledger.onRun("job", { jobId: "id", stalls, failedAttempts });
    if (isAcknowledged) ledger.onCompletionAcknowledged(number);
  }
  const verdict = ledger.judge(new Map(stored === undefined ? [] : [["id", stored]]));
  return Object.entries(verdict).flatMap(([finding, names]) => (names.length > 0 ? [finding] : []));
}

const ACKNOWLEDGED = { isAcknowledged: true };
const FIRST = { runNumber: 1, attempts: 1 };
const SECOND = { runNumber: 2, attempts: 1 };

test("a job is completed when the store says so, also when the answer to the worker was lost", () => {
  assert.deepEqual(findings([ACKNOWLEDGED], FIRST), ["completed"]);
  assert.deepEqual(findings([{}], FIRST), ["completed"]);
  assert.deepEqual(findings([{ stalls: 1, ...ACKNOWLEDGED }], FIRST), ["completed"]);
});

test("a job that nobody knows to have completed is lost", () => {
  assert.deepEqual(findings([]), ["lost"]);
  assert.deepEqual(findings([{}]), ["lost"]);
});

test("an acknowledged completion that the store does not have is forgotten", () => {
  assert.deepEqual(findings([ACKNOWLEDGED]), ["forgotten"]);
  const again = { stalls: 1, ...ACKNOWLEDGED };
  assert.deepEqual(findings([ACKNOWLEDGED, again], SECOND), ["completed", "forgotten", "duplicated"]);
});

test("a second run is BullMQ's own when the store has counted a stall or a failed attempt", () => {
  assert.deepEqual(findings([{}, { stalls: 1 }], SECOND), ["completed", "stalled"]);
  assert.deepEqual(findings([{}, { failedAttempts: 1 }], { ...SECOND, attempts: 2 }), [
    "completed",
    "retried",
  ]);
});

test("any other second run or completion is the store's fault", () => {
  assert.deepEqual(findings([{}, ACKNOWLEDGED], SECOND), ["completed", "duplicated"]);
  assert.deepEqual(findings([{}, { stalls: 1 }], FIRST), ["completed", "duplicated"]);
  assert.deepEqual(findings([ACKNOWLEDGED], { ...FIRST, attempts: 2 }), ["completed", "duplicated"]);
});

test("a plan has exactly as many jobs as were asked for, each with a name of its own", () => {
  for (const jobs of [1, 6, 7, 100, 103, 250]) {
    const names = planBatches(jobs).flatMap((batch) => batch.names);
    assert.deepEqual([names.length, new Set(names).size], [jobs, jobs]);
  }
});
