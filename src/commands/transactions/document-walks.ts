/**
 * A short command may go through all of a large document, and a transaction may have hundreds of them. It is then carried
 * out in steps, a command at a time (docs/adr/0041).
 */
import type { Key } from "../../core/bytes.js";
import type { WeighedView } from "../types.js";
import { type BundledCommand, possibleKeys } from "./bundle.js";

/** So much of a document takes as long as an argument. */
const WALKED_BYTES_A_WEIGHT = 2 * 1024;
const MOVES: ReadonlySet<string> = new Set(["RENAME", "RENAMENX", "COPY"]);

/** Weighs the commands of one transaction, in their order, before any of them is carried out. */
export class DocumentWalks {
  readonly #view: WeighedView;
  /** The data does not show a document that an earlier command brings. */
  readonly #broughtBytes = new Map<Key, number>();

  constructor(view: WeighedView) {
    this.#view = view;
  }

  /** What documents add to the command's weight (weight.ts). Throws as `possibleKeys` and the view do. */
  weigh({ spec, args }: BundledCommand): number {
    if (MOVES.has(spec.name)) this.#noteMove(args.key(1), args.key(2));
    if (spec.group !== "json" && spec.query === undefined) return 0;
    const keys = possibleKeys(spec, args);
    // Of a `JSON.MSET` each key is taken to get the same share.
    const sizeBytes = spec.access === "write" ? args.bytesUsed / keys.length : 0;
    let walkedBytes = 0;
    for (const key of keys) {
      const documentBytes = this.#sizeOf(key);
      walkedBytes += documentBytes;
      if (sizeBytes > documentBytes) this.#broughtBytes.set(key, sizeBytes);
    }
    return Math.floor(walkedBytes / WALKED_BYTES_A_WEIGHT);
  }

  /** It may fail, and leave the document that is there. */
  #noteMove(from: Key, to: Key): void {
    this.#broughtBytes.set(to, Math.max(this.#sizeOf(from), this.#sizeOf(to)));
  }

  #sizeOf(key: Key): number {
    const entry = this.#view.get(key);
    return Math.max(entry?.type === "json" ? entry.end - entry.start : 0, this.#broughtBytes.get(key) ?? 0);
  }
}
