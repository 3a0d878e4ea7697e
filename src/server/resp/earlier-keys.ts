/**
 * Of the keys that a client waits for, the first that has something counts: priority queues rely on it. So before it takes from
 * one, it looks at those that it has named before. These are reads of one key each: a pop would write to the log, and a command on
 * keys of several partitions would be a transaction, which keeps up all others that wait.
 */
import { type Reply, Status } from "../../commands/reply.js";
import { type Args, makeArgs } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";

/**
 * `then` gets those of one or more keys whose `TYPE` counts, in their order. One that cannot be read is left out: a client that
 * waited for it would keep the element that it was called for from all behind it.
 */
export function filterByType(
  keys: readonly Key[],
  counts: (type: string) => boolean,
  submit: (args: Args, onReply: (reply: Reply) => void) => void,
  then: (found: Key[]) => void,
): void {
  const found = new Set<Key>();
  let left = keys.length;
  for (const key of keys) {
    submit(makeArgs(["TYPE", key]), (reply) => {
      if (reply instanceof Status && counts(reply.text)) found.add(key);
      left -= 1;
      if (left === 0) then(keys.filter((it) => found.has(it)));
    });
  }
}
