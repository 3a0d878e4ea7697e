/**
 * Copies a partition into those that are to take over from it (docs/adr/0024): the leader's work, for as long as it leads.
 *
 * Step by step: what has changed since the last step, and then the next keys in order. A step counts once the partition's
 * own log says that it was taken, so the next leader repeats one at most. Once the new partitions are the keyspace's, the
 * partition is sealed, the little that is left is copied, and each new one is told that this was all.
 *
 * Nothing is read or said by a replica that leads no more: while it waited it may have been deleted, and would find no keys,
 * and the next leader need not have spoken yet.
 */
import { hasPages } from "../../../collections/record.js";
import type { Reply, Slice } from "../../../commands/reply.js";
import { type Entry, makeArgs } from "../../../commands/types.js";
import { allEnded } from "../../../core/all-ended.js";
import type { Bytes, Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, groupOf, partitionId, type Term, term } from "../../../core/ids.js";
import { isCollection } from "../../../core/value-types.js";
import type { Clock } from "../../../ports/clock.js";
import { overlappingPartitions, partitionOfSlot } from "../../../sharding/partitions.js";
import { slotOfKey } from "../../../sharding/slots.js";
import { withOwnBytes } from "../../partition/before-images.js";
import { READY_CHANGES_MAX, tooLargeAmong } from "../../partition/changed-collections.js";
import { estimatePagedBytes } from "../../partition/copied-records.js";
import { encodeTreeParts, travelsAsTrees } from "../../partition/copied-trees.js";
import { type NodeCommandSpec } from "../../partition/node-commands.js";
import {
  type CopiedKey,
  DEPOSED,
  encodeCopiedKeys,
  encodeProgress,
  encodeWhole,
  LACKING,
  SPLIT_ANEW,
  SPLIT_CLEAR,
  SPLIT_COPIED,
  SPLIT_COPY,
  SPLIT_EDIT,
  SPLIT_FINISH,
  SPLIT_PUT,
  SPLIT_SEAL,
  SPLIT_SESSIONS,
  SPLIT_TREE,
  SPLIT_WHOLE,
  STEP_BYTES,
} from "../../partition/split-commands.js";
import type { CopyProgress, SplitSource } from "../../partition/split-source.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { KeyspaceSplit } from "../map/split-map.js";
import type { EditedKey, SentCollections, SortedStep } from "./sent-collections.js";

export interface CopyHost {
  readonly clock: Pick<Clock, "after">;
  /** Of this split and this term: it outlasts a copy that has come to its end for now. */
  readonly sent: SentCollections;
  /** The split as the newest map here has it; undefined when there is none any more. */
  splitNow(): KeyspaceSplit | undefined;
  write(group: GroupId, command: NodeCommandSpec, words: Parameters<typeof makeArgs>[0]): Promise<Reply>;
  /** The split is not to be, because of that collection. Rejects with `MinikeyError`. */
  giveUp(key: Key): Promise<void>;
  /** The replica that copies is to be elected anew, for a term after that one. */
  standAgain(after: Term): void;
  /** This node's disk is behind: what can wait is to wait. */
  isPressed(): boolean;
  /** Carries the step out in its turn, so that clients notice little. `isUrgent`: changes come faster than steps. */
  inTurn(isUrgent: boolean, step: () => Promise<boolean>): Promise<boolean>;
}

/** The replica that leads the partition, or did. */
export interface CopiedGroup extends Pick<GroupReplica, "id" | "isLeader" | "machine"> {
  readonly core: Pick<GroupReplica["core"], "term">;
}

/** Of one step. */
const STEP_KEYS = 1_000;
const SESSIONS_BYTES = 256 * 1024;
/** Between two parts of them, while clients need not wait for these. */
const SESSIONS_REST_MS = 20;
/** Until it is looked again whether the last transactions are over. */
const SEALED_MS = 2;
const RETRY_MS = 50;
/** More changes that wait are copied without a rest. */
const URGENT_CHANGES = 250;
/** So many steps in a row, large collections may change while they are copied whole. Then it is taken never to end. */
const OUTRUN_MAX = 3;

