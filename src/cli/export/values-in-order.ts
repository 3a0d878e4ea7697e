/**
 * Reads the values of many keys, in the keys' order, fast and in bounded memory.
 *
 * A thousand requests have to be under way for a database to be busy, and so many large values would not fit into memory.
 * So each key gets a glance first, which brings a small value and nothing of a large one. Those are read a few at a time.
 */
import type { GroupSize } from "./group-size.js";
import { mapInOrder } from "./streams.js";

/** What a glance brings at most. */
export const GLANCE_BYTES = 4 * 1024;
/** A glance has not told what the key holds. */
export const UNSEEN = Symbol("unseen");

const GLANCED_KEYS = 250;
const GLANCES_AT_ONCE = 4;
const GROUPS_AT_ONCE = 8;

export type Pages<Key> = AsyncIterable<readonly Key[]> | Iterable<readonly Key[]>;

export interface ValueReader<Key, Value> {
  readonly glance: (key: Key) => Promise<Value | typeof UNSEEN>;
  readonly read: (key: Key) => Promise<Value>;
  /** Told by `read` how large values are. */
  readonly groupSize: GroupSize;
}

interface Glanced<Key, Value> {
  readonly keys: readonly Key[];
  readonly values: readonly (Value | typeof UNSEEN)[];
}

/** A value for each key, some at a time. */
export function valuesInOrder<Key, Value>(
  pages: Pages<Key>,
  { glance, read, groupSize }: ValueReader<Key, Value>,
): AsyncGenerator<readonly Value[], void, undefined> {
  const glanced = mapInOrder(pieces(pages), GLANCES_AT_ONCE, async (keys) => ({
    keys,
    values: await Promise.all(keys.map((key) => glance(key))),
  }));
  return mapInOrder(groups(glanced, groupSize), GROUPS_AT_ONCE, async ({ keys, values }) =>
    isSeen(values)
      ? values
      : await Promise.all(values.map(async (value, i) => (value === UNSEEN ? await read(keys[i]) : value))),
  );
}

const isSeen = <Value>(values: readonly (Value | typeof UNSEEN)[]): values is readonly Value[] =>
  !values.includes(UNSEEN);

async function* pieces<Key>(pages: Pages<Key>): AsyncGenerator<readonly Key[]> {
  for await (const keys of pages) {
    for (let start = 0; start < keys.length; start += GLANCED_KEYS)
      yield keys.slice(start, start + GLANCED_KEYS);
  }
}

/** Each with as many keys that are still to be read as is right when it begins. */
async function* groups<Key, Value>(
  glanced: AsyncIterable<Glanced<Key, Value>>,
  groupSize: GroupSize,
): AsyncGenerator<Glanced<Key, Value>> {
  for await (const { keys, values } of glanced) {
    for (let start = 0, end = 0; start < keys.length; start = end) {
      for (let room = groupSize.keys; room > 0 && end < keys.length; end += 1) {
        if (values[end] === UNSEEN) room -= 1;
      }
      yield { keys: keys.slice(start, end), values: values.slice(start, end) };
    }
  }
}
