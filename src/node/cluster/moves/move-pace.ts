/** How fast replicas have been copied since the present moves began, began anew or got another pace, and so how long the rest will take. */
import type { Clock } from "../../../ports/clock.js";
import type { CopyInfo, RebalancePace } from "../../protocol/database.js";

/** What a move takes beside its data, in the time of so many bytes. */
const MOVE_BYTES = 256 * 1024;
/** With nothing under way for so long, the next moves are others. */
const OVER_AFTER_MS = 5_000;
/** Before that, the pace says nothing. */
const KNOWN_AFTER_MS = 2_000;

const nameOf = ({ keyspace, partition, to }: CopyInfo): string => `${keyspace} ${partition} ${to}`;
const restOf = ({ bytes, copiedBytes }: CopyInfo): number => bytes - copiedBytes + MOVE_BYTES;
const copiedOf = (copies: readonly CopyInfo[]): number =>
  copies.reduce((sum, one) => sum + one.copiedBytes, 0);

export class MovePace {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #underWay = new Map<string, CopyInfo>();
  #beganMs = 0;
  #busyAtMs = Number.NEGATIVE_INFINITY;
  /** Of those that have ended, less what was copied at another pace. */
  #endedBytes = 0;
  #setting: RebalancePace | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** From time to time. */
  look(copies: readonly CopyInfo[], pace: RebalancePace): void {
    const nowMs = this.#clock.monotonicMs();
    const underWay = new Map(copies.map((copy) => [nameOf(copy), copy]));
    for (const [name, { bytes }] of this.#underWay)
      if (!underWay.has(name)) this.#endedBytes += bytes + MOVE_BYTES;
    if (this.#underWay.size === 0 && nowMs - this.#busyAtMs > OVER_AFTER_MS) {
      this.#beganMs = nowMs;
      this.#endedBytes = 0;
    } else if (pace !== this.#setting || copies.some((copy) => this.#hasBegunAnew(copy))) {
      this.#beganMs = nowMs;
      this.#endedBytes = -copiedOf(copies);
    }
    this.#setting = pace;
    this.#underWay = underWay;
    if (copies.length > 0) this.#busyAtMs = nowMs;
  }

  /** Not one that only shrinks a little, as keys are deleted. */
  #hasBegunAnew(copy: CopyInfo): boolean {
    const lostBytes = (this.#underWay.get(nameOf(copy))?.copiedBytes ?? 0) - copy.copiedBytes;
    return lostBytes > Math.max(MOVE_BYTES, copy.copiedBytes);
  }

  /** Undefined while it cannot be told. */
  secondsFor(copies: readonly CopyInfo[]): number | undefined {
    const spentMs = this.#clock.monotonicMs() - this.#beganMs;
    const doneBytes = this.#endedBytes + copiedOf([...this.#underWay.values()]);
    const isHeldUp = copies.some(({ state }) => state === "no-room");
    if (isHeldUp || spentMs < KNOWN_AFTER_MS || doneBytes <= 0) return undefined;
    const restBytes = copies.reduce((sum, copy) => sum + restOf(copy), 0);
    return Math.ceil((restBytes / doneBytes) * (spentMs / 1_000));
  }
}
