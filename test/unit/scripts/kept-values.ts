import type { TestContext } from "node:test";
import { LuaStack } from "../../../src/scripts/state.js";

/** What it returns tells how many more values Lua's registry has been given from now on than it has let go of. */
export function countKept(t: TestContext): () => number {
  const [kept, gone] = (["keep", "letGo"] as const).map(
    (name) => t.mock.method(LuaStack.prototype, name).mock,
  );
  return () => kept.callCount() - gone.callCount();
}
