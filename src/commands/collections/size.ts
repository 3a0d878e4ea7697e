/**
 * `KV.SIZE key`: null, or `[bytes, encoding]`: about how many bytes a value takes, and the name that Redis has for how it
 * would keep it, had it been set as a whole. So nobody asks for a value to know its size.
 * Source: Redis 7.2, `object.c` (`strEncoding`), `config.c` (the limits of listpacks and intsets).
 */
import { itemsOf } from "../../collections/items.js";
import type { Span } from "../../collections/node.js";
import { itemTree, partsOf } from "../../collections/record.js";
import { estimateBytes } from "../../collections/size.js";
import type { PageReader } from "../../collections/tree.js";
import { parseInt64 } from "../../core/int64.js";
import { type CollectionType, isCollection } from "../../core/value-types.js";
import type { Reply } from "../reply.js";
import { command, ONE_KEY } from "../spec.js";
import type { Args, CommandSpec, Entry, KeyValueView } from "../types.js";
import { COLLECTION_FACTS } from "./collection-types.js";

/** Up to here Redis keeps a text beside its header. */
const EMBEDDED_BYTES_MAX = 44;
const LISTPACK_ITEMS_MAX = 128;
const LISTPACK_TEXT_BYTES_MAX = 64;
const LISTPACK_LIST_BYTES_MAX = 8192;
const INTSET_ITEMS_MAX = 512;
const PART_BYTES = 4_096;

/** Of a value that is no collection. */
export function textEncoding(type: string, { bytes, start, end }: Span): string {
  if (type !== "string") return type;
  if (parseInt64(bytes, start, end) !== undefined) return "int";
  return end - start <= EMBEDDED_BYTES_MAX ? "embstr" : "raw";
}

const isNumber = ({ bytes, start, end }: Span): boolean => parseInt64(bytes, start, end) !== undefined;

const isShort = ({ start, end }: Span): boolean => end - start <= LISTPACK_TEXT_BYTES_MAX;

function encodingOf(type: CollectionType, entry: Entry, pages: PageReader): string {
  const large = COLLECTION_FACTS[type].encoding;
  if (type === "stream") return large;
  const { size } = itemTree(type, entry, pages);
  const bytes = estimateBytes(type, entry, pages);
  if (type === "list") return bytes <= LISTPACK_LIST_BYTES_MAX ? "listpack" : large;
  // Nothing that large is in a listpack, and it is not read to find out.
  if (size > INTSET_ITEMS_MAX) return large;
  let isOfNumbers = type === "set";
  for (const { leaf } of partsOf(type, entry, pages, PART_BYTES)) {
    for (const { name, value } of itemsOf(type, leaf)) {
      // A few items may have gigabytes.
      if (!isShort(name) || !isShort(value)) return large;
      isOfNumbers &&= isNumber(name);
    }
  }
  if (isOfNumbers) return "intset";
  return size <= LISTPACK_ITEMS_MAX ? "listpack" : large;
}

function runSize(view: KeyValueView, args: Args): Reply {
  const entry = view.get(args.key(1));
  if (entry === undefined) return null;
  const { type, start, end } = entry;
  const { collections } = view;
  if (!isCollection(type) || collections === undefined) return [end - start, textEncoding(type, entry)];
  const pages = collections.pagesOf(args.key(1));
  return [estimateBytes(type, entry, pages), encodingOf(type, entry, pages)];
}

export const SIZE_COMMAND: CommandSpec = command({
  name: "KV.SIZE",
  opcode: 182,
  arity: 2,
  keys: ONE_KEY,
  keyAccess: ["RO"],
  routing: "single",
  access: "read",
  needs: "collections",
  flags: ["readonly", "fast"],
  categories: ["@keyspace", "@read", "@fast"],
  group: "minikey",
  summary: "Get about how many bytes a value takes, and how Redis would keep it",
  run: runSize,
});
