/**
 * Which commands of an append-only file may be under way together. A connection keeps the order of its commands, but not
 * when one is refused or sent again (docs/consistency.md). So no two of them have the same key.
 */
import type { CommandSpec } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";

/** A command as it is sent. */
export interface DueCommand {
  readonly spec: CommandSpec;
  readonly words: readonly Bytes[];
  readonly line: number;
}

export const sizeBytesOf = ({ words }: DueCommand): number =>
  words.reduce((sum, { length }) => sum + length, 0);

/** The same commands in the same order, cut where one has to wait for the answers to those before it. */
export function wavesOf(commands: readonly DueCommand[]): DueCommand[][] {
  const waves: DueCommand[][] = [];
  /** Of the last wave; undefined when that takes no more. */
  let keys: Set<Key> | undefined;
  for (const command of commands) {
    const key = onlyKeyOf(command);
    if (key === undefined || keys === undefined || keys.has(key)) {
      waves.push([command]);
      keys = key === undefined ? undefined : new Set([key]);
    } else {
      waves[waves.length - 1].push(command);
      keys.add(key);
    }
  }
  return waves;
}

/** Undefined for a command about several keys, or about all. */
function onlyKeyOf({ spec, words }: DueCommand): Key | undefined {
  const { first, last, step } = spec.keys;
  const end = last < 0 ? words.length + last : last;
  return first > 0 && first + step > end ? words[first]?.latin1Slice() : undefined;
}
