/**
 * How many values may be asked for at once, so that their answers together are a few megabytes.
 *
 * How large values are is known when they are there. So a group has few keys also while values are small: all that are under
 * way when large ones begin have to fit into memory, here and in the node that is asked.
 */
const GROUP_KEYS_MAX = 16;
const GROUP_BYTES = 4 * 1024 * 1024;
/** Nothing is known at first. */
const FIRST_GUESS_BYTES = 64 * 1024;

export class GroupSize {
  /** Of a value, lately: rises at once, falls by and by. */
  #valueBytes = FIRST_GUESS_BYTES;

  get keys(): number {
    return Math.max(1, Math.min(GROUP_KEYS_MAX, Math.floor(GROUP_BYTES / this.#valueBytes)));
  }

  note(valueBytes: number): void {
    this.#valueBytes = Math.max(valueBytes, this.#valueBytes * 0.99, 1);
  }
}
