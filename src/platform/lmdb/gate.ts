/**
 * Keeps a process from ending while a thread of it is inside LMDB. When a process exits, Node.js stops its threads
 * wherever they are and has each close its environment. In a write transaction LMDB then waits for a lock that the thread
 * holds itself, for ever; while it is loaded, opened or read, it may abort the process. So a thread uses it only inside a
 * gate, and an exiting process waits until the thread is through, and closes the gate behind it.
 */
import { hurry } from "./gentle-work.js";

const FREE = 0;
const TAKEN = 1;
const CLOSED = 2;

/** A transaction that takes longer is given up together with the process, as by `kill -9`. */
const WAIT_MS = 10_000;

/** Shared with the thread: two 32-bit words, the gate's state and `waitersAt`. */
export const newGate = (): Int32Array => new Int32Array(new SharedArrayBuffer(8));

/** Counts those who wait for the thread, as gentle-work.ts has it. */
export const waitersAt = (gate: Int32Array): Int32Array => gate.subarray(1);

/** False when the process is exiting. */
const enter = (gate: Int32Array): boolean => Atomics.compareExchange(gate, 0, FREE, TAKEN) !== CLOSED;

function leave(gate: Int32Array): void {
  Atomics.store(gate, 0, FREE);
  Atomics.notify(gate, 0);
}

/** The thread's side: runs `job`, unless the process is exiting. */
export function passGate(gate: Int32Array, job: () => void): void {
  if (!enter(gate)) return;
  try {
    job();
  } finally {
    leave(gate);
  }
}

/** The same for a job of several turns, beside which no other is passed. */
export async function passGateSlowly(gate: Int32Array, job: () => Promise<void>): Promise<void> {
  if (!enter(gate)) return;
  try {
    await job();
  } finally {
    leave(gate);
  }
}

/** For a thread that may read in any turn: it is inside until it exits. False when the process is exiting. */
export function stayInGate(gate: Int32Array): boolean {
  if (!enter(gate)) return false;
  process.on("exit", () => {
    // Threads of this thread are stopped with it.
    closeGuarded();
    leave(gate);
  });
  return true;
}

/** Waits until no job is under way, and lets none begin. False when that takes longer than `waitMs`. */
export function closeGate(gate: Int32Array, waitMs: number): boolean {
  const untilMs = performance.now() + waitMs;
  hurry(waitersAt(gate));
  while (Atomics.compareExchange(gate, 0, FREE, CLOSED) === TAKEN) {
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0) return false;
    Atomics.wait(gate, 0, TAKEN, leftMs);
  }
  return true;
}

/** The gates of this thread's threads, and what asks each to come out. */
const guarded = new Map<Int32Array, (() => void) | undefined>();

function closeGuarded(): void {
  for (const callOut of guarded.values()) callOut?.();
  for (const gate of guarded.keys()) if (!closeGate(gate, WAIT_MS)) process.kill(process.pid, "SIGKILL");
}

/**
 * From now on the process ends only between two jobs; calling what this returns takes that back. `callOut` tells a thread
 * that stays in the gate to exit.
 */
export function guardExit(gate: Int32Array, callOut?: () => void): () => void {
  if (guarded.size === 0) process.on("exit", closeGuarded);
  guarded.set(gate, callOut);
  return () => {
    guarded.delete(gate);
    if (guarded.size === 0) process.off("exit", closeGuarded);
  };
}
