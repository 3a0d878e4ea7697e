/** For tests that count the work of one turn of the event loop. */
import type { TestContext } from "node:test";

/** Looks in every turn. What is returned tells the largest change of `read` from one to the next. */
export function watchTurns(t: TestContext, read: () => number): () => number {
  let [last, most] = [read(), 0];
  const look = (): number => {
    most = Math.max(most, Math.abs(read() - last));
    last = read();
    return most;
  };
  const onTurn = (): void => {
    look();
    immediate = setImmediate(onTurn);
  };
  let immediate = setImmediate(onTurn);
  t.after(() => clearImmediate(immediate));
  return look;
}

/** Counts the calls of a method. A mock would keep each of them. */
export function countCalls<T extends object>(
  t: TestContext,
  owner: T,
  name: keyof T,
): { readonly callCount: () => number } {
  const original = owner[name];
  let count = 0;
  const counting = function (this: T, ...args: unknown[]): unknown {
    count += 1;
    return Reflect.apply(original as () => unknown, this, args);
  };
  Reflect.set(owner, name, counting);
  t.after(() => Reflect.set(owner, name, original));
  return { callCount: () => count };
}
