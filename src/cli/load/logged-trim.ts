/** Redis logs `MAXLEN ~ 1000 LIMIT 100` as the exact trim that it came to, and leaves the `LIMIT`. From clients it refuses that. */
import type { Bytes } from "../../core/bytes.js";

/** The command as a client may send it; `name` is in upper case. */
export function withoutIdleLimit(name: string, words: readonly Bytes[]): readonly Bytes[] {
  if (name !== "XADD" && name !== "XTRIM") return words;
  const wordAt = (i: number): string | undefined => words.at(i)?.latin1Slice().toUpperCase();
  let [limitAt, isExact] = [-1, false];
  // Up to the id: a field may have any name.
  for (let i = 2; ; ) {
    const word = wordAt(i);
    if (word === "NOMKSTREAM") i += 1;
    else if (word === "LIMIT") [limitAt, i] = [i, i + 2];
    else if ((word === "MAXLEN" || word === "MINID") && wordAt(i + 1) === "=") [isExact, i] = [true, i + 3];
    else break;
  }
  return isExact && limitAt >= 0 ? words.toSpliced(limitAt, 2) : words;
}
