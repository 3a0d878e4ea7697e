/** A fresh directory for a test, gone when the test has ended. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** All are removed at the end of the process: those of a whole file, and of tests that were cut off, only then. */
const made = new Set<string>();

function remove(directory: string): void {
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}

/** A test's context, or `{ after }` of node:test for a whole file. */
interface Ending {
  readonly after: (hook: () => void) => void;
  readonly signal?: AbortSignal;
}

/**
 * Makes a directory that is removed after `t`, with everything in it. Hooks run in the order in which they were added,
 * and later ones stop what writes there: so the removal waits for the test's signal, which comes behind all hooks.
 */
export function makeTempDir(t: Ending, name = "minikey"): string {
  const directory = mkdtempSync(join(tmpdir(), `${name}-`));
  if (made.size === 0) process.once("exit", () => made.forEach(remove));
  made.add(directory);
  t.after(() => t.signal?.addEventListener("abort", () => remove(directory)));
  return directory;
}
