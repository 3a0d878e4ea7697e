/** Asks again and again while the page can be seen. */
import { useEffect, useRef, useState } from "preact/hooks";
import { begin } from "./task.js";

export interface Polled<Value> {
  /** The latest answer, which may be an old one. */
  readonly value: Value | undefined;
  /** Why there has been no newer one. */
  readonly error: unknown;
  /** Asks now; resolves when that is over, with an answer or without. */
  readonly again: () => Promise<void>;
}

/** `ask` is to stay the same function as long as it asks the same. `first`: an answer that is there already. */
export function usePolled<Value>(ask: () => Promise<Value>, everyMs: number, first?: Value): Polled<Value> {
  const [value, setValue] = useState(first);
  const [error, setError] = useState<unknown>();
  const [round, setRound] = useState(0);
  const waiting = useRef<(() => void)[]>([]);
  useEffect(() => {
    const askers = waiting.current.splice(0);
    let timer: number | undefined;
    let isOver = false;
    const next = async () => {
      timer = undefined;
      if (!document.hidden) {
        try {
          const answer = await ask();
          if (isOver) return;
          setValue(answer);
          setError(undefined);
        } catch (problem) {
          if (isOver) return;
          setError(problem);
        }
      }
      timer = window.setTimeout(() => begin(next()), everyMs);
    };
    const onShown = () => {
      if (document.hidden || timer === undefined) return;
      clearTimeout(timer);
      begin(next());
    };
    document.addEventListener("visibilitychange", onShown);
    begin(
      next().then(() => {
        for (const resolve of askers) resolve();
      }),
    );
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onShown);
    };
  }, [ask, everyMs, round]);
  const again = () =>
    new Promise<void>((resolve) => {
      waiting.current.push(resolve);
      setRound((last) => last + 1);
    });
  return { value, error, again };
}
