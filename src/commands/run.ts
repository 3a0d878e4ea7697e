/** Carrying a command out on one partition: the caller's mistakes become replies, broken invariants do not. */
import { assert } from "../core/assert.js";
import { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import type { Reply } from "./reply.js";
import type { Args, CommandSpec, KeyValueView } from "./types.js";

/**
 * The command's reply; what it throws as `MinikeyError` is its reply too, and it has then changed nothing. `run`: what its
 * steps have ended with, if they were taken.
 */
export function runCommand(spec: CommandSpec, view: KeyValueView, args: Args, run = spec.run): Reply {
  assert(run !== undefined, "% is not carried out on a partition", spec.name);
  try {
    const { events } = view;
    return events === undefined ? run(view, args) : events.record(spec.name, run, view, args);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}

/** As `runCommand`, of one that has steps, on a view that holds its writes back. */
export function* runInSteps(spec: CommandSpec, view: KeyValueView, args: Args): Work<Reply> {
  assert(spec.steps !== undefined, "% has steps", spec.name);
  try {
    return runCommand(spec, view, args, yield* spec.steps(view, args));
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}