/** Filled in while a step is sent. */
interface StepOutcome {
  readonly taken: Map<number, number>;
  /** Of large collections. */
  readonly sentWhole: Set<Key>;
}

export class PartitionCopy {
  readonly #group: CopiedGroup;
  readonly #partition: number;
  readonly #term: number;
  readonly #split: KeyspaceSplit;
  readonly #host: CopyHost;
  #outrun = 0;

  constructor(group: CopiedGroup, partition: number, split: KeyspaceSplit, host: CopyHost) {
    this.#group = group;
    this.#partition = partition;
    this.#term = group.core.term;
    this.#split = split;
    this.#host = host;
  }

  /** Whether there is something to do for the leader of the partition. */
  static isDue(group: CopiedGroup, { target, isTakenOver }: KeyspaceSplit): boolean {
    const { source } = group.machine.split;
    return source?.into !== target.id || source.term !== group.core.term || isTakenOver || !source.isCopied;
  }

  /** Resolves when all is copied as of now, or another has to go on. */
  async run(): Promise<void> {
    let isDone = false;
    while (!isDone && this.#isWanted) {
      try {
        isDone = await this.#step();
      } catch (error) {
        if (!(error instanceof MinikeyError)) throw error;
        await this.#pause(RETRY_MS);
      }
    }
  }

