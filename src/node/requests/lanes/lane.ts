/**
 * The commands of one connection to a partition that has no replica here, while reads are among them (docs/adr/0047).
 *
 * Such a read has no place among what this node applies. So the lane sends the commands in steps that cannot pass each other:
 *
 * ```
 *   sent by the client   GET a  GET b │ SET a  GET a  SET b  GET c │ GET a  GET a
 *   steps                asked of the │ a run: one piece of the    │ asked of the leader,
 *                        leader       │ log, reads included        │ once the run is answered
 * ```
 *
 * Invariants:
 * - Reads are asked of the leader only when the writes before them are decided, and no write leaves before they are answered.
 * - Nothing leaves while a run is under way: what the partition leaves out of it (partition/logged-read.ts) comes next.
 *
 * Each step has a request's time. When one fails for want of a leader, what has waited that long behind it is refused.
 */
import type { Reply } from "../../../commands/reply.js";
import { BATCH_WEIGHT_MAX } from "../../../commands/weight.js";
import { MinikeyError } from "../../../core/errors.js";
import { Queue } from "../../../core/queue.js";
import { isLeftOut } from "../../partition/logged-read.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import { asErrorOfRead, refusalError } from "../../protocol/refusal.js";
import { type Asked, LaneCommand } from "./lane-command.js";

/** The partition, as a lane sees it. */
export interface LaneHost {
  /** Whether reads of that connection may go into the log now. */
  mayLog(order: ContextOrder): boolean;
  /** Whether a read from now on sees what has become of the connection's writes. */
  isDecided(order: ContextOrder): boolean;
  whenDecided(order: ContextOrder, run: () => void): void;
  /** Of a command that comes in this turn. */
  newDeadlineMs(): number;
  isOver(deadlineMs: number): boolean;
  sendRead(command: LaneCommand, order: ContextOrder): void;
  /** It is answered without the lane. */
  sendWrite(command: LaneCommand): void;
  sendRun(run: readonly LaneCommand[], order: ContextOrder): void;
  /** Has `step` called at the end of the turn. `hasWaited`: it is not to wait for company, too. */
  wake(lane: Lane, hasWaited: boolean): void;
  onEmpty(lane: Lane, order: ContextOrder): void;
}

const RUN_BYTES_MAX = 256 * 1024;
const RUN_LENGTH_MIN = 2;

export class Lane {
  readonly #order: ContextOrder;
  readonly #host: LaneHost;
  readonly #waiting = new Queue<LaneCommand>();
  /** Asked of the leader, and not answered. */
  #reads = 0;
  /** Of the run under way: how many commands it has, how many are not answered, and those that were left out. */
  #runLength = 0;
  #inRun = 0;
  #leftOut: LaneCommand[] = [];
  /** Twice what the last run got through, where it was cut short: else the same commands would be sent again and again. */
  #runLengthMax = BATCH_WEIGHT_MAX;
  #awaitsWrites = false;
  /** No leader has answered the last step. */
  #hasFailed = false;

  constructor(order: ContextOrder, host: LaneHost) {
    this.#order = order;
    this.#host = host;
  }

  /** Commands that have not left. */
  get waiting(): number {
    return this.#waiting.length + this.#leftOut.length;
  }

