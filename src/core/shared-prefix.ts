/** How far all keys with a prefix are alike, in a few seeks: a walk down the keys as a trie would take some for each character. */
import type { Key } from "./bytes.js";

/** `first`: the first key with `prefix`. `firstFrom`: the first one with it that is not before `start`. */
export function sharedPrefix(prefix: Key, first: Key, firstFrom: (start: Key) => Key | undefined): Key {
  let length = first.length;
  for (;;) {
    let last = length - 1;
    while (last >= prefix.length && first[last] === "\xff") last -= 1;
    if (last < prefix.length) return first.slice(0, length);
    // Behind all that begin as `first` does, up to `length`.
    const other = firstFrom(first.slice(0, last) + String.fromCharCode(first.charCodeAt(last) + 1));
    if (other === undefined) return first.slice(0, length);
    length = prefix.length;
    while (first[length] === other[length]) length += 1;
  }
}
