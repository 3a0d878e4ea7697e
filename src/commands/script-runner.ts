/**
 * Scripts as the rest knows them. `EVAL` begins a run, and the data carries out `SCRIPT.RUN`, which names it: on a view that
 * is staged by the node that was asked (staged-view.ts), so that a script runs there alone, and what it writes is made
 * everywhere as of any transaction.
 */
import type { Bytes, Key } from "../core/bytes.js";
import type { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import type { Reply } from "./reply.js";
import type { Args, CommandSpec, KeyValueView } from "./types.js";

/** What was published by a script, for when all that it has written has taken effect. */
export interface Publication {
  readonly kind: "channel" | "shard";
  readonly channel: Bytes;
  readonly message: Bytes;
}

export interface ScriptRun {
  /** The script's SHA-1, in hexadecimal. */
  readonly name: string;
  readonly isReadOnly: boolean;
  /** Where `KEYS` has an empty text, as programs give it for a key that they do not need. `SCRIPT.RUN` has the others. */
  readonly emptyKeys: readonly number[];
  /** Why the user may not do that; undefined when he may. */
  readonly refusal: (spec: CommandSpec, args: Args) => MinikeyError | undefined;
  /** Why there is no memory for that command; without one, for any more data. */
  readonly memoryRefusal?: (command?: {
    readonly spec: CommandSpec;
    readonly args: Args;
  }) => MinikeyError | undefined;
  /** Its user may do everything. */
  readonly isUnrestricted?: boolean;
  /** Of its random numbers, when another node has chosen it. */
  readonly seed?: number;
  /** It stands in a `MULTI`, which a lack of memory refuses as a whole. */
  readonly isQueued?: boolean;
  /** The script runs from its start, for the first time or again. */
  readonly onTry: () => void;
  /** The script has called a command that has this `refusal`. */
  readonly onRefused: (refusal: MinikeyError) => void;
  /** Whether that is the number of the keyspace that it runs in: it can select no other. */
  readonly hasSelected: (number: string) => boolean;
  /** How many clients listen now. */
  readonly receiverCount: (kind: Publication["kind"], channel: Key) => number;
}

/** All that another node needs to carry a run out as this one would. */
export interface PortableRun extends Pick<ScriptRun, "name" | "isReadOnly" | "emptyKeys"> {
  readonly source: Bytes;
  readonly seed: number;
}

/**
 * Thrown through all commands by what would hold up the event loop if it ran at once: a slow script, a heavy `MULTI` that
 * has a script, however quick, or one that answers megabytes. It is to begin again, in steps.
 */
export class TooLongForTurn extends Error {}

/** A node's scripts. */
export interface Scripts {
  /** Scripts can be run at once. */
  readonly isReady: boolean;
  /** Until they can. */
  prepare(): Promise<void>;
  /** Keeps a script. Returns its name. Throws `SYNTAX` for what is none. */
  load(source: Bytes): string;
  /** Keeps one that another node has loaded under that name. It need not be ready for this. */
  keep(name: string, source: Bytes): void;
  has(name: string): boolean;
  /** Forgets all scripts. */
  flush(): void;
  /** Returns the run's number. Throws `NO_SCRIPT`, and `BAD_REQUEST` for one that says it writes where it may not. */
  begin(run: ScriptRun): number;
  /** Carries the run out, to its end; again when an entry was missing. Throws `TooLongForTurn`. */
  carryOut(run: number, view: KeyValueView, args: Args): Reply;
  /** The same, however long it takes. Steps that have begun are given up by the run's next try, and by its end. */
  steps(run: number, view: KeyValueView, args: Args): Work<Reply>;
  /** Undefined for a run that has to stay here: it is slow or has ended, or something may be refused to it. */
  describe(run: number): PortableRun | undefined;
  /** Its last try was on another node, and has published these. */
  adopt(run: number, publications: readonly Publication[]): void;
  /** Stops the slow runs that have not come to their end. False when there are none. */
  kill(): boolean;
  /** The node is stopping: from now on a slow run is stopped after its next step, also one that begins later. */
  stopSlowRuns(): void;
  /** Returns what its last try has published. */
  end(run: number): readonly Publication[];
}
