/**
 * flock(2) on Linux, for which Node.js has no call. Such a lock belongs to the open file, and not to the process that took it:
 * so the program `flock` (util-linux, BusyBox) takes it on a descriptor of this process, and ends. The lock stays until that
 * descriptor is closed.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";

export type FlockOutcome =
  | { readonly state: "locked" | "held by another" }
  /** There is no such program, or the file system has no locks. */
  | { readonly state: "unsupported"; readonly reason: string };

/** Not the process's own path, in which npm puts the programs of any package first. */
const SYSTEM_PATH = "/usr/bin:/bin:/run/current-system/sw/bin";
/** BusyBox ends with the same after a failure, but then says why. */
const HELD_STATUS = 1;

/** Locks an open file exclusively, without waiting. `path` is where the program is looked for. */
export async function flock(descriptor: number, path = SYSTEM_PATH): Promise<FlockOutcome> {
  let said = "";
  try {
    // Detached, so that a Ctrl-C for this process does not end it.
    const child = spawn("flock", ["-x", "-n", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor],
      env: { PATH: path },
      detached: true,
    });
    child.stderr?.on("data", (chunk: Buffer) => {
      said += chunk.toString();
    });
    const [status, signal] = (await once(child, "close")) as [number | null, string | null];
    if (status === 0) return { state: "locked" };
    if (status === HELD_STATUS && said === "") return { state: "held by another" };
    return { state: "unsupported", reason: said.trim() || `flock ended with ${signal ?? status}` };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { state: "unsupported", reason: code === "ENOENT" ? "there is no program flock" : message };
  }
}
