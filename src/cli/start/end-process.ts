/**
 * Ends the process of a node that has stopped, or is not to be waited for.
 *
 * `process.exit` waits for Node.js's pool of threads, and so for every call to a file system: for ever when that is NFS
 * without its server. Only a signal ends such a process.
 */
import { setTimeout as sleep } from "node:timers/promises";

/** Calls that are only under way, as one that reads a certificate anew, are over by then. */
const FILE_CALLS_WAIT_MS = 1_000;
const POLL_MS = 10;

/** With that status; by SIGTERM when a call to a file system does not return, after `onHanging`. */
export async function endProcess(status: number, onHanging: () => void): Promise<never> {
  const untilMs = performance.now() + FILE_CALLS_WAIT_MS;
  while (hasFileCalls() && performance.now() < untilMs) await sleep(POLL_MS);
  if (hasFileCalls()) {
    onHanging();
    process.removeAllListeners("SIGTERM");
    process.kill(process.pid, "SIGTERM");
  }
  // Also for the first process of a container, which no signal of its own ends.
  return process.exit(status);
}

const hasFileCalls = (): boolean =>
  process.getActiveResourcesInfo().some((kind) => kind.startsWith("FSReq") || kind === "CloseReq");
