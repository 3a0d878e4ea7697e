/**
 * Commands that no partition knows: the node that is asked answers them from other commands. Alone, in `EXEC` and in a script
 * they differ only in who carries those out.
 */
import type { Limits } from "../check.js";
import type { Reply } from "../reply.js";
import type { Args, Words } from "../types.js";

/** Refers to nothing of the arguments but through `asks`. */
export interface Derivation {
  /** Commands of the data, in their order. */
  readonly asks: readonly Words[];
  /** Gets a reply for each of them. Errors are replies, here and there. */
  answer(replies: readonly Reply[]): Reply;
}

/** `args` have the command's arity. Throws `MinikeyError` for those that it does not take. */
export type Derive = (args: Args, limits: Limits) => Derivation;
