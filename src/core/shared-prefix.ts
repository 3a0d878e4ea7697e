/** How far all keys with a prefix are alike, in a dozen seeks at most: a walk down the keys as a trie would take some for each character. */
import type { Key } from "./bytes.js";

/** `first`: the first key with `prefix`. `firstFrom`: the first one with it that is not before `start`. */
export function sharedPrefix(prefix: Key, first: Key, firstFrom: (start: Key) => Key | undefined): Key {
  const isShared = (length: number): boolean => {
    let last = length - 1;
    while (last >= prefix.length && first[last] === "\xff") last -= 1;
    if (last < prefix.length) return true;
    // Behind all that begin as `first` does.
    return firstFrom(first.slice(0, last) + String.fromCharCode(first.charCodeAt(last) + 1)) === undefined;
  };
  let [low, high] = [prefix.length, first.length];
  // Mostly they differ at once.
  for (let length = low + 1; low < high; length = (low + high + 1) >> 1) {
    if (isShared(length)) low = length;
    else high = length - 1;
  }
  return first.slice(0, low);
}
