/** A transaction from when it is asked for until it is answered: what its queue and its rounds know of it. */

import type { Reply } from "../../../commands/reply.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import type { StagedView } from "../../../commands/transactions/staged-view.js";
import type { KeyValueView, Slices } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import type { NodeId } from "../../../core/ids.js";
import type { Work } from "../../../core/work.js";
import type { Route } from "../../cluster/router.js";
import { type ReplySink } from "../../protocol/database.js";
import type { TransactionPlace } from "../../protocol/transaction-place.js";
import type { Entries, KnownEntries } from "../reads/snapshot-reads.js";
import type { Prefixes } from "./guards.js";
import type { AskedWrite } from "./staged-replies.js";

/** Who has asked for a transaction. */
export interface TransactionSink extends ReplySink {
  /** All partitions have voted yes: whoever acts from now on, acts after the transaction. */
  onCommitted(): void;
}

export interface Origin {
  readonly node: NodeId;
  /** Whose commands are in the shipment. */
  readonly connections: number;
}

/** What is carried out as one by the node that was asked. It is told its reply, or why there is none. */
export interface Transaction extends TransactionSink {
  /** Those that it will be about, as far as that is known, each once. */
  namedKeys(): readonly Key[];
  /** Does the work of `namedKeys` ahead. */
  gatherKeys(): Work;
  /** It may want others, as scripts do. */
  readonly findsKeys: boolean;
  readonly mayWrite: boolean;
  /** As `RequestContext` has it, by now. */
  readonly hasClientLeft: boolean;
  /**
   * Carried out on a view that holds its writes back: again whenever something was not at hand, or has changed since. So it
   * must come to the same end on the same entries. The last time counts.
   */
  run(view: KeyValueView): Reply;
  /** Of a `ONCE`: its partition is to remember the reply. */
  readonly numbered: AskedWrite | undefined;
  /** The command, where another node could carry it out in this one's place. */
  readonly portable: BundledCommand | undefined;
  /** Of one that another node has shipped here. */
  readonly origin: Origin | undefined;
  /** Such a one turns out to have been carried out before: no run of it counts. */
  onRepeat(): void;
  /** In place of `run`, where that would take more than a turn on this data; else undefined. */
  stepsOn(view: StagedView): Work<Reply> | undefined;
  /** In place of `run`, when that has thrown `TooLongForTurn`. */
  readonly slowSteps?: ((view: StagedView) => Work<Reply>) | undefined;
  /** Too long for a turn: it was sent so, or `run` has thrown `TooLongForTurn` and it has no `slowSteps`. */
  readonly isLong: boolean;
  /** Of such a one, in place of `run`: from its start, each time. */
  slices(): Slices;
  readonly route: Route;
  /** `known`: of those that are still so, the values do not travel. */
  readTogether(keys: readonly Key[], known?: KnownEntries): Promise<Entries>;
  readonly place: TransactionPlace;
  /** `MSET`, `RENAME` and their kin: it may read nothing, and waits for others no longer than any request does for a lock. */
  readonly isPlain: boolean;
  /** All nodes know version 7 of the log: its keys may be locked while it runs, and one partition commits it in one step. */
  readonly isKnownToAll: boolean;
}

/**
 * How a round comes by its entries, from the cheapest to the surest. `local`: from this node's replicas, as they are. `read`:
 * those that are known to be wanted are read first, of one moment. `locked`: they are locked, too.
 */
export const READ_MODES = ["local", "read", "locked"] as const;
export type ReadMode = (typeof READ_MODES)[number];

/** The same object for the queued transactions of one connection. */
export type Sender = object;

export interface QueuedTransaction {
  readonly transaction: Transaction;
  readonly sender: Sender;
  /** Those that it is known to want, each once. */
  keys: readonly Key[];
  /** Of the keys that it is known to list. */
  listed: Prefixes;
  mode: ReadMode;
  /** A run of it has ended with `TornRun`. */
  wasTorn: boolean;
  /** It was found to take steps (heavy-runs.ts). */
  isHeavy: boolean;
  /** Its last run was long, and has written: it locks its keys after one conflict, as whoever was faster would be again. */
  isDear: boolean;
  /** Of its last run. */
  reply: Reply;
}

export const distinct = (keys: readonly Key[]): readonly Key[] =>
  keys.length < 2 ? keys : [...new Set(keys)];

export function keysOfAll(members: readonly Pick<QueuedTransaction, "keys">[]): readonly Key[] {
  if (members.length === 1) return members[0].keys;
  const all = new Set<Key>();
  for (const { keys } of members) for (const key of keys) all.add(key);
  return [...all];
}
