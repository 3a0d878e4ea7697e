/** The limit on a process's addresses (`ulimit -v`). What is only reserved counts towards it, too. */
import { readFile } from "node:fs/promises";

export async function isAddressSpaceLimited(): Promise<boolean> {
  // Only Linux has the file.
  return limitsAddressSpace(await readFile("/proc/self/limits", "latin1").catch(() => ""));
}

/** `limits`: of the process, as proc(5) has them, or empty. */
export const limitsAddressSpace = (limits: string): boolean => /Max address space\s+\d/.test(limits);
