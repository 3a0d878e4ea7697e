/** Reads that take little time, however many items their collection has. A wrong no costs a round. */
import type { Args, CommandSpec } from "../../../commands/types.js";

const ITEMS_MAX = 256;

export function isShortRead(spec: CommandSpec, args: Args): boolean {
  // The library's reads take a collection as a whole.
  if (spec.flags.includes("fast")) return !spec.name.startsWith("KV.");
  return itemsAsked(spec, args) <= ITEMS_MAX;
}

/** Whether it may match many places of a document, or lay one out: that can take tenths of a second, also in a small one. */
export function searchesDocument({ name }: CommandSpec, args: Args): boolean {
  if (!name.startsWith("JSON.") || args.count === 2) return false;
  return args.count > 3 || /\.\.|[*?:,]/.test(args.key(2));
}

/** At most; `NaN` where that can't be told. */
function itemsAsked({ name }: CommandSpec, args: Args): number {
  if (name === "LINDEX") return 1;
  if (!name.includes("RANGE") || name === "GETRANGE") return Number.NaN;
  const options = Array.from({ length: args.count - 4 }, (_, i) => args.key(4 + i).toUpperCase());
  const numberBehind = (option: string, distance: number): number =>
    options.includes(option) ? naturalOf(options[options.lastIndexOf(option) + distance]) : Number.NaN;
  if (name.startsWith("X")) return numberBehind("COUNT", 1) || Number.NaN;
  const isByValue = name.includes("BY") || options.includes("BYSCORE") || options.includes("BYLEX");
  if (isByValue) return numberBehind("LIMIT", 1) + numberBehind("LIMIT", 2);
  const [start, stop] = [Number(args.key(2)), Number(args.key(3))];
  return start < 0 === stop < 0 ? stop - start + 1 : Number.NaN;
}

const naturalOf = (word: string | undefined): number => (Number(word) >= 0 ? Number(word) : Number.NaN);
