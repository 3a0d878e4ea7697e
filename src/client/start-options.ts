/** What `startNode` makes of its options before anything is opened. */
import { resolve } from "node:path";
import { OPTION_KEYS, OPTIONS } from "../server/config/node-config.js";
import { expandHome } from "../server/home-path.js";

export interface Paths extends Readonly<Record<string, string>> {
  readonly dataDir: string;
}

/**
 * The options that are paths, made absolute. Files are opened later, and by other threads: the program may have changed its
 * directory by then. What is no path is left to the check of the options.
 */
export function resolvePaths(options: { readonly dataDir: string }): Paths {
  const files = OPTION_KEYS.filter((key) => OPTIONS[key].kind.type === "file").flatMap((key) => {
    const value: unknown = Reflect.get(options, key);
    const path = typeof value === "string" ? value.trim() : "";
    return path === "" ? [] : [[key, resolve(expandHome(path))] as const];
  });
  return { ...Object.fromEntries(files), dataDir: resolve(options.dataDir) };
}
