/**
 * The next keys of a partition as so many replicas have them, for a `FLUSHDB` at that level: one replica may lack what was
 * written before it, and would leave that in place.
 */
import type { ByteReader } from "../../../codec/byte-reader.js";
import { mergedPages } from "../../../commands/listing/fan-out.js";
import type { Reply } from "../../../commands/reply.js";
import { decodeReplyFrom } from "../../../commands/reply-encoding.js";
import { runCommand } from "../../../commands/run.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import { retainReply } from "../../partition/retain-reply.js";
import { type EventualLevel, replicasNeeded, tooFewAnswered } from "../../protocol/levels.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { Done } from "../../requests/gather.js";
import { MOVED } from "../../requests/moved-commands.js";
import { type CommandParts, newDeadlineMs } from "./command-parts.js";
import { DONE, encodeRun, numberRun, RAN, readOutcome } from "./frames.js";
import type { Asker } from "./peer-requests.js";

export interface KeysQuestion {
  /** `SCANPART`. They stay as they are. */
  readonly spec: CommandSpec;
  readonly args: Args;
  readonly group: GroupId;
  readonly level: EventualLevel;
}

export class LevelKeys implements Asker {
  readonly #parts: CommandParts;
  readonly #question: KeysQuestion;
  readonly #deadlineMs: number;
  readonly #done: Done;
  readonly #pages = new Map<NodeId, Reply>();
  /** Replicas that may still answer. */
  #open = 0;
  /** One that was reached cannot answer just now. */
  #wasRefused = false;
  #isDone = false;

  constructor(parts: CommandParts, question: KeysQuestion, done: Done) {
    this.#parts = parts;
    this.#question = question;
    this.#deadlineMs = newDeadlineMs(parts.host);
    this.#done = done;
  }

  /** Asks those that have not answered. */
  start(): void {
    const { host, requests } = this.#parts;
    const { spec, args, group } = this.#question;
    if (host.successorsOf(group).length > 0) {
      this.#finish(MOVED);
      return;
    }
    const replica = host.replica(group);
    if (replica?.isComplete === true)
      this.#take(host.self, runCommand(spec, replica.viewAt(host.nowMs()), args));
    const run = encodeRun("one", spec.opcode, args);
    const encode = (request: number) => numberRun(run, request, this.#deadlineMs - host.clock.monotonicMs());
    for (const node of host.holdersOf(group)) {
      if (node === host.self || this.#pages.has(node) || !host.transport.isUp(node)) continue;
      if (requests.ask(node, group, RAN, this.#deadlineMs, this, encode)) this.#open += 1;
      else this.#wasRefused = true;
    }
    this.#goOn();
  }

  onAnswer(from: NodeId, reader: ByteReader): void {
    const page = readOutcome(reader) === DONE ? decodeReplyFrom(reader) : undefined;
    reader.expectEnd();
    this.#open -= 1;
    this.#take(from, page);
    this.#goOn();
  }

  /** All are asked at once. */
  onSlow(): void {}

  onUnanswered(): void {
    this.#open -= 1;
    this.#goOn();
  }

  #take(from: NodeId, page: Reply | undefined): void {
    if (page === undefined || page instanceof MinikeyError) this.#wasRefused = true;
    else this.#pages.set(from, retainReply(page));
  }

  #goOn(): void {
    if (this.#isDone) return;
    const { host, retryQueue } = this.#parts;
    const { group, level } = this.#question;
    const replicas = host.holdersOf(group).length;
    const { size } = this.#pages;
    if (size >= replicasNeeded(level, replicas)) this.#finish(mergedPages([...this.#pages.values()]));
    else if (this.#open === 0 && !this.#tryAgain())
      this.#finish(retryQueue.isClosed ? nodeStopping() : tooFewAnswered(level, replicas, size));
  }

  /** False when it is of no use, or there is no time left. */
  #tryAgain(): boolean {
    const { retryQueue } = this.#parts;
    const waiting = [this.#question.group, this.#deadlineMs, () => this.start()] as const;
    const wasRefused = this.#wasRefused;
    this.#wasRefused = false;
    return wasRefused ? retryQueue.waitForRoom(...waiting) : retryQueue.wait(...waiting);
  }

  #finish(reply: Reply): void {
    this.#isDone = true;
    this.#done(reply);
  }
}
