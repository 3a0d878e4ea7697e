/**
 * Sums up the numbers of those who wait, in any order, so that two nodes can compare whom they know of. A count would be the same
 * when one has gone and another has come. It is kept up as they come and go, so asking costs the same however many wait.
 */

const DIGESTS = 2 ** 48 - 1;

export class Digest {
  #count = 0;
  /** Of each number plus one, modulo `DIGESTS`. */
  #sum = 0;

  /** Of all their numbers together. */
  static of(parts: readonly Digest[]): Digest {
    const whole = new Digest();
    for (const part of parts) whole.#change(part.#count, part.#sum);
    return whole;
  }

  /** As it is sent: from 1 to `DIGESTS`, and 0 for nobody. */
  get value(): number {
    if (this.#count === 0) return 0;
    return this.#sum === 0 ? DIGESTS : this.#sum;
  }

  add(number: number): void {
    this.#change(1, number + 1);
  }

  /** One that has been added. */
  delete(number: number): void {
    this.#change(-1, DIGESTS - (number + 1));
  }

  #change(count: number, sum: number): void {
    this.#count += count;
    this.#sum = (this.#sum + sum) % DIGESTS;
  }
}
