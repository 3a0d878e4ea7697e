/** What `startNode` makes of its options before anything is opened. */
import { resolve } from "node:path";
import { MinikeyError } from "../core/errors.js";
import { OPTION_KEYS, OPTIONS, SHAPE_LIMITS } from "../server/config/node-config.js";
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

/** For a node that is alone. Throws `BAD_CONFIG` for a new database only: one that exists has its partitions. */
export function checkPartitions(given: number | undefined, isNew: boolean): number {
  const partitions = given ?? OPTIONS.partitions.default;
  if (Number.isInteger(partitions) && partitions >= 1 && partitions <= SHAPE_LIMITS.partitions)
    return partitions;
  if (!isNew) return OPTIONS.partitions.default;
  throw badOption("partitions", `a whole number between 1 and ${SHAPE_LIMITS.partitions}`, given);
}

/** For a node that is alone, which has no buffers of sockets to bound: any size will do. Throws `BAD_CONFIG`. */
export function checkValueBytesMax(given: unknown): number {
  // Programs without types pass the digits of a variable.
  const sizeBytes = Number(given ?? OPTIONS.maxValueSize.default);
  if (sizeBytes >= 1) return sizeBytes;
  throw badOption("maxValueSizeBytes", "a number of bytes, at least 1", given);
}

function badOption(name: string, expected: string, given: unknown): MinikeyError {
  const shown = typeof given === "string" ? JSON.stringify(given) : String(given);
  return new MinikeyError("BAD_CONFIG", `${name}: expected ${expected}, got ${shown}`);
}
