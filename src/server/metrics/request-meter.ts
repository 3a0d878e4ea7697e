/**
 * Counts commands and how long they take, from when they were read to when their answer was ready, on all ways in
 * together. On the hot path these are additions to numbers that are at hand; whoever wants to know reads them.
 *
 * The clock is read once for the answers that come one after the other in a turn of the event loop. Commands that may
 * take long by themselves have a reading of their own.
 */
import { COLLECTION_GROUPS } from "../../commands/collections/command.js";
import type { Reply } from "../../commands/reply.js";
import type { CommandSpec } from "../../commands/types.js";
import { Durations } from "../../core/durations.js";
import { ERROR_CLASSES, MinikeyError } from "../../core/errors.js";
import { type KeyspaceId, keyspaceId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { type Family, familyOf } from "./family.js";
import { HotKeys } from "./hot-keys.js";
import { type CountFound, LOOKUPS } from "./lookups.js";

/** The least that the latency monitor can be told to notice. */
export const NOTICED_US = 1_000;

/** Answers that share a reading of the clock. */
const ANSWERS_A_READING = 16;
/** From here on an error says that the node could not, not that the client asked for the wrong thing. */
const SERVER_ERROR = 500;
const OVERLOADED = 429;
const DEFAULT_KEYSPACE = keyspaceId(0);

/** One command in one keyspace. */
export class CommandMeasure {
  readonly spec: CommandSpec;
  readonly family: Family;
  readonly keyspace: KeyspaceId;
  /** Of all that were carried out, whatever came of it. */
  readonly durations = new Durations();
  /** Refused or answered with an error, as the client asked for what cannot be. */
  clientErrors = 0;
  /** The node could not do it, or does not know. */
  serverErrors = 0;
  /** Refused before they were carried out: among the errors, and not among the durations. */
  refused = 0;
  /** Looks at one value: takes microseconds by itself. */
  readonly isQuick: boolean;
  /** Of a read: how its answer tells which of its keys were there. */
  readonly countFound: CountFound | undefined;

  constructor(spec: CommandSpec, keyspace: KeyspaceId) {
    this.spec = spec;
    this.family = familyOf(spec);
    this.keyspace = keyspace;
    this.isQuick = spec.routing === "single" && spec.group !== "json" && !goesThroughItems(spec);
    this.countFound = spec.access === "read" ? LOOKUPS.get(spec.name) : undefined;
  }
}

/** Redis calls the other commands on collections `fast`. */
const goesThroughItems = ({ group, flags }: CommandSpec): boolean =>
  COLLECTION_GROUPS.has(group) && !flags.includes("fast");

export class RequestMeter {
  readonly hotKeys: HotKeys;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #measures = new Map<KeyspaceId, Map<CommandSpec, CommandMeasure>>();
  #last: CommandMeasure | undefined = undefined;
  #nowUs = 0;
  #answersLeft = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.hotKeys = new HotKeys(clock);
  }

  /** Where a command is counted. */
  of(spec: CommandSpec, keyspace: KeyspaceId): CommandMeasure {
    const last = this.#last;
    if (last !== undefined && last.spec === spec && last.keyspace === keyspace) return last;
    const measure = this.#find(spec, keyspace);
    this.#last = measure;
    return measure;
  }

  #find(spec: CommandSpec, keyspace: KeyspaceId): CommandMeasure {
    // What is answered without the data is no keyspace's, and stays when one is dropped.
    const home = spec.routing === "local" && familyOf(spec) === "other" ? DEFAULT_KEYSPACE : keyspace;
    let ofKeyspace = this.#measures.get(home);
    if (ofKeyspace === undefined) {
      ofKeyspace = new Map();
      this.#measures.set(home, ofKeyspace);
    }
    let measure = ofKeyspace.get(spec);
    if (measure === undefined) {
      measure = new CommandMeasure(spec, home);
      ofKeyspace.set(spec, measure);
    }
    return measure;
  }

  /** `arrivedUs`: `toStamp` of when the command was read. Returns how long it took, in microseconds. */
  onAnswer(measure: CommandMeasure, arrivedUs: number, reply: Reply): number {
    if (this.#answersLeft === 0 || !measure.isQuick) this.#readClock();
    this.#answersLeft -= 1;
    // The difference is right although stamps begin anew.
    const tookUs = (this.#nowUs - arrivedUs) | 0;
    measure.durations.add(tookUs);
    if (reply instanceof MinikeyError) countError(measure, reply);
    return tookUs;
  }

  onRefused(measure: CommandMeasure, error: MinikeyError): void {
    measure.refused += 1;
    countError(measure, error);
  }

  #readClock(): void {
    this.#nowUs = toStamp(this.#clock.monotonicMs());
    this.#answersLeft = ANSWERS_A_READING;
  }

  /** Time has passed: to be called when answers are sent, or before each. */
  endTurn(): void {
    this.#answersLeft = 0;
  }

  *all(): IterableIterator<CommandMeasure> {
    for (const ofKeyspace of this.#measures.values()) yield* ofKeyspace.values();
  }

  /** Lets go of what was counted in keyspaces that are no more. */
  forgetDropped(exists: (keyspace: KeyspaceId) => boolean): void {
    for (const keyspace of this.#measures.keys()) if (!exists(keyspace)) this.#measures.delete(keyspace);
    this.#last = undefined;
  }

  reset(): void {
    this.#measures.clear();
    this.#last = undefined;
  }
}

/** Microseconds in 32 bits, which begin anew after an hour: a small integer costs no memory. */
export const toStamp = (monotonicMs: number): number => (monotonicMs * 1000) | 0;

function countError(measure: CommandMeasure, { code }: MinikeyError): void {
  const { http } = ERROR_CLASSES[code];
  if (http >= SERVER_ERROR || http === OVERLOADED) measure.serverErrors += 1;
  else measure.clientErrors += 1;
}
