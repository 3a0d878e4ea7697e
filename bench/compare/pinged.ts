/** How long `PING`s wait while something is done: pinger.ts sends them, in a process of its own. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

/** What a turn of a node may take because of one client. */
export const TURN_MS_MAX = 20;

export interface Pinged<Result> {
  readonly result: Result;
  readonly tookMs: number;
  /** A list for each port. */
  readonly delaysMs: readonly (readonly number[])[];
}

export async function whilePinged<Result>(
  ports: readonly number[],
  run: () => Promise<Result>,
): Promise<Pinged<Result>> {
  const pinger = fork(fileURLToPath(new URL("pinger.js", import.meta.url)), ports.map(String));
  const ended = new AbortController();
  pinger.once("exit", () => ended.abort(new Error("the process that pings has ended")));
  try {
    await once(pinger, "message", { signal: ended.signal });
    const startMs = performance.now();
    const result = await run();
    const tookMs = performance.now() - startMs;
    pinger.send("end");
    const [delaysMs] = (await once(pinger, "message", { signal: ended.signal })) as [number[][]];
    return { result, tookMs, delaysMs };
  } finally {
    pinger.kill();
  }
}
