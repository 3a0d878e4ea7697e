/**
 * The commands of a run (requests/dispatch/waiting-run.ts) that are about one partition, where some need several replicas. Reads
 * and writes take turns: those of one kind that follow each other start together, once all before them are answered. Writes of
 * another level have a turn of their own: those that are passed on keep their order only within a level (forwarded-writes.ts).
 */
import { ReadWindow } from "../../../core/read-window.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import type { Done } from "../../requests/gather.js";
import { levelsOf } from "./command-parts.js";
import { resize } from "./read-windows.js";

/** Carries a command out that waits for no other. */
type Start = (command: PlacedCommand, done: Done) => void;

export class PartitionTurns {
  readonly #commands: readonly PlacedCommand[];
  readonly #start: Start;
  readonly #onEnd: () => void;
  readonly #window = new ReadWindow();
  /** The first that has not started. */
  #next = 0;
  #open = 0;
  #isStarting = false;

  constructor(commands: readonly PlacedCommand[], start: Start, onEnd: () => void) {
    this.#commands = commands;
    this.#start = start;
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
    const last = this.#commands[this.#next - 1];
    if (next.spec.access !== last.spec.access) return false;
    if (next.spec.access === "write") return levelsOf(next.route).write === levelsOf(last.route).write;
    return this.#open < this.#window.size;
  }

  #startNext(): void {
    const command = this.#commands[this.#next];
    this.#next += 1;
    this.#open += 1;
    this.#start(command, (reply) => {
      if (command.spec.access === "read") resize(this.#window, reply, true);
      command.sink.onReply(reply);
      this.#open -= 1;
      this.goOn();
    });
  }
}
