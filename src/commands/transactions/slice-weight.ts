/** A slice of a long transaction is cut by its arguments. The data may make it heavy all the same (docs/adr/0039, 0041). */
import { MinikeyError } from "../../core/errors.js";
import type { WeighedView } from "../types.js";
import type { BundledCommand } from "./bundle.js";
import { DocumentWalks } from "./document-walks.js";
import { weightOfLongRead } from "./long-reads.js";

/** What the data adds to the weight of these commands (weight.ts), before any is carried out. Throws as the view does. */
export function weightOfSlice(view: WeighedView, commands: readonly BundledCommand[]): number {
  const walks = new DocumentWalks(view);
  return commands.reduce((sum, command) => sum + walks.weigh(command) + weightOfItems(view, command), 0);
}

function weightOfItems(view: WeighedView, { spec, args }: BundledCommand): number {
  try {
    return spec.weigh?.(view, args) ?? weightOfLongRead(view, spec, args);
  } catch (error) {
    // The command answers with that error itself, unless one before it removes the cause.
    if (error instanceof MinikeyError) return 0;
    throw error;
  }
}
