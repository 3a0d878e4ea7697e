/** Waiting that has an end. */

/** What `work` gives, or undefined when it takes longer than `limitMs`; it goes on then, and nobody listens. */
export function within<T>(
  clock: { after(delayMs: number, run: () => void): () => void },
  limitMs: number,
  work: Promise<T>,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(limitMs, () => resolve(undefined));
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
