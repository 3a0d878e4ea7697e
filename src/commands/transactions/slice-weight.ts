/** A slice of a long transaction ends behind the command that fills it. That one, or the data, may make it heavy (docs/adr/0039, 0041). */
import { MinikeyError } from "../../core/errors.js";
import { weightOfArguments } from "../stepwise.js";
import type { WeighedView } from "../types.js";
import type { BundledCommand } from "./bundle.js";
import { DocumentWalks } from "./document-walks.js";
import { weightOfRange } from "./long-reads.js";

/** The weight of these commands (weight.ts), before any is carried out. Throws as the view does. */
export function weightOfSlice(view: WeighedView, commands: readonly BundledCommand[]): number {
  const walks = new DocumentWalks(view);
  const weightOf = (command: BundledCommand): number =>
    weightOfArguments(command.spec, command.args) + walks.weigh(command) + weightOfItems(view, command);
  return commands.reduce((sum, command) => sum + weightOf(command), 0);
}

function weightOfItems(view: WeighedView, { spec, args }: BundledCommand): number {
  try {
    return spec.weigh?.(view, args) ?? weightOfRange(view, spec, args);
  } catch (error) {
    // The command answers with that error itself, unless one before it removes the cause.
    if (error instanceof MinikeyError) return 0;
    throw error;
  }
}
