/** Memory that many share: who cannot have some must do without. */
export class ByteBudget {
  #left: number;
  #wasShort = false;

  constructor(bytes: number) {
    this.#left = bytes;
  }

  /** False, and nothing taken, when there is not as much left. */
  tryTake(bytes: number): boolean {
    if (bytes > this.#left) {
      this.#wasShort = true;
      return false;
    }
    this.#left -= bytes;
    return true;
  }

  /** Whether somebody had to do without since this was asked last. */
  takeWasShort(): boolean {
    const wasShort = this.#wasShort;
    this.#wasShort = false;
    return wasShort;
  }

  give(bytes: number): void {
    this.#left += bytes;
  }
}
