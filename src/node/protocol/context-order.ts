/**
 * Keeps the commands of one context in the order in which they were sent, without waiting for their answers.
 *
 * Commands on one partition need no waiting: its log keeps writes in order, and reads are carried out at their place
 * among them (requests/writes/write-places.ts; without a replica here, requests/lanes/lane.ts). So do commands that go key by key, as `DEL`: they are one in each partition. Of
 * other commands over several partitions, some wait where the two do not commute:
 *
 * | starts while these are under way | read | write | slots read | slots write | wide read | wide write | alone |
 * | --- | --- | --- | --- | --- | --- | --- | --- |
 * | read | yes | yes | of other slots | | | | |
 * | write | yes | yes | of one value elsewhere | | | yes | |
 * | slots read | yes | yes | of other slots | | yes | | |
 * | slots write | yes | yes | of other slots | of other slots | | | |
 * | wide read | | | yes | | up to `limitWideReads` | | |
 * | wide write | yes | yes | | | | yes | |
 * | alone | | | | | | | |
 *
 * A script may read and write any keys, declared or not. So it starts beside other scripts alone, which keep their order among
 * themselves (transaction-place.ts). Where scripts or commands over several slots come thick, each would cost a round in which
 * nothing else begins. Then these, and the simple commands between them, count as scripts (script-runs.ts, command-mix.ts). Reads that would wait
 * for each other's slots become one command (reads-together.ts).
 *
 * A slots read (`MGET`, `QUERY`) or a slots write (`MSET`, `RENAME`) has started before it does anything: it first waits
 * until the writes before it are committed, and a slots write also until the reads before it are answered. What may pass
 * a slots read, and why: docs/adr/0046. A `QUERY` waits for no read of its slots: all paths that begin alike have one in common,
 * and would be looked for one by one. Nothing passes a command that waits.
 */

import { EarlierRequests } from "../../core/earlier-requests.js";
import type { GroupId } from "../../core/ids.js";
import { CommandMix } from "./command-mix.js";
import type { EventualLevel } from "./levels.js";
import { readsTogether } from "./reads-together.js";
import { BETWEEN_MAX, bringsCompany, countAsScripts } from "./script-runs.js";
import { ANY_SLOT, type Slots, TakenSlots } from "./taken-slots.js";
import { TransactionPlace } from "./transaction-place.js";

/**
 * `read` and `write` have their place in each of their partitions at once. `slots-read` and `slots-write`: of several
 * keys, or carried out elsewhere, and it is known which slots it is about; `query` is such a read, too. A read that is carried
 * out as a transaction (`SUNION`) counts as a `slots-write`: it may lock its keys. `wide-read` and `wide-write` may be about all.
 * `alone`: nothing else of the context starts beside it.
 */
export type CommandKind =
  | "read"
  | "write"
  | "slots-read"
  | "slots-write"
  | "query"
  | "wide-read"
  | "wide-write"
  | "script"
  | "alone";

/** Commands whose slots are known, and taken while they are under way. */
export type SlotsKind = "slots-read" | "slots-write" | "query";

/** What such a command keeps later ones from. */
export interface Claim {
  readonly kind: SlotsKind;
  readonly slots: ReadonlySet<number>;
  /** Those of other slots, too. */
  readonly holdsWrites: boolean;
}

/** A command that waits for its turn; it counts itself in when it starts. */
export interface DeferredCommand {
  readonly kind: CommandKind;
  /** Any, when absent. */
  readonly slots?: Slots;
  /** What its arguments take while it waits. */
  readonly sizeBytes: number;
  start(): void;
  /** It may start beside the others. True when the node has no room for it yet, and will call `goOn`. */
  waitForRoom?(order: ContextOrder): boolean;
  /** Whether it can be carried out as scripts are; `last`: of those that it would go with. Absent: it cannot. */
  mayBeScript?(last?: DeferredCommand): boolean;
  /** In place of `start`. */
  startAsScript?(): void;
  /** Whether it is a read that may be under way beside `first` and its like, on whichever keys. Absent: it is not. */
  mayOverlap?(first: DeferredCommand): boolean;
  /** One command in the place of such reads, of which this is the first. */
  overlap?(reads: readonly DeferredCommand[], order: ContextOrder): DeferredCommand;
}

