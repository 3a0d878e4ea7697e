/**
 * The commands that took longest to answer, for `SLOWLOG`. Time spent waiting, for the disk or for other nodes, counts:
 * mostly that is what makes a command slow here.
 *
 * To keep a quick command's arguments costs a tenth of the command. So of those that are read at the same time, only the
 * first and every 64th is looked at, which also keeps one slow moment from filling the log; all of them when the threshold
 * is below a millisecond, as nobody asks for that for long.
 */
import type { Args } from "../../commands/types.js";
import { type KeptArguments, keepArguments } from "./kept-arguments.js";
import type { CommandMeasure } from "./request-meter.js";

export interface SlowCommand {
  readonly id: number;
  readonly wallMs: number;
  readonly tookUs: number;
  readonly args: KeptArguments;
  /** Its address, and the name that it has given itself. */
  readonly client: string;
  readonly clientName: string;
}

const SLOWER_THAN_US = 10_000;
const LENGTH_MAX = 128;
/** In memory, whatever `slowlog-max-len` says. */
const LENGTH_LIMIT = 100_000;

const ALL_BELOW_US = 1_000;
const LOOKED_AT_OF = 64;

export class SlowLog {
  /** −1 for none. */
  #slowerThanUs = SLOWER_THAN_US;
  #lengthMax = LENGTH_MAX;
  /** The newest last. */
  #commands: SlowCommand[] = [];
  #nextId = 0;
  /** Quick commands to pass over. */
  #toSkip = 0;

  get slowerThanUs(): number {
    return this.#slowerThanUs;
  }

  set slowerThanUs(durationUs: number) {
    this.#slowerThanUs = durationUs;
  }

  get lengthMax(): number {
    return this.#lengthMax;
  }

  set lengthMax(length: number) {
    this.#lengthMax = length;
    this.#trim();
  }

  get length(): number {
    return this.#commands.length;
  }

  /** What is to be given to `onAnswer`; undefined for a command that is not looked at. */
  keep(measure: CommandMeasure, args: Args): KeptArguments | undefined {
    if (this.#slowerThanUs < 0) return undefined;
    if (measure.isQuick && this.#slowerThanUs >= ALL_BELOW_US) {
      this.#toSkip -= 1;
      if (this.#toSkip >= 0) return undefined;
      this.#toSkip = LOOKED_AT_OF - 1;
    }
    return keepArguments(measure.spec, args);
  }

  /** What is read from now on is read at another time. */
  endTurn(): void {
    this.#toSkip = 0;
  }

  add({ wallMs, tookUs, args, client, clientName }: Omit<SlowCommand, "id">): void {
    this.#commands.push({ id: this.#nextId, wallMs, tookUs, args, client, clientName });
    this.#nextId += 1;
    this.#trim();
  }

  /** The newest first. */
  newest(count: number): SlowCommand[] {
    return this.#commands.slice(Math.max(0, this.#commands.length - count)).toReversed();
  }

  reset(): void {
    this.#commands = [];
  }

  #trim(): void {
    const tooMany = this.#commands.length - Math.min(this.#lengthMax, LENGTH_LIMIT);
    if (tooMany === 1) this.#commands.shift();
    else if (tooMany > 0) this.#commands.splice(0, tooMany);
  }
}