  get #isWanted(): boolean {
    const { core } = this.#group;
    return this.#group.isLeader && core.term === this.#term && this.#host.splitNow() !== undefined;
  }

  /** True when there is nothing more to do. */
  async #step(): Promise<boolean> {
    const { machine } = this.#group;
    const { source } = machine.split;
    if (source?.into !== this.#split.target.id || source.term !== this.#term) {
      return (await this.#tell(SPLIT_COPY)) === DEPOSED;
    }
    const isTakenOver = this.#host.splitNow()?.isTakenOver === true;
    if (isTakenOver && !source.isSealed) return (await this.#tell(SPLIT_SEAL)) === DEPOSED;
    if (source.isCopied) {
      if (!source.isSealed) return true;
      if (!machine.transactions.hasPrepared) return await this.#finish(source);
      await this.#pause(SEALED_MS);
      return false;
    }
    // One that is behind is about to be given up.
    if (!isTakenOver && (source.isBehind || this.#host.isPressed())) {
      await this.#pause(RETRY_MS);
      return false;
    }
    const copy = async () => {
      if (!this.#isWanted) return true;
      return source.clearedAt > 0 ? await this.#clear() : await this.#copy(source);
    };
    // Clients wait for what is copied now.
    if (isTakenOver) return await copy();
    return await this.#host.inTurn(source.changed.size > URGENT_CHANGES, copy);
  }

  /** True when another leader copies. */
  async #copy(source: SplitSource): Promise<boolean> {
    const { keys, progress } = this.#nextKeys(source);
    const { pages, revision } = this.#group.machine.view;
    const step = this.#host.sent.beginStep(keys);
    const taken = new Map<number, number>();
    const sentWhole = new Set<Key>();
    const release = pages.keep();
    const replies = await this.#send(source, step, { taken, sentWhole }).finally(release);
    if (replies.every((reply) => typeof reply === "number")) step.onTaken(progress.revision === revision);
    const isLast = progress.isAtEnd && !source.isAtEnd && !source.isSealed;
    if (isLast) replies.push(...(await this.#tellAnswers(source, taken)));
    if (replies.includes(DEPOSED)) return true;
    if (replies.includes(LACKING)) return (await this.#tell(SPLIT_ANEW)) === DEPOSED;
    const forgotten = [...source.edited].filter((key) => !this.#host.sent.has(key));
    if (forgotten.length > 0) await this.#tellWhole(source, forgotten);
    const edited = step.edited
      .map(({ key }) => key)
      .filter((key) => !sentWhole.has(key) && !source.edited.has(key));
    const reply = await this.#tell(SPLIT_COPIED, encodeProgress({ ...progress, taken, edited }));
    if (reply === DEPOSED) return true;
    if (isLast) source.hasToldAnswers = true;
    if (!source.isSealed && this.#isWanted) await this.#giveUpIfOutrun(source, keys, sentWhole);
    return false;
  }

  /** Resolves with the last reply of each new partition that takes part. */
  async #send(source: SplitSource, step: SortedStep, { taken, sentWhole }: StepOutcome): Promise<Reply[]> {
    const [whole, edited] = [this.#byTarget(step.whole), this.#byTarget(step.edited)];
    // What is still to be sent after a failure would arrive behind the next step, and bring back a key that this one deletes.
    return await allEnded(
      Array.from(new Set([...whole.keys(), ...edited.keys()]), async (target) => {
        let reply: Reply = source.taken.get(target) ?? 0;
        for (const [command, bytes] of this.#messagesOf(sentWhole, whole.get(target), edited.get(target))) {
          const unedited = [...sentWhole].filter((key) => source.edited.has(key));
          if (unedited.length > 0) await this.#tellWhole(source, unedited);
          reply = await this.#ask(command, target, reply, bytes);
          if (typeof reply !== "number") return reply;
          taken.set(target, reply);
        }
        return reply;
      }),
    );
  }

  /** To send them whole may take long: the new partitions are not to take over while they have changes. */
  async #tellWhole({ isSealed }: SplitSource, keys: readonly Key[]): Promise<void> {
    if (!isSealed) await this.#tell(SPLIT_WHOLE, encodeWhole(keys));
  }

  #byTarget<T extends { readonly key: Key }>(keys: readonly T[]): ReadonlyMap<number, readonly T[]> {
    const byTarget = new Map<number, T[]>();
    for (const one of keys) {
      const target = partitionOfSlot(slotOfKey(one.key), this.#split.target.partitions);
      const others = byTarget.get(target);
      if (others === undefined) byTarget.set(target, [one]);
      else others.push(one);
    }
    return byTarget;
  }

  /** Of one step, to one new partition. The first is to be had before anything else happens, as `encodeCopiedKeys` says. */
  *#messagesOf(
    sentWhole: Set<Key>,
    whole: readonly CopiedKey[] = [],
    edited: readonly EditedKey[] = [],
  ): IterableIterator<[command: NodeCommandSpec, bytes: Bytes]> {
    const { pages } = this.#group.machine.view;
    const kept = { read: (page: number) => pages.findKept(page) ?? throwEmptied() };
    const asRecords: CopiedKey[] = [];
    const asTrees: [Key, Entry][] = [];
    for (const { key, entry } of whole) {
      if (entry !== undefined && isCollection(entry.type) && hasPages(entry)) sentWhole.add(key);
      if (entry !== undefined && travelsAsTrees(entry, kept)) asTrees.push([key, withOwnBytes(entry)]);
      else asRecords.push({ key, entry });
    }
    if (asRecords.length > 0)
      for (const records of encodeCopiedKeys(asRecords, kept)) yield [SPLIT_PUT, records];
    for (const [key, entry] of asTrees) {
      for (const part of encodeTreeParts(key, entry, kept, STEP_BYTES)) yield [SPLIT_TREE, part];
    }
    const unedited: CopiedKey[] = [];
    for (const edits of this.#host.sent.encodeEdits(edited, (one) => unedited.push(one))) {
      yield [SPLIT_EDIT, edits];
    }
    if (unedited.length > 0) yield* this.#messagesOf(sentWhole, unedited);
  }

  /** What has changed is copied while clients wait, in the end: that must not be much. */
  async #giveUpIfOutrun(
    { changed }: SplitSource,
    copied: readonly CopiedKey[],
    sentWhole: ReadonlySet<Key>,
  ): Promise<void> {
    const { view } = this.#group.machine;
    const again = copied.filter(({ key, entry }) => entry && isCollection(entry.type) && changed.has(key));
    // Among many changes, the others are on their way out.
    const keys = changed.size <= READY_CHANGES_MAX ? changed.keys() : again.map(({ key }) => key);
    const { sent } = this.#host;
    // One that is yet to be sent goes whole only once, if there is room to remember it.
    const goesWhole = (key: Key) => sentWhole.has(key) || (sent.isFull && !sent.has(key));
    const key = again.length === 0 ? undefined : tooLargeAmong([...keys].filter(goesWhole), view);
    this.#outrun = key === undefined ? 0 : this.#outrun + 1;
    if (key !== undefined && this.#outrun >= OUTRUN_MAX) await this.#host.giveUp(key);
  }

  /** There may be many, and clients are not to wait for them when the new partitions take over. */
  async #tellAnswers(source: SplitSource, taken: Map<number, number>): Promise<readonly Reply[]> {
    this.#group.machine.sessions.noteCopied();
    return await Promise.all(
      this.#targets.map(async (target) => {
        const steps = taken.get(target) ?? source.taken.get(target) ?? 0;
        const reply = await this.#sendSessions(target, steps, false);
        if (typeof reply === "number") taken.set(target, reply);
        return reply;
      }),
    );
  }

  /** `isRest`: those that it has not been told yet. */
  async #sendSessions(target: number, steps: number, isRest: boolean): Promise<Reply> {
    let taken: Reply = steps;
    for (const part of this.#group.machine.sessions.clientParts(SESSIONS_BYTES, isRest)) {
      taken = await this.#ask(SPLIT_SESSIONS, target, taken, part);
      if (typeof taken !== "number") break;
      if (this.#host.splitNow()?.isTakenOver !== true) await this.#pause(SESSIONS_REST_MS);
    }
    return taken;
  }

  /**
   * What is copied next, all as of this moment. The pages of changed keys do not end a step: one busy queue would fill each,
   * and the keys in order would never have their turn. Those get as many bytes of pages, and `STEP_BYTES` at least.
   */
  #nextKeys(source: SplitSource): {
    readonly keys: readonly CopiedKey[];
    readonly progress: Omit<CopyProgress, "taken">;
  } {
    const { view } = this.#group.machine;
    const keys: CopiedKey[] = [];
    let bytes = 0;
    const isFull = () => keys.length >= STEP_KEYS || bytes >= STEP_BYTES;
    const add = (key: Key) => {
      const entry = view.peek(key);
      keys.push({ key, entry });
      bytes += key.length + (entry === undefined ? 0 : entry.end - entry.start);
      return entry;
    };
    let { copiedTo, isAtEnd } = source;
    for (const [key, revision] of source.changed) {
      add(key);
      if (isFull()) return { keys, progress: { revision, copiedTo, isAtEnd } };
    }
    if (!isAtEnd) {
      isAtEnd = true;
      const changedBytes = keys.reduce((sum, { entry }) => sum + estimatePagedBytes(entry, view.pages), 0);
      let pagedBytesLeft = Math.max(STEP_BYTES, changedBytes);
      for (const key of view.storedKeys(copiedTo)) {
        if (isFull() || pagedBytesLeft <= 0) {
          isAtEnd = false;
          break;
        }
        pagedBytesLeft -= estimatePagedBytes(add(key), view.pages);
        copiedTo = key;
      }
    }
    return { keys, progress: { revision: view.revision, copiedTo, isAtEnd } };
  }

  /** All keys were removed here, or are copied anew: so they are removed there. True when another leader copies. */
  async #clear(): Promise<boolean> {
    this.#host.sent.clear();
    const { revision } = this.#group.machine.view;
    const { partitions } = this.#split.source;
    const taken = new Map<number, number>();
    for (const target of this.#targets) {
      const reply = await this.#clearFor(target, partitions);
      if (reply === DEPOSED) return true;
      // It has lost its last steps meanwhile: again from the first.
      if (reply === LACKING) return false;
      if (typeof reply === "number") taken.set(target, reply);
    }
    const progress = { revision, copiedTo: undefined, isAtEnd: false, taken };
    return (await this.#tell(SPLIT_COPIED, encodeProgress(progress))) === DEPOSED;
  }

  async #clearFor(target: number, partitions: number): Promise<Reply> {
    // Whatever it has taken before.
    let reply = await this.#ask(SPLIT_CLEAR, target, 0, `${partitions}`);
    while (Array.isArray(reply)) {
      const [steps, last] = reply as unknown as readonly [number, Slice];
      const after = last.bytes.subarray(last.start, last.end);
      reply = await this.#ask(SPLIT_CLEAR, target, steps, `${partitions}`, after);
    }
    return reply;
  }

  /** Nothing changes here any more. False when there is something to copy again. */
  async #finish(source: SplitSource): Promise<boolean> {
    const replies = await Promise.all(
      this.#targets.map(async (target) => await this.#finishFor(target, source)),
    );
    return !replies.includes(LACKING) || (await this.#tell(SPLIT_ANEW)) === DEPOSED;
  }

  async #finishFor(target: number, { taken, hasToldAnswers }: SplitSource): Promise<Reply> {
    const { timeMs, view } = this.#group.machine;
    const steps = await this.#sendSessions(target, taken.get(target) ?? 0, hasToldAnswers);
    if (typeof steps !== "number") return steps;
    return await this.#ask(SPLIT_FINISH, target, steps, `${timeMs}`, `${view.revision}`);
  }

  /** The new partitions that take slots of this one. */
  get #targets(): readonly number[] {
    const { source, target } = this.#split;
    return overlappingPartitions(partitionId(this.#partition), source.partitions, target.partitions);
  }

  /** A step of this partition. Rejects with `MinikeyError`. */
  async #tell(command: NodeCommandSpec, ...more: Parameters<typeof makeArgs>[0]): Promise<Reply> {
    const words = [command.name, `${this.#split.target.id}`, `${this.#term}`, ...more];
    return await this.#write(this.#group.id, command, words);
  }

  /** A step of a new one, which is to have taken so many before. Rejects with `MinikeyError`. */
  async #ask(
    command: NodeCommandSpec,
    target: number,
    steps: number,
    ...more: Parameters<typeof makeArgs>[0]
  ): Promise<Reply> {
    const words = [command.name, `${this.#partition}`, `${this.#term}`, `${steps}`, ...more];
    const reply = await this.#write(groupOf(this.#split.target.id, partitionId(target)), command, words);
    if (reply === DEPOSED) await this.#outdoLostLeader();
    return reply;
  }

  /**
   * A leader speaks to its own partition before any other. So a later one that only others know of was lost with a majority
   * (docs/adr/0023). How much later is not known: the term is doubled until it is enough.
   */
  async #outdoLostLeader(): Promise<void> {
    const isLatest = (await this.#tell(SPLIT_COPY)) !== DEPOSED;
    if (isLatest && this.#isWanted) this.#host.standAgain(term(2 * this.#term));
  }

  async #write(...step: Parameters<CopyHost["write"]>): Promise<Reply> {
    return this.#isWanted ? await this.#host.write(...step) : DEPOSED;
  }

  async #pause(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#host.clock.after(delayMs, resolve);
    });
  }
}

/** Pages are kept through all but that. The step is taken again. */
function throwEmptied(): never {
  throw new MinikeyError("CONFLICT", "the partition was emptied while a large collection was copied");
}
