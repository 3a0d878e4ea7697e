/** What the system says about the memory that this process may reserve. Only Linux says anything. */
import { readFile } from "node:fs/promises";

export interface MemoryLimits {
  /** The process may map all it likes; where that cannot be asked, it may. */
  readonly hasAddressSpace: boolean;
  /** No allocation of a few megabytes fails: the system ends a process when memory runs out. False where that cannot be asked. */
  readonly overcommits: boolean;
}

const read = (path: string): Promise<string> => readFile(path, "latin1").catch(() => "");

export async function readMemoryLimits(): Promise<MemoryLimits> {
  return parseMemoryLimits(
    await read("/proc/self/limits"),
    await read("/proc/sys/vm/overcommit_memory"),
    process.arch,
  );
}

/** The texts are as proc(5) has them, or empty. */
export function parseMemoryLimits(limits: string, overcommitMode: string, arch: string): MemoryLimits {
  const addressSpace = /Max address space\s+(\S+)/.exec(limits)?.[1];
  const isUnlimited = addressSpace === "unlimited" && /Max data size\s+unlimited/.test(limits);
  return {
    hasAddressSpace: addressSpace === undefined || addressSpace === "unlimited",
    overcommits: isUnlimited && /^[01]/.test(overcommitMode) && arch.endsWith("64"),
  };
}
