/** Lists, where `Array.from` and `flatMap` are too slow: each of them takes V8 half a microsecond. */

export function listOf<T>(length: number, itemAt: (i: number) => T): T[] {
  const items: T[] = [];
  for (let i = 0; i < length; i += 1) items.push(itemAt(i));
  return items;
}

/** The lists of all items, one after the other. */
export function joined<T, Part>(items: readonly T[], partsOf: (item: T) => readonly Part[]): Part[] {
  const all: Part[] = [];
  for (const item of items) for (const part of partsOf(item)) all.push(part);
  return all;
}
