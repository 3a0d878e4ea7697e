/**
 * Batches reach a leader in their order, and their results come back in it. So the result of one tells of losses before it, long
 * before the writer would stop waiting. What is marked here is sent again with the writer's next sweep.
 */
import { type Batch, NEVER_SENT } from "./write-batch.js";

/** Refusals of copies that left sooner after a batch say nothing about it. That also bounds how often it is sent again. */
const REFUSED_LATER_MS = 100;

/** An earlier number is missing, or has closed the session. Other copies may lie in a log yet: what is uncertain stays so. */
export function markBeforeRefused(refused: Batch, inFlight: readonly Batch[]): void {
  refused.sentEpoch = NEVER_SENT;
  for (const batch of awaitedBefore(refused, inFlight)) {
    // At level `all` a result may wait for a replica that is down, while refusals go on.
    const mayBeLost = batch.level !== "all" || batch.uncertain <= 1;
    if (mayBeLost && refused.sentMs - batch.sentMs >= REFUSED_LATER_MS) batch.sentEpoch = NEVER_SENT;
  }
}

/** Those before it are applied, too. Until their results are here, they keep the window full. */
export function markBeforeApplied(applied: Batch, inFlight: readonly Batch[]): void {
  for (const batch of awaitedBefore(applied, inFlight))
    if (batch.level !== "all" && batch.sentMs <= applied.sentMs) batch.sentEpoch = NEVER_SENT;
}

const awaitedBefore = ({ session, sequence }: Batch, inFlight: readonly Batch[]): Batch[] =>
  inFlight.filter((batch) => batch.session === session && batch.sequence < sequence && !batch.isFetching);
