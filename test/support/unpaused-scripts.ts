/** Scripts for a database that answers at once: nothing else runs between their steps. */
import type { Reply } from "../../src/commands/reply.js";
import type { Args, KeyValueView } from "../../src/commands/types.js";
import { atOnce } from "../../src/core/work.js";
import { LuaScripts } from "../../src/scripts/scripts.js";

export class UnpausedScripts extends LuaScripts {
  override carryOut(run: number, view: KeyValueView, args: Args): Reply {
    return atOnce(this.steps(run, view, args));
  }
}
