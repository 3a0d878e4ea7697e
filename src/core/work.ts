/** Work that can pause: whoever runs it lets others go on between its steps, or does it at once (docs/adr/0041). */

/** A step takes about a millisecond, with items of usual size. Nothing is done until somebody runs it. */
export type Work<Result = void> = Generator<undefined, Result, undefined>;

/** Of items that are copied, hashed or compared. */
export const LIGHT_ITEMS_A_STEP = 1_024;
/** Of items that are searched for in a tree, or changed there. */
export const TREE_ITEMS_A_STEP = 64;

/** Of such items together: long ones fill a step sooner. */
const BYTES_A_STEP = 128 * 1024;

/** `onStep`: may end it by throwing. */
export function atOnce<Result>(work: Work<Result>, onStep?: () => void): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    onStep?.();
  }
}

/** The same work. `onStep`: may end it by throwing. */
export function* checked<Result>(work: Work<Result>, onStep: () => void): Work<Result> {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    onStep();
    yield;
  }
}

export function* inOneStep<Result>(run: () => Result): Work<Result> {
  const result = run();
  yield;
  return result;
}

/** Whether there was another item. For one that may be long: its bytes. */
type Advance = () => boolean | number;

/** Calls `advance` until it returns false. */
export function* repeat(advance: Advance, timesAStep = LIGHT_ITEMS_A_STEP): Work {
  while (advanceBy(advance, timesAStep)) yield;
}

/** Outside the generator, whose loops V8 compiles late. */
function advanceBy(advance: Advance, times: number): boolean {
  for (let i = 0, sizeBytes = 0; i < times && sizeBytes < BYTES_A_STEP; i += 1) {
    const item = advance();
    if (item === false) return false;
    if (item !== true) sizeBytes += item;
  }
  return true;
}

/** Visits the numbers from 0 to before `count`. */
export function countUpTo(count: number, visit: (i: number) => void, timesAStep?: number): Work {
  let next = 0;
  return repeat(() => {
    if (next === count) return false;
    visit(next);
    next += 1;
    return true;
  }, timesAStep);
}

/** The same for items that may be long. `visit` returns the bytes of its item. */
export function countSized(count: number, visit: (i: number) => number, timesAStep?: number): Work {
  let next = 0;
  return repeat(() => next < count && visit(next++), timesAStep);
}

/** Visits the items until `visit` returns false. */
export function visitWhile<T>(items: Iterator<T>, visit: (item: T) => boolean, timesAStep?: number): Work {
  return repeat(() => {
    const next = items.next();
    return next.done !== true && visit(next.value);
  }, timesAStep);
}

export function visitAll<T>(items: Iterator<T>, visit: (item: T) => unknown, timesAStep?: number): Work {
  const goOn = (item: T): boolean => {
    visit(item);
    return true;
  };
  return visitWhile(items, goOn, timesAStep);
}

/** What `make` makes of each item. */
export function* mapping<T, U>(items: Iterator<T>, make: (item: T) => U, timesAStep?: number): Work<U[]> {
  const made: U[] = [];
  yield* visitAll(items, (item) => made.push(make(item)), timesAStep);
  return made;
}