/** Commands that have started are dropped from the list of those that wait by so many at a time. */
const STARTED_KEPT_MAX = 1024;
const MANY_READS = 8;
/** Of the values that a context writes anew at a time, in eventual keyspaces. */
export const REWRITTEN_BYTES_MAX = 2 * 1024 * 1024;
/** Of the values that a context's reads go through, before its next write waits for them. Some 10 ms. */
const WALKED_BYTES_MAX = 4 * 1024 * 1024;

export class ContextOrder {
  /** Of the node's commits (requests/ending-keys.ts), the latest that may be one of the context's. */
  lastCommit = 0;
  /** Of the values in the last reply to a slots read that others waited behind. Theirs may well be as large. */
  lastReplyBytes = 0;
  /** Of its latest write to an eventual keyspace. */
  lastWriteLevel: EventualLevel | undefined;
  /** Of its writes that count in the node's window (requests/dispatch/write-window.ts). */
  windowBytes = 0;
  /** It waits for room there, and so does much else: whoever submits is to pause while it `hasWaiting`. */
  isCrowded = false;
  readonly mix = new CommandMix();
  #reads = 0;
  #writes = 0;
  #slotsReads = 0;
  #slotsWrites = 0;
  #wideReads = 0;
  #wideReadsMax = Number.POSITIVE_INFINITY;
  #wideWrites = 0;
  /** By the slots reads and slots writes under way. */
  readonly #takenSlots = new TakenSlots();
  #holdingWrites = 0;
  /** Slots writes that have started, and wait for the reads before them. */
  #behindReads: (() => void)[] | undefined;
  #scripts = 0;
  #isAlone = false;
  #pauses = 0;
  #onResumed: (() => void) | undefined;
  #readsPutOff = 0;
  /** Those before `#head` have started, and nothing is kept of them. */
  #waiting: (DeferredCommand | undefined)[] = [];
  #head = 0;
  /** Of those that wait: how many bring company, and how many of the first are to count as scripts. */
  #bringingCompany = 0;
  #asScripts = 0;
  /** The last that had to wait for a read of its slots. */
  #heldByRead: DeferredCommand | undefined;
  /** It has had commands with places, and is to keep its queries apart from such. */
  #hasHadPlaces = false;
  #isStarting = false;
  readonly #lastWrites = new Map<GroupId, number>();
  #keptBytes = 0;
  /** Since no write was under way. */
  #rewrittenBytes = 0;
  #countsRewrites = true;
  /** Since no read was under way. */
  #walkedBytes = 0;
  #searchBytes = WALKED_BYTES_MAX;
  #lastTransaction: TransactionPlace | undefined;
  #inLanes: EarlierRequests | undefined;

