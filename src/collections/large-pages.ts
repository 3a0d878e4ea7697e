/**
 * Reads a page that holds a large item once, however many searches lead to it: each read may copy the page. For one command,
 * while no page number is given anew.
 */
import type { NodeBytes } from "./node.js";
import type { PageReader } from "./tree.js";

const LARGE_BYTES = 64 * 1024;
/** Beyond it, all but the latest are forgotten. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

export class LargePages implements PageReader {
  readonly #below: PageReader;
  #kept: Map<number, NodeBytes> | undefined;
  #keptBytes = 0;

  constructor(below: PageReader) {
    this.#below = below;
  }

  read(page: number): NodeBytes {
    const known = this.#kept?.get(page);
    if (known !== undefined) return known;
    const node = this.#below.read(page);
    if (node.end - node.start >= LARGE_BYTES) this.#keep(page, node);
    return node;
  }

  #keep(page: number, node: NodeBytes): void {
    if (this.#kept === undefined || this.#keptBytes > KEPT_BYTES_MAX) {
      this.#kept = new Map();
      this.#keptBytes = 0;
    }
    this.#kept.set(page, node);
    this.#keptBytes += node.end - node.start;
  }
}
