/**
 * The start of a checkpoint. A group's applied state is mostly a few kilobytes, but holds the replies that are not acknowledged yet:
 * megabytes in each partition while clients take large values out. Each group is saved as of an index of its own, so they need not
 * be captured in one turn.
 */
import type { Clock } from "../ports/clock.js";
import type { AppliedState } from "../ports/storage-engine.js";
import { TurnSlices } from "./turn-slices.js";

/** Once applied states have so much together, the next is encoded or copied in another turn. */
export const STATE_BYTES_A_TURN = 1024 * 1024;

/** What `capture` returns for the groups that there are now: undefined for one that is as it is on disk, whose state it has encoded all the same. */
export async function captureGroups<
  Group extends { readonly durable: AppliedState | undefined },
  Captured extends { readonly applied: AppliedState },
>(
  clock: Clock,
  groups: Iterable<Group>,
  capture: (group: Group) => Captured | undefined,
): Promise<Captured[]> {
  const all: Captured[] = [];
  const slices = new TurnSlices(clock);
  let stateBytes = 0;
  for (const group of Array.from(groups)) {
    const captured = capture(group);
    if (captured !== undefined) all.push(captured);
    stateBytes += (captured?.applied ?? group.durable)?.state.length ?? 0;
    if (stateBytes < STATE_BYTES_A_TURN) continue;
    stateBytes = 0;
    await slices.pause();
  }
  return all;
}