  /** False when it has left at once, as a read does whose connection writes nothing just now. */
  add(asked: Asked): boolean {
    const command = new LaneCommand(asked, this.#order, this.#onReply);
    const isNext = this.#waiting.length + this.#inRun === 0;
    if (isNext && command.read !== undefined && !this.#order.hasOpenWrites) {
      this.#sendRead(command);
      return false;
    }
    command.deadlineMs = this.#host.newDeadlineMs();
    this.#waiting.push(command);
    this.#host.wake(this, false);
    return true;
  }

  /** Sends what may leave. */
  step(): void {
    if (this.#hasFailed) this.#refuseOverdue();
    while (this.#inRun === 0 && this.#waiting.length > 0) {
      const joining = this.#joining();
      if (!this.#isWorthRun(joining)) {
        if (!this.#sendSingly(Math.max(1, joining.length))) return;
      } else if (this.#reads === 0) this.#sendRun(joining);
      else return;
    }
    this.#tellIfEmpty();
  }

  #refuseOverdue(): void {
    this.#hasFailed = false;
    const refusal = refusalError("unreachable");
    for (let next = this.#waiting.peek(); next !== undefined; next = this.#waiting.peek()) {
      if (!this.#host.isOver(next.deadlineMs)) return;
      this.#waiting.shift();
      this.#answer(next, refusal);
    }
  }

  /** The first of those that wait, as many as may be one run. */
  #joining(): LaneCommand[] {
    const joining: LaneCommand[] = [];
    let [weight, sizeBytes] = [0, 0];
    for (const command of this.#waiting) {
      weight += command.weight;
      sizeBytes += command.args.bytes.length;
      const isFull = weight > BATCH_WEIGHT_MAX || sizeBytes > RUN_BYTES_MAX;
      if (!command.mayJoin || isFull || joining.length === this.#runLengthMax) break;
      joining.push(command);
    }
    return joining;
  }

  /** Reads that have no write to wait for, nor one that waits for them, stay out of the log. */
  #isWorthRun(commands: readonly LaneCommand[]): boolean {
    if (!commands.some(isRead) || (commands.every(isRead) && this.#host.isDecided(this.#order))) return false;
    return this.#host.mayLog(this.#order);
  }

  /** False when one of so many has to wait. */
  #sendSingly(count: number): boolean {
    for (let left = count; left > 0; left -= 1) {
      const command = this.#waiting.peek();
      if (command === undefined || !(isRead(command) ? this.#mayRead() : this.#reads === 0)) return false;
      this.#waiting.shift();
      if (isRead(command)) this.#sendRead(command);
      else {
        this.#host.sendWrite(command);
        command.leave();
      }
    }
    return true;
  }

  /** If not, the lane is woken when it may. */
  #mayRead(): boolean {
    if (this.#host.isDecided(this.#order)) return true;
    if (this.#awaitsWrites) return false;
    this.#awaitsWrites = true;
    this.#host.whenDecided(this.#order, () => {
      this.#awaitsWrites = false;
      this.#host.wake(this, true);
    });
    return false;
  }

  #sendRead(command: LaneCommand): void {
    this.#reads += 1;
    this.#host.sendRead(command, this.#order);
  }

  #sendRun(run: readonly LaneCommand[]): void {
    this.#waiting.drop(run.length);
    this.#runLength = run.length;
    this.#inRun = run.length;
    this.#host.sendRun(run, this.#order);
  }

  readonly #onReply = (command: LaneCommand, reply: Reply): void => {
    const isInRun = this.#inRun > 0;
    const comesAgain = isInRun && (isLeftOut(reply) || (isRead(command) && hasNoRoom(reply)));
    if (comesAgain) this.#leftOut.push(command);
    this.#hasFailed = isUnanswered(reply);
    if (!isInRun) this.#reads -= 1;
    else if (--this.#inRun === 0) this.#endRun();
    if (this.#reads + this.#inRun === 0 && this.#waiting.length > 0) this.#host.wake(this, true);
    else this.#tellIfEmpty();
    if (!comesAgain) this.#answer(command, reply);
  };

  /** The read that was left out first is asked of the leader, and so are those right behind it, which may well be as large. */
  #endRun(): void {
    const leftOut = this.#leftOut;
    const through = leftOut.length === 0 ? this.#runLengthMax : this.#runLength - leftOut.length;
    this.#runLengthMax = Math.max(RUN_LENGTH_MIN, Math.min(2 * through, BATCH_WEIGHT_MAX));
    if (leftOut.length === 0) return;
    this.#leftOut = [];
    this.#waiting.prepend(leftOut);
    for (const command of this.#waiting) {
      if (!isRead(command)) return;
      command.mayJoin = false;
    }
  }

  #answer(command: LaneCommand, reply: Reply): void {
    const isFailedRead = isRead(command) && reply instanceof MinikeyError;
    command.asked.sink.onReply(isFailedRead ? asErrorOfRead(reply) : reply);
    command.leave();
    this.#order.finish(isRead(command) ? "read" : "write");
  }

  #tellIfEmpty(): void {
    if (this.#reads + this.#inRun + this.#waiting.length === 0) this.#host.onEmpty(this, this.#order);
  }

  /** Those that have not left, in their order: they are this lane's no more. */
  takeWaiting(): LaneCommand[] {
    return [...this.#leftOut.splice(0), ...this.#waiting.takeAll()];
  }

  refuseWaiting(refusal: MinikeyError): void {
    for (const command of this.takeWaiting()) this.#answer(command, refusal);
  }
}

/** Then nothing of the run is carried out from here on, and its reads need no room. */
const hasNoRoom = (reply: Reply): boolean => reply instanceof MinikeyError && reply.code === "OVERLOADED";

const isUnanswered = (reply: Reply): boolean =>
  reply instanceof MinikeyError && (reply.code === "NO_QUORUM" || reply.code === "OUTCOME_UNKNOWN");

const isRead = ({ read }: LaneCommand): boolean => read !== undefined;
