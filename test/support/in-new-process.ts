/** For tests of what V8 does, which need flags, and a heap that nothing else has used. */
import { execFileSync } from "node:child_process";

/** What the module `source` prints, as JSON. It finds the exports of `src/<module>.ts` in `product`. */
export function printedInNewProcess(flags: readonly string[], module: string, source: string): unknown {
  const url = new URL(`../../src/${module}.js`, import.meta.url);
  const program = `import * as product from ${JSON.stringify(url)};\n${source}`;
  const args = [...flags, "--input-type=module", "--eval", program];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" }));
}
