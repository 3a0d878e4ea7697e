/** The lanes of all connections to one partition (lane.ts), and their way to its reader and writer. */
import { ByteWriter } from "../../../codec/byte-writer.js";
import { assert } from "../../../core/assert.js";
import type { MinikeyError } from "../../../core/errors.js";
import { LOGGED_READ, loggedReadArgs } from "../../partition/logged-read.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { MovedCommand } from "../moved-commands.js";
import type { PartitionReader } from "../reads/partition-reader.js";
import type { TurnWork } from "../turn-work.js";
import type { PartitionWriter } from "../writes/partition-writer.js";
import { Lane, type LaneHost } from "./lane.js";
import { type Asked, LaneCommand } from "./lane-command.js";
import { isShortRead } from "./short-reads.js";

/** What lanes need of their node. */
export interface LanesHost {
  /** Whether all nodes know reads in the log. */
  readonly mayLogReads: boolean;
  wakeReader(work: TurnWork): void;
  /** Commands wait for the next round, which is not to wait for company. */
  hurry(): void;
}

export class PartitionLanes implements TurnWork, LaneHost {
  isAwake = false;
  readonly #host: LanesHost;
  readonly #reader: PartitionReader;
  readonly #writer: PartitionWriter;
  readonly #lanes = new Map<ContextOrder, Lane>();
  #awake = new Set<Lane>();
  readonly #scratch = new ByteWriter();
  /** Of the commands that have come since the last flush. */
  #deadlineMs: number | undefined;
  /** Other partitions have taken over, or the node stops: nothing leaves any more. */
  #isLeaving = false;

  constructor(host: LanesHost, reader: PartitionReader, writer: PartitionWriter) {
    this.#host = host;
    this.#reader = reader;
    this.#writer = writer;
  }

  /** Commands that neither the reader nor the writer has. */
  get pending(): number {
    let pending = 0;
    for (const lane of this.#lanes.values()) pending += lane.waiting;
    return pending;
  }

  /** Whether all commands of that connection to the partition have to come here. */
  has(order: ContextOrder): boolean {
    return this.#lanes.has(order);
  }

  /** Whether it waits for the next round. */
  add(asked: Asked, order: ContextOrder): boolean {
    let lane = this.#lanes.get(order);
    if (lane === undefined) {
      lane = new Lane(order, this);
      this.#lanes.set(order, lane);
    }
    return lane.add(asked);
  }

  // --- The turn ---

  mayWaitFor(): boolean {
    return true;
  }

  flush(): void {
    const awake = this.#awake;
    this.#awake = new Set();
    this.#deadlineMs = undefined;
    for (const lane of awake) if (!this.#isLeaving) lane.step();
    this.#reader.flush();
  }

  // --- For lanes ---

  /** Not ahead of a read that was given a place while there was a replica here, and that is asked of the leader now. */
  mayLog(order: ContextOrder): boolean {
    return this.#host.mayLogReads && !this.#reader.hasPlacedReadOf(order);
  }

  isDecided(order: ContextOrder): boolean {
    return this.#reader.writes.isDecided(order.openWrite(this.#reader.group));
  }

  whenDecided(order: ContextOrder, run: () => void): void {
    this.#reader.writes.afterWrite(order.openWrite(this.#reader.group), false, run);
  }

  newDeadlineMs(): number {
    return (this.#deadlineMs ??= this.#reader.clock.newDeadlineMs());
  }

  isOver(deadlineMs: number): boolean {
    return this.#reader.clock.isOver(deadlineMs);
  }

  /** A replica may have come here that lacks the connection's writes. */
  sendRead(command: LaneCommand, order: ContextOrder): void {
    const { read, args, asked } = command;
    const reader = this.#reader;
    assert(read !== undefined, "a read is asked for");
    const isStale = asked.guarantee === "stale" && reader.writes.isSettled(order.lastWrite(reader.group));
    reader.submit(read, args, isStale ? "stale" : "linearizable", command, undefined);
  }

  sendWrite({ args, asked: { opcode, level, sink, context } }: LaneCommand): void {
    assert(level !== undefined, "a write is asked for");
    this.#writer.submit(opcode, args, level, sink, context);
  }

  sendRun(run: readonly LaneCommand[], order: ContextOrder): void {
    this.#writer.submitTogether(run, (i) => {
      const { read: spec, args, asked } = run[i];
      if (spec === undefined) return { opcode: asked.opcode, args };
      const read = { spec, args, followers: run.length - 1 - i, isShort: isShortRead(spec, args) };
      return { opcode: LOGGED_READ.opcode, args: loggedReadArgs(read, this.#scratch) };
    });
    if (run.some(({ read }) => read === undefined))
      order.noteWrite(this.#reader.group, this.#reader.writes.given);
  }

  wake(lane: Lane, hasWaited: boolean): void {
    this.#awake.add(lane);
    this.#host.wakeReader(this);
    if (hasWaited) this.#host.hurry();
  }

  /** It may be woken once more, when its connection has another. */
  onEmpty(lane: Lane, order: ContextOrder): void {
    if (this.#lanes.get(order) === lane) this.#lanes.delete(order);
  }

  // --- The end ---

  beginHandover(): void {
    this.#isLeaving = true;
  }

  /** `rest`: what the reader and the writer have not carried out, in its order. The same as it was asked, and what waits here. */
  takeRest(rest: readonly MovedCommand[]): MovedCommand[] {
    const left = rest.map((moved) =>
      moved.sink instanceof LaneCommand ? moved.sink.moved(moved.place) : moved,
    );
    const waiting = [...this.#lanes.values()]
      .flatMap((lane) => lane.takeWaiting())
      .map((command) => command.moved(Number.POSITIVE_INFINITY));
    this.#lanes.clear();
    return [...left, ...waiting];
  }

  /** Refuses what has not left. */
  close(refusal: MinikeyError): void {
    this.#isLeaving = true;
    for (const lane of [...this.#lanes.values()]) lane.refuseWaiting(refusal);
  }
}
