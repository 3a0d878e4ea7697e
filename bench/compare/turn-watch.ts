/**
 * Is loaded into a node by turns.ts. For each long turn of the event loop, it appends the processor time of its thread to a file,
 * in milliseconds. Linux counts that time in ticks of 1 to 4 ms.
 */
import { appendFileSync, openSync, readSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const LONG_MS_MIN = 5;
const NS_PER_MS = 1e6;

function watchTurns(file: string): void {
  const statistics = openSync("/proc/thread-self/schedstat", "r");
  const text = Buffer.alloc(128);
  const usedMs = (): number =>
    Number.parseInt(text.toString("latin1", 0, readSync(statistics, text, 0, text.length, 0)), 10) /
    NS_PER_MS;
  let beforeMs = usedMs();
  const onTurn = (): void => {
    const nowMs = usedMs();
    if (nowMs - beforeMs >= LONG_MS_MIN) appendFileSync(file, `${nowMs - beforeMs}\n`);
    beforeMs = nowMs;
    // Without a reference it runs in each turn, and causes none.
    setImmediate(onTurn).unref();
  };
  onTurn();
}

const file = process.env["MINIKEYDB_BENCH_TURNS"];
if (isMainThread && file !== undefined) watchTurns(file);
