/** Watches how long this node's disk takes, and how late its event loop is: a node that is slow is to lead nothing. */
import { META_GROUP } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Groups } from "./groups.js";
import { HEARTBEAT_TICKS, TICK_MS } from "./raft-options.js";
import { SlowScore } from "./slow-score.js";

export interface SlowWatchParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly groups: Pick<Groups, "all" | "get">;
}

const SECOND_MS = 1_000;
/** Between two ticks of a node at rest, with a tick more for those around it that are late by a little. */
const GAP_MS_MAX = (HEARTBEAT_TICKS + 1) * TICK_MS;

export class SlowWatch {
  readonly #parts: SlowWatchParts;
  readonly #score = new SlowScore();
  #lookedMs: number;
  #secondMs: number;
  #stalledMs = 0;
  /** In the logs of what this node leads. */
  #entries = 0;
  /** When the write was asked for that is waited for. */
  #askedMs: number | undefined;
  #diskMs = 0;

  constructor(parts: SlowWatchParts) {
    this.#parts = parts;
    this.#lookedMs = parts.clock.monotonicMs();
    this.#secondMs = this.#lookedMs;
  }

  get isSlow(): boolean {
    return this.#score.isSlow;
  }

  /** Once a tick of the node. */
  tick(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#stalledMs += Math.max(0, nowMs - this.#lookedMs - GAP_MS_MAX);
    this.#lookedMs = nowMs;
    if (nowMs - this.#secondMs < SECOND_MS) return;
    this.#secondMs = nowMs;
    const wasSlow = this.isSlow;
    const waitedMs = this.#askedMs === undefined ? 0 : nowMs - this.#askedMs;
    const second = { diskMs: Math.max(this.#diskMs, waitedMs), stalledMs: this.#stalledMs };
    this.#score.add(second);
    this.#stalledMs = 0;
    this.#diskMs = 0;
    this.#tell(wasSlow, second);
    this.#ask(nowMs);
  }

  /** One small record more, where others are written anyway; and while the node is slow, so that it is seen when it is not. */
  #ask(nowMs: number): void {
    const { clock, groups, logger } = this.#parts;
    let entries = 0;
    for (const { core, isLeader } of groups.all()) if (isLeader) entries += core.lastIndex;
    const isIdle = entries === this.#entries && !this.isSlow;
    this.#entries = entries;
    const meta = groups.get(META_GROUP);
    if (isIdle || meta === undefined || this.#askedMs !== undefined) return;
    this.#askedMs = nowMs;
    const onWritten = () => {
      this.#diskMs = clock.monotonicMs() - nowMs;
      this.#askedMs = undefined;
    };
    meta.recordCommitted().then(onWritten, (error: unknown) => {
      logger.warn("cannot tell how long the disk takes", { error: String(error) });
    });
  }

  #tell(wasSlow: boolean, second: { readonly diskMs: number; readonly stalledMs: number }): void {
    if (wasSlow === this.isSlow) return;
    const { logger } = this.#parts;
    if (wasSlow) logger.info("this node is as fast as it should be again, and leads partitions");
    else logger.warn("this node is slow: others lead its partitions until it is well again", { ...second });
  }
}
