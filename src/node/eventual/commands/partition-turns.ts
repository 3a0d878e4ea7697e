/**
 * The commands of a run (requests/dispatch/waiting-run.ts) that are about one partition, where some need several replicas. Reads
 * and writes take turns: those of one kind that follow each other start together, once all before them are answered. Writes of
 * another level have a turn of their own: those that are passed on keep their order only within a level (forwarded-writes.ts).
 *
 * When replicas have been silent for a command, later ones that need the same of them are refused: each would wait as long.
 */

import { type GroupId } from "../../../core/ids.js";
import type { ReadWindow } from "../../../core/read-window.js";
import { REWRITTEN_BYTES_MAX } from "../../protocol/context-order.js";
import type { ReplySink } from "../../protocol/database.js";
import { isUnserved, replicasAreSilent } from "../../protocol/levels.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import type { Done } from "../../requests/gather.js";
import { type EventualHost } from "../parts.js";
import { levelsOf } from "./command-parts.js";
import { fetchingIn, resize } from "./read-windows.js";
import { rewrittenBytes } from "./rewritten-bytes.js";

/** Of a request's time. What fails sooner, as when a connection breaks, says nothing of the next command. */
const SILENT_SHARE = 0.5;

/** Carries a command out that waits for no other. */
type Start = (command: PlacedCommand, sink: ReplySink) => void;

/** What the partitions of one run have in common. */
export interface TurnsParts {
  readonly host: Pick<EventualHost, "clock" | "replica" | "requestTimeoutMs">;
  readonly start: Start;
  /** Of the connection. */
  readonly window: ReadWindow;
  /** Each has an equal part of the window and of what may be rewritten, and one command at least. */
  readonly partitions: number;
}

export class PartitionTurns {
  readonly #parts: TurnsParts;
  readonly #group: GroupId;
  readonly #commands: readonly PlacedCommand[];
  readonly #onEnd: () => void;
  /** Those that replicas have been silent for, one of each kind. */
  readonly #unserved: PlacedCommand[] = [];
  /** The first that has not started. */
  #next = 0;
  #open = 0;
  /** Since none was open. */
  #rewrittenBytes = 0;
  #isStarting = false;

  constructor(parts: TurnsParts, group: GroupId, commands: readonly PlacedCommand[], onEnd: () => void) {
    this.#parts = parts;
    this.#group = group;
    this.#commands = commands;
    this.#onEnd = onEnd;
  }

  /** What is answered at once comes back here: this loop goes on, and no other begins inside it. */
  goOn(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#mayStartNext) this.#startNext();
    this.#isStarting = false;
    if (this.#open === 0) this.#onEnd();
  }

  get #mayStartNext(): boolean {
    const next = this.#commands.at(this.#next);
    if (next === undefined) return false;
    if (this.#open === 0) return true;
    if (this.#rewrittenBytes >= REWRITTEN_BYTES_MAX / this.#parts.partitions) return false;
    const last = this.#commands[this.#next - 1];
    if (next.spec.access !== last.spec.access) return false;
    if (next.spec.access === "write") return levelsOf(next.route).write === levelsOf(last.route).write;
    return this.#open < this.#parts.window.size / this.#parts.partitions;
  }

  #startNext(): void {
    const command = this.#commands[this.#next];
    this.#next += 1;
    if (this.#isHopeless(command)) command.sink.onReply(replicasAreSilent());
    else this.#start(command);
  }

  #isHopeless({ spec: { access }, route }: PlacedCommand): boolean {
    const kind = access === "read" ? "read" : "write";
    return this.#unserved.some(
      (one) => one.spec.access === access && levelsOf(one.route)[kind] === levelsOf(route)[kind],
    );
  }

  #start(command: PlacedCommand): void {
    const { clock, requestTimeoutMs } = this.#parts.host;
    const silentMs = clock.monotonicMs() + SILENT_SHARE * requestTimeoutMs;
    if (this.#open === 0) this.#rewrittenBytes = 0;
    if (command.spec.access === "write")
      this.#rewrittenBytes += rewrittenBytes(this.#parts.host, command, this.#group);
    this.#open += 1;
    const onReply: Done = (reply) => {
      const wereSilent = isUnserved(reply) && clock.monotonicMs() >= silentMs;
      if (wereSilent && !this.#isHopeless(command)) this.#unserved.push(command);
      const areReadsWaiting = this.#commands.at(this.#next)?.spec.access === "read";
      if (command.spec.access === "read") resize(this.#parts.window, reply, areReadsWaiting);
      command.sink.onReply(reply);
      this.#open -= 1;
      this.goOn();
    };
    this.#parts.start(command, fetchingIn(this.#parts.window, onReply));
  }
}
