/** How every group of a node runs: time-outs, windows, and what its consensus core is given of the world. */
import { ElapsedClock } from "../../core/elapsed-clock.js";
import type { Clock } from "../../ports/clock.js";
import type { Random } from "../../ports/random.js";
import type { RaftOptions } from "../../raft/types.js";
import { expandedBytesOf } from "../partition/compressed-batch.js";

export const TICK_MS = 50;
export const HEARTBEAT_TICKS = 2;

const RAFT = {
  electionTicks: 12,
  heartbeatTicks: HEARTBEAT_TICKS,
  inflightMessagesMax: 64,
  appendBytesMax: 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  sizeOf: expandedBytesOf,
  preVote: true,
  checkQuorum: true,
} as const;

export function raftOptions(
  clock: Clock,
  random: Random,
  readMode: RaftOptions["readMode"],
): Omit<RaftOptions, "id"> {
  const elapsed = new ElapsedClock(clock);
  return {
    ...RAFT,
    readMode,
    elapsedTicks: () => elapsed.nowMs() / TICK_MS,
    random: () => random.unit(),
  };
}
