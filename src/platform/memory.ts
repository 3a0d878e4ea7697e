/** How much memory this process may use. */
import { readFileSync } from "node:fs";
import { freemem, totalmem } from "node:os";
import { hostAndPort } from "../core/address.js";

/** The machine's, or the container's where that is less. */
export function availableBytes(): number {
  // 0 or a number beyond all memory when there is no limit.
  const limitBytes = process.constrainedMemory();
  return limitBytes > 0 ? Math.min(limitBytes, totalmem()) : totalmem();
}

/** About what the page cache can keep of a file. `freemem` knows of no container, whose limit the process has to fit in as well. */
export function pageCacheRoomBytes(): number {
  return Math.min(availableBytes() / 2, freemem(), availableBytes() - ownBytes());
}

/** Resident, without mapped files. 0 where the system does not tell, or no descriptor is left to ask it. */
function ownBytes(): number {
  try {
    return (
      1024 * Number(/^RssAnon:\s*(\d+) kB/mu.exec(readFileSync("/proc/self/status", "latin1"))?.[1] ?? 0)
    );
  } catch {
    return 0;
  }
}

/** The rest is for the process itself, for snapshots, and for the log that a restart loads. */
const KEYSPACES_PART = 3 / 4;

/** What keyspaces in memory may take of the node at `address`. `others`: the other members; those on its host share the machine. */
export function memoryKeyspacesBytesMax(address: string, others: readonly string[]): number {
  const [host] = hostAndPort(address);
  const nodes = 1 + others.filter((other) => hostAndPort(other)[0] === host).length;
  return Math.floor(KEYSPACES_PART * Math.min(availableBytes(), totalmem() / nodes));
}
