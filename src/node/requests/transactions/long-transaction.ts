/**
 * A transaction that is too long for one turn of the event loop (docs/adr/0039, 0044). It has a round to itself, and runs slice by
 * slice on the round's draft. Others go on in between: what they change of its keys is noticed when it is committed.
 */
import { PARTITION_KEYS_MAX, TURN_WORK } from "../../../commands/transactions/bundle.js";
import { type StagedView, tooMuchToWrite } from "../../../commands/transactions/staged-view.js";
import type { Key } from "../../../core/bytes.js";
import { checked } from "../../../core/work.js";
import type { Clock } from "../../../ports/clock.js";
import type { Requests } from "../requests.js";
import { checkOrphan, type OrphanHost } from "./orphaned-scripts.js";
import { distinct, type QueuedTransaction } from "./queued-transaction.js";
import { notCarriedOut, RunLimit } from "./run-limit.js";
import { TornReads } from "./torn-reads.js";
import { joinParts, type Part } from "./transaction-parts.js";
import type { Step, TransactionStage } from "./transaction-stage.js";

const KEYS_MAX = 1_048_576;
const READ_BYTES_MAX = 2 ** 30;

export interface LongHost extends OrphanHost {
  readonly requests: Pick<Requests, "valueBytesMax">;
  readonly clock: Clock;
}

/**
 * Notes its keys and its reply, and gives what is to be committed; undefined when something has changed that was read.
 * Rejects with `MinikeyError`.
 */
export async function runLong(
  host: LongHost,
  stage: TransactionStage,
  member: QueuedTransaction,
): Promise<readonly Part[] | undefined> {
  const { requests, clock } = host;
  const slices = member.transaction.slices();
  const touched = new Set<Key>();
  const limit = new RunLimit(clock, stage.isHolding);
  // Only once: a script that finds its keys bit by bit would else be stopped again and again. A read would wait for locks.
  const mayBeTorn = !member.wasTorn && !stage.isHolding;
  const tornReads = mayBeTorn ? new TornReads(clock, stage.source, member) : undefined;
  const checkStep = (view: StagedView): void => {
    checkSize(stage, touched.size + view.touchedCount);
    checkOrphan(host, member, limit);
  };
  let turnWork = TURN_WORK;
  let next = slices.next();
  while (next.done !== true) {
    const { run, steps, isHeavyOn, work, findsKeys } = next.value;
    if (turnWork >= TURN_WORK || stage.isTurnOver) {
      await stage.nextTurn();
      turnWork = 0;
    }
    if (stage.isSplit) return undefined;
    const slowSteps = steps && ((view: StagedView) => checked(steps(view), () => checkStep(view)));
    const stepsOn = (view: StagedView) => (isHeavyOn?.(view) === true ? slowSteps?.(view) : undefined);
    const step: Step = {
      transaction: { run, stepsOn, slowSteps, findsKeys },
      keys: [],
      listed: member.listed,
      reply: null,
    };
    const whole = { limit, tornReads: findsKeys ? tornReads : undefined };
    const missing = stage.try(step);
    const hasRun = missing === undefined || (await stage.tryFetching(step, missing, limit.deadlineMs, whole));
    limit.check();
    for (const key of step.keys) touched.add(key);
    checkSize(stage, touched.size);
    member.listed = step.listed;
    if (!hasRun) {
      member.keys = distinct([...member.keys, ...touched]);
      return undefined;
    }
    const refusal = tooMuchToWrite(stage.draft.writtenBytes, requests.valueBytesMax);
    if (refusal !== undefined) throw refusal;
    turnWork += work;
    next = slices.next(step.reply);
  }
  member.reply = next.value;
  member.keys = [...touched];
  const parts = await partsInTurns(stage, member.keys);
  // A single command is bounded by its arguments.
  if (!member.transaction.isPlain && parts.some(({ checks }) => checks.length > PARTITION_KEYS_MAX)) {
    throw notCarriedOut(`more than ${PARTITION_KEYS_MAX} of its keys are in one partition`);
  }
  return parts;
}

/** Throws `MinikeyError` for a transaction that would take the node's memory. */
function checkSize({ source }: TransactionStage, keyCount: number): void {
  if (keyCount > KEYS_MAX) throw notCarriedOut(`it is about more than ${KEYS_MAX} keys`);
  if (source.sizeBytes > READ_BYTES_MAX)
    throw notCarriedOut(`it reads more than ${READ_BYTES_MAX / 2 ** 30} GiB`);
}

async function partsInTurns(stage: TransactionStage, keys: readonly Key[]): Promise<readonly Part[]> {
  const parts: Part[][] = [];
  for (let from = 0; from < keys.length; from += TURN_WORK) {
    await stage.nextTurn();
    parts.push(stage.partsOf(keys.slice(from, from + TURN_WORK)));
  }
  return joinParts(parts);
}
