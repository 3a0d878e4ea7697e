/**
 * Ends the process of a node.
 *
 * `process.exit` waits for Node.js's pool of threads, and so for every call to a file system: for ever when that is NFS
 * without its server. Only a signal or `execve` ends such a process.
 */
import { spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/** Calls that are only under way, as one that reads a certificate anew, are over by then. */
const FILE_CALLS_WAIT_MS = 1_000;
const POLL_MS = 10;
/** The same for a node that is at work: it has a sync to finish, and threads to stop. */
const EXIT_WAIT_MS = 3_000;

/**
 * For a node that has stopped, or may go on for a moment. With that status; by SIGTERM when a call to a file system does not
 * return, after `onHanging`.
 */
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

/**
 * Without another turn of the event loop: a node that has failed must not answer or write anything more. So it cannot see
 * whether its calls return, nor does it know those of its other threads. By a signal only where the status cannot be had.
 */
export function endProcessNow(status: number): never {
  // The last listener: those before it flush the log and wait for LMDB.
  process.once("exit", () => {
    tryExecve(status);
    // systemd takes SIGTERM for a clean end, and would not start the node again.
    const signal = status === 0 ? "SIGTERM" : "SIGKILL";
    process.removeAllListeners(signal);
    if (!tryStartWatchdog(signal) && hasFileCalls()) process.kill(process.pid, signal);
  });
  return process.exit(status);
}

const hasFileCalls = (): boolean =>
  process.getActiveResourcesInfo().some((kind) => kind.startsWith("FSReq") || kind === "CloseReq");

/** What the user has preloaded, or a debugger's port, is for the node alone. */
const plainEnvironment = (): NodeJS.ProcessEnv => ({ ...process.env, NODE_OPTIONS: "" });

/** Becomes a program that only exits; the system ends all other threads for that. Node.js has it from 22.15 on. */
function tryExecve(status: number): void {
  const { execPath, execve } = process as { execPath: string; execve?: Execve };
  try {
    // It aborts where it fails, and an upgrade may have removed the program.
    accessSync(execPath, constants.X_OK);
    execve?.(execPath, [execPath, "-e", `process.exit(${status})`], plainEnvironment());
  } catch {
    // Not on Windows, nor under the permission model.
  }
}

type Execve = (file: string, args: readonly string[], environment: NodeJS.ProcessEnv) => never;

/** A process, since threads are stopped before the pool is waited for. Its input ends when this process does. */
function tryStartWatchdog(signal: "SIGTERM" | "SIGKILL"): boolean {
  const script = `
    process.stdin.on("end", () => process.exit()).resume();
    setTimeout(() => {
      console.error("minikey: a file system does not answer: ending by ${signal}");
      process.kill(${process.pid}, "${signal}");
    }, ${EXIT_WAIT_MS});`;
  try {
    // Detached, or a further Ctrl-C would end it.
    const watchdog = spawn(process.execPath, ["-e", script], {
      env: plainEnvironment(),
      stdio: ["pipe", "ignore", "inherit"],
      detached: true,
    });
    return watchdog.pid !== undefined;
  } catch {
    // No memory for it, or no permission.
    return false;
  }
}
