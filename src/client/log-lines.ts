/** The node's log for the program that it runs in, which has a log of its own. */
import { openLogger, silentLogger } from "../platform/logger.js";
import type { LogFields, Logger } from "../ports/logger.js";

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface LogLine {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
  /** Milliseconds since 1970. */
  readonly timeMs: number;
}

export interface LogWish {
  readonly level: LogLevel;
  /** Else the lines go to stderr, as those of `minikey start`. */
  readonly isForProgram: boolean;
}

/** `onLog` for the node to call, which logs in the middle of its work: what is thrown costs the line, and is told once. */
export function guardOnLog(onLog: ((line: LogLine) => void) | undefined): typeof onLog {
  if (onLog === undefined) return undefined;
  let hasWarned = false;
  return (line) => {
    try {
      onLog(line);
    } catch (error) {
      if (!hasWarned)
        process.emitWarning(`onLog has thrown, and lines of minikeydb's log are lost: ${String(error)}`);
      hasWarned = true;
    }
  };
}

/** Silent where nobody wishes for lines. */
export async function openProgramLogger(
  wish: LogWish | undefined,
  onLine: ((line: LogLine) => void) | undefined,
): Promise<Logger> {
  if (wish === undefined) return silentLogger;
  if (!wish.isForProgram || onLine === undefined) return await openLogger({ level: wish.level });
  return lineLogger(wish.level, onLine);
}

/** Calls `onLine` for lines of `level` and above. */
function lineLogger(level: LogLevel, onLine: (line: LogLine) => void): Logger {
  const least = LOG_LEVELS.indexOf(level);
  const write =
    (own: LogLevel): Logger["info"] =>
    (message, fields = {}) => {
      if (LOG_LEVELS.indexOf(own) >= least) onLine({ level: own, message, fields, timeMs: Date.now() });
    };
  return { debug: write("debug"), info: write("info"), warn: write("warn"), error: write("error") };
}
