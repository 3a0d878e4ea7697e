/**
 * The turns of a client that reads several streams. A leader calls a reader for each key as soon as it hears of it, and the reader
 * reads all its streams each time: that would cost the square of its keys. So after its first turn, which may serve it, turns are
 * withheld while more are known to follow.
 */
import type { Key } from "../../core/bytes.js";

export class ReaderTurns {
  readonly #onTurn: (key: Key) => void;
  /** The numbers of places whose leader has yet to answer. */
  readonly #expected = new Set<number>();
  #withheld: Key | undefined;
  #isFirst = true;

  constructor(onTurn: (key: Key) => void) {
    this.#onTurn = onTurn;
  }

  get isWithholding(): boolean {
    return this.#withheld !== undefined;
  }

  /** A leader is told of that place. */
  expect(number: number): void {
    this.#expected.add(number);
  }

  onTurn(number: number, key: Key): void {
    this.#withheld = key;
    this.#expected.delete(number);
    if (this.#isFirst || this.#expected.size === 0) this.release();
  }

  onHeard(number: number): void {
    if (this.#expected.delete(number) && this.#expected.size === 0) this.release();
  }

  /** Also from time to time: an answer may have been lost. */
  release(): void {
    const key = this.#withheld;
    if (key === undefined) return;
    this.#withheld = undefined;
    this.#isFirst = false;
    this.#onTurn(key);
  }
}
