/**
 * One walk through a trie, in slices, that moves its nodes and leaves out of sealed pages (arena.ts).
 *
 * It keeps no reference between two slices, only the key byte that it took at each node. Writes that reshape that path can make it
 * skip records. Those keep their pages until the next walk.
 */
import type { TurnSlices } from "../turn-slices.js";
import { PAGE_SHIFT, UNIT_MASK } from "./arena.js";
import type { TrieMemory } from "./memory-table.js";
import { byteAt, childSlot, END_WORD, nextPosition, POSITION_END, positionOfByte } from "./nodes.js";
import type { Trie } from "./trie.js";

/** Leaves between two looks at the clock. */
const LEAVES_A_LOOK = 32;

export class TrieEvacuation {
  readonly trie: Trie;
  readonly #memory: TrieMemory;
  /** Where the last slice stopped; the root's byte is the last. */
  readonly #path: number[] = [];
  #leavesSeen = 0;

  constructor(memory: TrieMemory, trie: Trie) {
    this.#memory = memory;
    this.trie = trie;
  }

  /** Goes on until the slice is over. Returns whether the walk has ended. The trie must not be held. */
  run(slice: TurnSlices): boolean {
    return this.trie.root === 0 || this.#visit(this.trie.rootSlot(), 0, slice);
  }

  /** Returns whether all below the slot is done. */
  #visit(slotWords: Int32Array, slot: number, slice: TurnSlices): boolean {
    const { arena, leaves } = this.#memory;
    if (slotWords[slot] > 0) {
      slotWords[slot] = arena.evacuate(slotWords[slot]);
      return this.#visitChildren(slotWords[slot], slice);
    }
    slotWords[slot] = leaves.evacuate(slotWords[slot]);
    // The path may have become shorter since the last slice.
    if (this.#path.length > 0) this.#path.length = 0;
    this.#leavesSeen += 1;
    return this.#leavesSeen % LEAVES_A_LOOK !== 0 || !slice.isDue();
  }

  #visitChildren(reference: number, slice: TurnSlices): boolean {
    const { arena, leaves } = this.#memory;
    const words = arena.words[reference >>> PAGE_SHIFT];
    const bytes = arena.bytes[reference >>> PAGE_SHIFT];
    const node = (reference & UNIT_MASK) << 1;
    if (words[node + END_WORD] !== 0) words[node + END_WORD] = leaves.evacuate(words[node + END_WORD]);
    const first = positionOfByte(words, bytes, node, this.#path.pop() ?? 0);
    let position = nextPosition(words, bytes, node, first);
    while (position < POSITION_END) {
      const byte = byteAt(words, bytes, node, position);
      if (!this.#visit(words, childSlot(words, bytes, node, byte), slice)) {
        this.#path.push(byte);
        return false;
      }
      position = nextPosition(words, bytes, node, position + 1);
    }
    return true;
  }
}
