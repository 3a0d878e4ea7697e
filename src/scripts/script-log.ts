/** What scripts say by `redis.log`, in the node's log: no more than an operator can read. */
import type { Logger } from "../ports/logger.js";

/** By Redis's levels, from `LOG_DEBUG` to `LOG_WARNING`. */
export const LOG_LEVELS = ["debug", "debug", "info", "warn"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
/** Of a line's text; the rest is cut off. */
export const LINE_BYTES_MAX = 1_024;

const LINES_A_SECOND_MAX = 100;
const MS_PER_SECOND = 1_000;

export class ScriptLog {
  readonly #logger: Pick<Logger, LogLevel>;
  readonly #nowMs: () => number;
  #secondEndMs = Number.NEGATIVE_INFINITY;
  /** By level, in that second: what nobody sees crowds out no warning. */
  readonly #lines = new Map<LogLevel, number>();

  constructor(logger: Pick<Logger, LogLevel>, nowMs: () => number) {
    this.#logger = logger;
    this.#nowMs = nowMs;
  }

  write(level: LogLevel, script: string, text: string): void {
    const nowMs = this.#nowMs();
    if (nowMs >= this.#secondEndMs) {
      this.#secondEndMs = nowMs + MS_PER_SECOND;
      this.#lines.clear();
    }
    const lines = (this.#lines.get(level) ?? 0) + 1;
    this.#lines.set(level, lines);
    if (lines <= LINES_A_SECOND_MAX) this.#logger[level]("a script says", { script, text });
    else if (lines === LINES_A_SECOND_MAX + 1)
      this.#logger[level]("scripts say too much: lines are left out");
  }
}
