/** Waiting that has an end. */

/**
 * What `work` gives, or undefined when it takes longer than `limitMs`; it goes on then, and nobody listens.
 * `sinceHindranceMs`: how long ago something held it up that gives it all of its time anew.
 */
export function within<T>(
  clock: { after(delayMs: number, run: () => void): () => void },
  limitMs: number,
  work: Promise<T>,
  sinceHindranceMs?: () => number,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onLimit = (): void => {
      const leftMs = limitMs - (sinceHindranceMs?.() ?? limitMs);
      if (leftMs > 0) cancel = clock.after(Math.ceil(leftMs), onLimit);
      else resolve(undefined);
    };
    let cancel = clock.after(limitMs, onLimit);
    work.then(
      (value) => {
        cancel();
        resolve(value);
      },
      (error: unknown) => {
        cancel();
        reject(error);
      },
    );
  });
}
