/** Announces a waiting consumer to its group in each of its streams. That is a write for each, so a few are under way at a time. */
import type { Key } from "../../core/bytes.js";

const ANNOUNCEMENTS_MAX = 16;

/** `send` calls `onDone` once, perhaps at once. Returns what drops those that have not been sent yet. */
export function announceInEach(
  keys: readonly Key[],
  send: (key: Key, onDone: () => void) => void,
): () => void {
  let next = 0;
  let underWay = 0;
  let isSending = false;
  const onDone = (): void => {
    underWay -= 1;
    if (!isSending) sendMore();
  };
  const sendMore = (): void => {
    isSending = true;
    while (next < keys.length && underWay < ANNOUNCEMENTS_MAX) {
      underWay += 1;
      next += 1;
      send(keys[next - 1], onDone);
    }
    isSending = false;
  };
  sendMore();
  return () => {
    next = keys.length;
  };
}
