/** What the table and the page both say of a result. */
import type { Summary } from "./latencies.js";
import type { Result } from "./load.js";

export const COLUMNS = ["", "a second", "min", "mean", "p50", "p95", "p99", "p99.9", "max"];

/** All requests, reads and writes, each in the order of `COLUMNS`. */
export function rowsOf(result: Result, showMs: (ms: number) => string): string[][] {
  const rate = ({ count }: Summary) => Math.round(count / result.seconds).toLocaleString("en");
  const rowOf = (name: "all" | "reads" | "writes"): string[] => {
    const { minMs, meanMs, p50Ms, p95Ms, p99Ms, p999Ms, maxMs } = result[name];
    return [name, rate(result[name]), ...[minMs, meanMs, p50Ms, p95Ms, p99Ms, p999Ms, maxMs].map(showMs)];
  };
  return [rowOf("all"), rowOf("reads"), rowOf("writes")];
}

/** `99.500 % answered (5 TIMEOUT)`. Rounded down: 100 % means that nothing failed. */
export function describeAnswered({ all, failed, errors }: Result): string {
  const share = Math.floor((100_000 * all.count) / Math.max(1, all.count + failed)) / 1000;
  const named = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  const reasons = named.length === 0 ? "" : ` (${named.join(", ")})`;
  return `${share.toFixed(failed === 0 ? 0 : 3)} % answered${reasons}`;
}
