/**
 * A write of very many keys over several partitions, as an `MSET` or a `DEL` of a hundred thousand: it is carried out slice by
 * slice, each when the one before is answered, so that others have their turns in between (docs/adr/0041). Nothing else of its
 * connection may run meanwhile.
 */
import type { Reply } from "../../../commands/reply.js";
import { Args, type CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { TimerClock } from "../../../core/pause.js";
import type { Done } from "../../requests/gather.js";
import { goesKeyByKey, replyOfParts } from "./key-by-key.js";

/** A few milliseconds of work. */
const SLICE_KEYS = 1_024;
/** So many are written in one turn, and need not wait for the commands before them. */
const WHOLE_KEYS_MAX = 4_096;

/** Of a command over several partitions. */
export const isSliced = (spec: CommandSpec, args: Args): boolean =>
  spec.access === "write" &&
  goesKeyByKey(spec) &&
  args.count > spec.keys.first + WHOLE_KEYS_MAX * spec.keys.step;

export interface SlicedWrite {
  readonly spec: CommandSpec;
  /** They stay as they are until `done` is called. */
  readonly args: Args;
  /** Carries out the same command for some of the keys. */
  write(slice: Args, done: Done): void;
}

/** Ends at the first slice that fails. */
export function writeInSlices(clock: TimerClock, command: SlicedWrite, done: Done): void {
  const { spec, args } = command;
  const replies: Reply[] = [];
  const writeFrom = (from: number): void => {
    const to = Math.min(from + SLICE_KEYS * spec.keys.step, args.count);
    command.write(sliceOf(args, spec.keys.first, from, to), (reply) => {
      replies.push(reply);
      if (to === args.count || reply instanceof MinikeyError) done(replyOfParts(spec, replies));
      else clock.after(0, () => writeFrom(to));
    });
  };
  writeFrom(spec.keys.first);
}

/** The arguments before `first`, and those from `from` to before `to`. */
function sliceOf(args: Args, first: number, from: number, to: number): Args {
  const slice = new Args(args.bytes);
  slice.pushRange(args, 0, first);
  slice.pushRange(args, from, to);
  return slice;
}