  /** Reads and writes that have started, and that a lane has yet to see answered or give a place (requests/lanes/lane.ts). */
  get inLanes(): EarlierRequests {
    return (this.#inLanes ??= new EarlierRequests());
  }

  get hasLanes(): boolean {
    return this.#inLanes?.isEmpty === false;
  }

  /** What the arguments take that are kept for this context: whoever submits is to pause beyond a bound. */
  get keptBytes(): number {
    return this.#keptBytes;
  }

  /** Arguments are kept for a command under way, until they are let go of. */
  keep(sizeBytes: number): void {
    this.#keptBytes += sizeBytes;
  }

  letGo(sizeBytes: number): void {
    this.#keptBytes -= sizeBytes;
  }

  /** Of a transaction that starts now. */
  newTransactionPlace(): TransactionPlace {
    this.#lastTransaction = new TransactionPlace(this.#lastTransaction, this.#scripts > 0, this.mix.isMixed);
    return this.#lastTransaction;
  }

  /** How many of its reads have been left to later turns so far (requests/reads/reply-budget.ts). */
  get readsPutOff(): number {
    return this.#readsPutOff;
  }

  notePutOff(): void {
    this.#readsPutOff += 1;
  }

  /** The context has written to a partition: which of this node's writes to it that was. */
  noteWrite(group: GroupId, write: number): void {
    this.#lastWrites.set(group, write);
  }

  /**
   * A write that has started writes so much anew. Beyond the bound nothing starts until all writes are answered: one that started
   * sooner could overtake those that were passed on to another node.
   */
  noteRewritten(sizeBytes: number): void {
    if (this.#countsRewrites) this.#rewrittenBytes += sizeBytes;
  }

  /** A read that has started goes through so much of a value. Beyond the bound no write starts until all reads are answered. */
  noteWalked(sizeBytes: number): void {
    this.#walkedBytes += sizeBytes;
  }

  /** What its next search is expected to go through (requests/reads/searches.ts). */
  get searchBytes(): number {
    return this.#searchBytes;
  }

  /** A search has gone through so much. The expectation rises at once, and falls by and by. */
  noteSearched(sizeBytes: number): void {
    this.#searchBytes = Math.max(Math.min(sizeBytes, WALKED_BYTES_MAX), this.#searchBytes >> 1);
  }

  /** A write has run out of time. Those that wait start together: else they would, too, a few at a time. */
  stopCountingRewrites(): void {
    this.#countsRewrites = !this.hasWaiting;
  }

  /** The context's last write to a partition; 0 for none. */
  lastWrite(group: GroupId): number {
    return this.#lastWrites.get(group) ?? 0;
  }

  /** By partition, its last write to each that it has written to. */
  get lastWrites(): ReadonlyMap<GroupId, number> {
    return this.#lastWrites;
  }

  /** Whether writes are under way that have a place in their partition. */
  get hasOpenWrites(): boolean {
    return this.#writes > 0;
  }

  get hasWideReads(): boolean {
    return this.#wideReads > 0;
  }

  get hasWideWrites(): boolean {
    return this.#wideWrites > 0;
  }

  /** Whether commands wait for their turn. */
  get hasWaiting(): boolean {
    return this.#head < this.#waiting.length;
  }

  /** Of the usual kinds, those that wait included. */
  get underWay(): number {
    return this.#reads + this.#writes + this.#scripts + this.#waiting.length - this.#head;
  }

  /** The one that came last. */
  get lastWaiting(): DeferredCommand | undefined {
    return this.#waiting.at(-1);
  }

  /** It has a write under way, or many reads: one more read is hardly answered later when it waits for company. */
  get isBusy(): boolean {
    return this.#writes > 0 || this.#reads >= MANY_READS;
  }

  get hasOpenReads(): boolean {
    return this.#reads > 0;
  }

  get hasHadPlaces(): boolean {
    return this.#hasHadPlaces;
  }

  /** Whether it matters which slots a command is about. */
  get hasTakenSlots(): boolean {
    return this.#slotsReads + this.#slotsWrites > 0;
  }

  /** That write, 0 when the context waits for no write any more. */
  openWrite(group: GroupId): number {
    return this.#writes === 0 ? 0 : this.lastWrite(group);
  }

  mayStart(kind: CommandKind, slots: Slots = ANY_SLOT): boolean {
    return !this.hasWaiting && this.#commutes(kind, slots);
  }

  /** True when a command of this kind may start now; it is then counted as under way. */
  tryStart(kind: CommandKind, slots: Slots = ANY_SLOT): boolean {
    if (!this.mayStart(kind, slots)) return false;
    this.#count(kind, 1);
    return true;
  }

  /** No further wide read starts while so many are under way. It holds until none is. */
  limitWideReads(count: number): void {
    this.#wideReadsMax = count;
  }

  /** A command that has started turns out to concern several partitions. */
  change(from: CommandKind, to: CommandKind): void {
    this.#count(to, 1);
    this.#count(from, -1);
  }

  /** A command that has started goes on as so many, one in each of its partitions. */
  startParts(kind: CommandKind, parts: number): void {
    this.#count(kind, parts - 1);
  }

  /** A read that a command under way carries out for the context. It is finished as any other. */
  startRead(): void {
    this.#count("read", 1);
  }

  /** Of a command that has started. */
  claim({ slots, holdsWrites }: Claim): void {
    this.#takenSlots.take(slots);
    if (holdsWrites) this.#holdingWrites += 1;
  }

  /** In place of `finish`: nothing need wait for its command any more. */
  release({ kind, slots, holdsWrites }: Claim): void {
    this.#takenSlots.giveBack(slots);
    if (holdsWrites) this.#holdingWrites -= 1;
    this.finish(kind);
  }

  /** A read that has started gets no place after all. No write starts until the function is called that this returns. */
  holdWrites(): () => void {
    const claim: Claim = { kind: "slots-read", slots: new Set(), holdsWrites: true };
    this.#count(claim.kind, 1);
    this.claim(claim);
    return () => this.release(claim);
  }

  /** For a slots write that has started, beside which no read does: calls `run` once the reads before it are answered. */
  afterReads(run: () => void): void {
    if (this.#reads + this.#slotsReads === 0) run();
    else (this.#behindReads ??= []).push(run);
  }

  defer(command: DeferredCommand): void {
    this.#waiting.push(command);
    this.#keptBytes += command.sizeBytes;
    if (!bringsCompany(command)) return;
    this.#bringingCompany += 1;
    if (this.#scripts > 0 && !this.#isStarting) this.#startWaiting();
  }

  /** A command under way has been answered. Starts what may start now. */
  finish(kind: CommandKind): void {
    this.#count(kind, -1);
    if (this.#writes + this.#wideWrites === 0) this.#rewrittenBytes = 0;
    if (this.#reads === 0) this.#walkedBytes = 0;
    const behindReads = this.#behindReads;
    if (behindReads !== undefined && this.#reads + this.#slotsReads === 0) {
      this.#behindReads = undefined;
      for (const run of behindReads) run();
    }
    this.goOn();
  }

  /** Starts what may start now. */
  goOn(): void {
    if (this.hasWaiting && !this.#isStarting) this.#startWaiting();
  }

  /** Nothing starts until each of these has had its `resume`. */
  pause(): void {
    this.#pauses += 1;
  }

  /** Whether it is paused. If so, `wake` is called when that ends, in place of one that was given before. */
  isPausedUntil(wake: () => void): boolean {
    if (this.#pauses > 0) this.#onResumed = wake;
    return this.#pauses > 0;
  }

  resume(): void {
    this.#pauses -= 1;
    if (this.#pauses > 0) return;
    this.#onResumed?.();
    this.#onResumed = undefined;
    this.goOn();
  }

  /** Whether the command may be under way beside those that are. */
  #commutes(kind: CommandKind, slots: Slots = ANY_SLOT): boolean {
    if (this.#isAlone || this.#pauses > 0 || (this.#scripts > 0 && kind !== "script")) return false;
    if (this.#rewrittenBytes >= REWRITTEN_BYTES_MAX) return false;
    const wide = this.#wideReads + this.#wideWrites;
    switch (kind) {
      case "read":
        return wide + this.#slotsWrites === 0 && !this.#isTaken(slots);
      case "write":
        if (this.#walkedBytes >= WALKED_BYTES_MAX) return false;
        return this.#wideReads + this.#holdingWrites === 0 && !this.#isTaken(slots);
      case "slots-read":
        return this.#wideWrites + this.#slotsWrites === 0 && !this.#isTaken(slots);
      case "query":
        return this.#wideWrites + this.#slotsWrites === 0;
      case "slots-write":
        return wide === 0 && !this.#isTaken(slots);
      case "wide-write":
        return this.#wideReads === 0 && !this.hasTakenSlots;
      case "wide-read":
        if (this.#wideReads >= this.#wideReadsMax) return false;
        return this.#reads + this.#writes + this.#slotsWrites + this.#wideWrites === 0;
      case "script":
      case "alone":
        return this.#reads + this.#writes + wide === 0 && !this.hasTakenSlots;
    }
  }

  #isTaken(slots: Slots): boolean {
    return this.hasTakenSlots && this.#takenSlots.hasAny(slots);
  }

  #count(kind: CommandKind, change: number): void {
    if (kind === "read" || kind === "write" || kind === "slots-write") this.#hasHadPlaces = true;
    if (kind === "read") this.#reads += change;
    else if (kind === "write") this.#writes += change;
    else if (kind === "slots-read" || kind === "query") this.#slotsReads += change;
    else if (kind === "slots-write") this.#slotsWrites += change;
    else if (kind === "wide-read") this.#countWideReads(change);
    else if (kind === "wide-write") this.#wideWrites += change;
    else if (kind === "script") this.#scripts += change;
    else this.#isAlone = change === 1;
  }

  #countWideReads(change: number): void {
    this.#wideReads += change;
    if (this.#wideReads === 0) this.#wideReadsMax = Number.POSITIVE_INFINITY;
  }

  /** What is answered as soon as it starts finishes in here: this loop goes on, and no other begins inside it. */
  #startWaiting(): void {
    this.#isStarting = true;
    for (let next = this.#waiting[this.#head]; next !== undefined; next = this.#waiting[this.#head]) {
      this.#asScripts ||= this.#countAsScripts(next);
      const kind = this.#asScripts > 0 ? "script" : next.kind;
      if (!this.#commutes(kind, next.slots)) {
        if (this.#asScripts === 0 && next !== this.#heldByRead) this.#joinReads(next);
        break;
      }
      if (next.waitForRoom?.(this) === true) break;
      // What it has waited for may have timed out.
      if (kind !== next.kind && next.mayBeScript?.() !== true) {
        this.#asScripts = 0;
        continue;
      }
      this.#takeOff(next);
      if (this.#asScripts > 0) this.#asScripts -= 1;
      this.#count(kind, 1);
      if (kind === next.kind) next.start();
      else next.startAsScript?.();
    }
    this.#isStarting = false;
    this.#countsRewrites ||= !this.hasWaiting;
    this.#forgetStarted();
  }

  #takeOff(first: DeferredCommand): void {
    this.#waiting[this.#head] = undefined;
    this.#head += 1;
    this.#keptBytes -= first.sizeBytes;
    if (bringsCompany(first)) this.#bringingCompany -= 1;
  }

  /** When `first` waits for a read, those behind it may well wait for each other. */
  #joinReads(first: DeferredCommand): void {
    if (this.#slotsReads === 0 || this.#slotsWrites > 0) return;
    this.#heldByRead = first;
    const reads = readsTogether(this.#waiting, this.#head);
    if (reads.length === 0 || first.overlap === undefined) return;
    for (const read of reads) this.#takeOff(read);
    this.#head -= 1;
    this.#waiting[this.#head] = first.overlap(reads, this);
  }

  #countAsScripts(first: DeferredCommand): number {
    const hasScripts = this.#scripts > 0;
    const mayBeAny = hasScripts
      ? this.#bringingCompany > 0
      : this.#bringingCompany > 1 && bringsCompany(first);
    if (!mayBeAny || (!hasScripts && first.kind === "script")) return 0;
    const ahead = this.#waiting.slice(this.#head, this.#head + BETWEEN_MAX + 1);
    return countAsScripts(ahead as DeferredCommand[], hasScripts);
  }

  /** A connection that never pauses always has something waiting. */
  #forgetStarted(): void {
    if (this.#head < this.#waiting.length && this.#head < STARTED_KEPT_MAX) return;
    this.#waiting = this.#waiting.slice(this.#head);
    this.#head = 0;
    this.#heldByRead = undefined;
  }
}
