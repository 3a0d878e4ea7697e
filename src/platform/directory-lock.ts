/**
 * One process at a time in a data directory: two nodes writing one log would destroy it.
 *
 * The lock is something the kernel holds for the process and drops with it, `kill -9` included, so there is
 * no stale lock to judge and no race in taking one over:
 *
 *   Linux        a socket of the abstract namespace named after the directory's device and inode, and flock(2) on the file `lock`
 *   Windows      a named pipe, named alike
 *   macOS, BSD   the file `lock`, opened with O_EXLOCK
 *
 * An abstract socket needs nothing of the system, and is all that version 0.1.0 looks for. But it is seen within one network
 * namespace only: flock(2) keeps apart two containers that share a volume. The file `lock` holds the holder's process id, for
 * people and for the loser's message only.
 */
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { MinikeyError } from "../core/errors.js";
import { flock } from "./flock.js";

export interface DirectoryLock {
  /** Why a process in another container would not see this lock, if so. */
  readonly whyUnseen?: string | undefined;
  /** Harmless when called again. */
  release(): Promise<void>;
}

const LOCK_FILE = "lock";
const ADDRESS_PREFIXES: Partial<Record<NodeJS.Platform, string>> = { linux: "\0", win32: "\\\\.\\pipe\\" };
const ATTEMPTS = 5;
const HOLDER_ANSWER_MS = 500;
/** From <fcntl.h> of macOS and the BSDs; Node.js does not name it. */
const O_EXLOCK = 0x20;

/**
 * Locks a directory that exists for this process. Rejects with `MinikeyError` `DATA_IN_USE`, which names the
 * directory and the process that holds it; a second lock within one process is refused too.
 *
 * @param name of the lock's file: locks of other names in the same directory have nothing to do with this one
 */
export async function lockDirectory(directory: string, name = LOCK_FILE): Promise<DirectoryLock> {
  const { dev, ino } = await fs.promises.stat(directory, { bigint: true });
  const file = path.join(directory, name);
  const address = `minikeydb-${dev}-${ino}${name === LOCK_FILE ? "" : `-${name}`}`;
  /** What is given up at the release, from the last to the first. */
  const held: (() => Promise<void>)[] = [];
  const release = async (): Promise<void> => {
    for (let close = held.pop(); close !== undefined; close = held.pop()) await close();
  };
  try {
    const prefix = ADDRESS_PREFIXES[process.platform];
    if (prefix !== undefined) held.push(await lockAddress(directory, file, `${prefix}${address}`));
    const descriptor = await openLockFile(directory, file, prefix === undefined);
    held.push(() => promisify(fs.close)(descriptor));
    const whyUnseen =
      process.platform === "linux" ? await lockAmongContainers(directory, file, descriptor) : undefined;
    await promisify(fs.ftruncate)(descriptor, 0);
    await promisify(fs.writeFile)(descriptor, `${process.pid}\n`);
    return { whyUnseen, release };
  } catch (error) {
    // Nobody else could, and the process may go on and try again.
    await release();
    throw error;
  }
}

/** Listening on a name is exclusive from the moment of binding it. Resolves with the release. */
async function lockAddress(directory: string, file: string, address: string): Promise<() => Promise<void>> {
  for (let attempt = 1; ; attempt += 1) {
    const server = await listen(address);
    if (server !== undefined) return () => new Promise((resolve) => server.close(() => resolve()));
    const holder = await askHolder(address);
    // The holder may have gone between the two calls.
    if (holder === "gone" && attempt < ATTEMPTS) continue;
    throw inUse(directory, typeof holder === "number" ? holder : await readHolder(file));
  }
}

/** A plain descriptor: the garbage collector would close a `FileHandle` whose lock nobody means to release. */
async function openLockFile(directory: string, file: string, isLocking: boolean): Promise<number> {
  const { O_RDWR, O_CREAT, O_NONBLOCK } = fs.constants;
  try {
    return await promisify(fs.open)(file, O_RDWR | O_CREAT | (isLocking ? O_NONBLOCK | O_EXLOCK : 0), 0o600);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EAGAIN" && code !== "EWOULDBLOCK") throw error;
    throw inUse(directory, await readHolder(file));
  }
}

/** Resolves with the reason where that cannot be done. */
async function lockAmongContainers(
  directory: string,
  file: string,
  descriptor: number,
): Promise<string | undefined> {
  const outcome = await flock(descriptor);
  if (outcome.state === "held by another") throw inUse(directory, await readHolder(file), ELSEWHERE);
  return outcome.state === "unsupported" ? outcome.reason : undefined;
}

/** Undefined when another process listens there. */
function listen(address: string): Promise<net.Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => {
      // A loser that went away before its answer is no concern of the holder.
      socket.on("error", () => socket.destroy());
      socket.end(String(process.pid));
    });
    server.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE" || error.code === "EACCES") resolve(undefined);
      else reject(error);
    });
    // `exclusive`: workers of Node.js's `cluster` module would otherwise share the primary's socket.
    server.listen({ path: address, exclusive: true }, () => {
      server.unref();
      resolve(server);
    });
  });
}

/** The holder's process id; `gone` when nobody listens, `silent` when it does not answer (stopped, busy). */
function askHolder(address: string): Promise<number | "gone" | "silent"> {
  return new Promise((resolve) => {
    const socket = net.connect({ path: address });
    let text = "";
    socket.setTimeout(HOLDER_ANSWER_MS, () => {
      socket.destroy();
      resolve("silent");
    });
    socket.on("data", (chunk: Buffer) => {
      text += chunk.toString("latin1");
    });
    socket.on("end", () => resolve(/^\d+$/.test(text) ? Number(text) : "silent"));
    socket.on("error", () => resolve("gone"));
  });
}

async function readHolder(file: string): Promise<number | undefined> {
  const text = await fs.promises.readFile(file, "latin1").catch(() => "");
  return /^\d+\n$/.test(text) ? Number(text) : undefined;
}

function inUse(
  directory: string,
  holder: number | undefined,
  hint = holder === process.pid ? OWN_HINT : "",
): MinikeyError {
  const who = holder === undefined ? "another process" : `process ${holder}`;
  return new MinikeyError(
    "DATA_IN_USE",
    `data directory ${path.resolve(directory)} is in use by ${who}${hint}`,
  );
}

/** Development servers load a program's modules again and again, and what the last time has opened stays open. */
const OWN_HINT =
  ", which is this one: stop that node first, or share it through globalThis (docs/library.md, Development servers)";

/** Its id means nothing here, and is often this process's own: 1. */
const ELSEWHERE = " in another container or on another machine";
