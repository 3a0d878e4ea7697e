/** What a program and the thread of its node say to each other. What clients ask goes over channels of their own. */
import type { MessagePort } from "node:worker_threads";
import { type ErrorCode, MinikeyError, type Outcome } from "../../core/errors.js";
import type { LogLine, LogWish } from "../log-lines.js";

/** What the thread starts with. */
export interface ThreadData {
  /** Of `startNode`, but for functions. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly log: LogWish | undefined;
  /** See platform/lmdb/gate.ts. */
  readonly exitGate: Int32Array;
}

export type ToThread =
  | { readonly kind: "client"; readonly port: MessagePort }
  /** So many lines of the log were taken. */
  | { readonly kind: "log-taken"; readonly lines: number }
  | { readonly kind: "stop" }
  /** The process exits, and waits for the thread to do so first. */
  | { readonly kind: "exit" };

export type FromThread =
  | { readonly kind: "started" }
  /** All is durable, and the directory is free; the thread ends. */
  | { readonly kind: "stopped" }
  | { readonly kind: "log"; readonly line: LogLine }
  /** The node cannot start, or go on; the thread ends. */
  | { readonly kind: "failed"; readonly error: SentError };

/** An error between threads: its class and what is its own would be lost. */
export interface SentError {
  readonly code: ErrorCode | undefined;
  readonly outcome: Outcome | undefined;
  readonly message: string;
  readonly stack: string | undefined;
}

export function toSentError(error: unknown): SentError {
  const { code, outcome } = error instanceof MinikeyError ? error : {};
  if (!(error instanceof Error)) return { code, outcome, message: String(error), stack: undefined };
  return { code, outcome, message: error.message, stack: error.stack };
}

/** What is no `MinikeyError` is a broken invariant: its stack, which is the thread's, is what helps. */
export function fromSentError({ code, outcome, message, stack }: SentError): Error {
  const error =
    code === undefined
      ? new Error(message)
      : new MinikeyError(code, message, outcome === undefined ? {} : { outcome });
  if (code === undefined && stack !== undefined) error.stack = stack;
  return error;
}
