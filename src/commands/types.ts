/**
 * A command is one table entry: its name, arity, keys, flags, and a function over a view of one partition.
 * RESP, HTTP, shell and library all come from the table (as in Valkey's `commands/*.json`).
 */
import type { Pages } from "../collections/editable-tree.js";
import type { OpenCollection } from "../collections/in-place.js";
import type { NodeBytes } from "../collections/node.js";
import {
  allocOwnBytes,
  type Bytes,
  copyBytes,
  copyInto,
  isKeyAt,
  type Key,
  writeKey,
} from "../core/bytes.js";
import type { Int64 } from "../core/int64.js";
import { listOf } from "../core/lists.js";
import type { CollectionType, ValueType } from "../core/value-types.js";
import type { Work } from "../core/work.js";
import type { Found } from "../document/found.js";
import type { PathCandidates } from "../document/path-candidates.js";
import type { PathList } from "../document/path-list.js";
import type { AdmissionRules } from "./check.js";
import type { ScanBudget } from "./listing/scan-budget.js";
import type { Reply } from "./reply.js";
import type { Scripts } from "./script-runner.js";

export type { ValueType };

/**
 * A key's value as the state machine keeps it. The value is `bytes[start, end)`: never change it. Of a collection it is
 * the record (collections/record.ts), whose pages the view has.
 */
export interface Entry {
  readonly type: ValueType;
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
  /** Milliseconds since 1970 at which the key is gone; 0 for never. */
  readonly expiresAtMs: number;
  /** Grows with every write in the partition; never used twice for a key, not even after a delete. */
  readonly version: number;
}

export type EntryHead = Pick<Entry, "type" | "expiresAtMs">;

/**
 * One partition of one keyspace at one moment. Expired keys are absent. Reads see the writes of the same
 * command. A command with several keys in one partition sees and changes all of them at once.
 */
export interface KeyValueView {
  /** The command's time in milliseconds since 1970: fixed by the leader, the same on every replica. */
  readonly nowMs: number;
  /** The longest value allowed, part of the keyspace's rules: the same on every replica. */
  readonly valueBytesMax: number;
  get(key: Key): Entry | undefined;
  /** As `get`, where that copies: the bytes are valid only until the next write or checkpoint. */
  borrow?(key: Key): Entry | undefined;
  /** As `get`, where that reads a large value from the disk. */
  head?(key: Key): EntryHead | undefined;
  has(key: Key): boolean;
  /** Stores `bytes[start, end)`, which the view keeps; returns the new version. A collection comes as a whole. */
  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number;
  /** Changes the expiry alone; the key exists. */
  setExpiry(key: Key, expiresAtMs: number): number;
  delete(key: Key): boolean;
  /**
   * Where additions of several replicas are to be merged (docs/adr/0014): adds to the integer that the key holds, or to
   * 0 when it is not there. That there is no other value, and that the sum is within 64 bits, the caller has made sure.
   * Absent where the value is all that there is: the sum is set.
   */
  increment?(key: Key, by: Int64): void;
  /** Absent where there are no collections: in eventual keyspaces, which refuse them. */
  readonly collections?: Collections;
  /**
   * The key's collection, to be changed where it is stored. Undefined when the key has none of that type, or somebody reads it as
   * it was. Absent where writes are held back or recorded.
   */
  openInPlace?(key: Key, type: CollectionType): OpenCollection | undefined;
  /** For what a script asks for; absent where none can be run. */
  readonly scripts?: Pick<Scripts, "carryOut" | "steps"> | undefined;
  /** What these may take at once, where that is not as usual. */
  readonly scriptsMs?: number | undefined;
  /**
   * Of a key that is not there: the revision of the partition since which it is not, at the latest, and the present one.
   * Where revisions are not kept: absent.
   */
  absenceOf?(key: Key): readonly [since: number, now: number];
  /** Attached while keyspace notifications are on, by whoever publishes them. */
  events?: EventRecorder | undefined;
  /** Reports what a recording view cannot see, since it happens inside a stream's value. Absent on other views. */
  noteStreamEvent?(key: Key, event: StreamEvent): void;
  /** Removes a key whose expiry has come, which the other methods no longer show; false when there is none. */
  purge(key: Key): boolean;
  clear(): void;
  /** Keys of the partition, expired ones included. */
  count(): number;
  /** Keys in byte order; touches only what it yields and, where deletions are records, those that lie between. */
  keys(range: KeyRange): IterableIterator<Key>;
}

/** One keyspace notification: `set`, `lpush`, `expired` … */
export interface KeyEvent {
  readonly name: string;
  readonly key: Key;
}

export type StreamEvent = "xtrim" | "xgroup-createconsumer";

/** Collects keyspace notifications (events/event-log.ts). */
export interface EventRecorder {
  /** Those of the enabled classes, in order. */
  readonly events: readonly KeyEvent[];
  /** Runs the command `name` and adds its events. */
  record(name: string, run: Run, view: KeyValueView, args: Args): Reply;
  /** An expired key is removed or overwritten. */
  noteExpired(key: Key): void;
  /**
   * Records one attempt on a staged view, in place of all earlier attempts. An attempt that throws has written nothing, and
   * leaves no events.
   */
  recordAttempt(staged: KeyValueView, run: () => Reply): Reply;
  /** The same for a try in steps. */
  recordSteps(staged: KeyValueView, steps: Work<Reply>): Work<Reply>;
  /** An empty recorder of the same classes. */
  fork(): EventRecorder;
  append(other: EventRecorder): void;
}

/** A part of a command, for a staged view above what the parts before it have written. It may be run several times. */
export interface CommandSlice {
  readonly run: (view: KeyValueView) => Reply;
  /** In place of `run`, when a script in it is slow, or it is heavy. Absent where neither can be. */
  readonly steps?: ((view: KeyValueView) => Work<Reply>) | undefined;
  /** Whether the data makes it too much for one turn. */
  readonly isHeavyOn?: (view: WeighedView) => boolean;
  /** About how many arguments it goes through. */
  readonly work: number;
  /** It may want keys that the command has not named. */
  readonly findsKeys: boolean;
}

/** Is told the last reply of each slice, and ends with the command's. When it throws `MinikeyError`, no slice counts. */
export type Slices = Generator<CommandSlice, Reply, Reply>;

/** Carries a command out. */
export type Run = (view: KeyValueView, args: Args) => Reply;

/** What is read from it stays as it is over turns of the event loop. */
export type LastingView = Pick<
  KeyValueView,
  "nowMs" | "valueBytesMax" | "events" | "get" | "set" | "setExpiry" | "delete" | "collections"
>;

/**
 * The work of a command, which may pause at each step and changes no key. It ends with what makes the writes: together they
 * do to the byte what the command's `run` does. It may write new pages once nothing can go wrong any more.
 */
export type Steps = Work<Finish>;

/** `edit`: it will be saved as it is, so its new pages may be written before. */
export type Finish = Run & { readonly edit?: CollectionEdit };

/** A change of one collection (collections/open.ts). */
export interface CollectionEdit {
  /** The part of `save` that changes no key. Nothing else may follow. */
  writingPages(): Work;
  save(view: KeyValueView): void;
}

export type WeighedView = Pick<KeyValueView, "get" | "collections">;

/** What the data adds to a command's weight (weight.ts), about. Without a view: at most. May throw `MinikeyError`. */
export type Weigh = (view: WeighedView | undefined, args: Args) => number;

/** What commands on collections need beside the keys. */
export interface Collections {
  /** Where the pages of the key's collection are, or would be. Keys of one partition may share them. */
  pagesOf(key: Key): Pages;
  /**
   * Stores a record that was made with its pages, from the one that is there or from none: a value that is replaced by
   * another is to be deleted before. Without items the key is gone.
   */
  put(key: Key, type: CollectionType, record: NodeBytes, expiresAtMs: number): void;
  /**
   * Gives what `from` holds, of any type, to `to`, in the place of what that holds. Both are not the same. `copy`: of a large
   * collection's record, in the pages of `to`, where these are others.
   */
  rename(from: Key, to: Key, copy?: NodeBytes): void;
}

export interface KeyRange {
  /** Exclusive. */
  readonly after?: Key | undefined;
  readonly prefix?: Key | undefined;
  /** What may be passed over and read: once it is spent, the keys end early. */
  readonly budget?: ScanBudget;
}

export const headFrom = (view: KeyValueView, key: Key): EntryHead | undefined =>
  view.head === undefined ? view.get(key) : view.head(key);

/** For a read whose reply is the value as it lies there, or parts of it. */
export const borrowFrom = (view: Pick<KeyValueView, "get" | "borrow">, key: Key): Entry | undefined =>
  view.borrow === undefined ? view.get(key) : view.borrow(key);

/** A connection's `Args` last as long as it does, and must keep no value. */
const GUESSED_KEY_BYTES_MAX = 128;

/** A command's arguments: positions in a buffer that belongs to somebody else and may change after the call. */
export class Args {
  bytes: Bytes;
  /** Start and end of argument i at `2i` and `2i + 1`. */
  readonly offsets: number[];
  count = 0;
  /** A guess at the next `key`: the same is asked for several times, and a new string would be made and hashed each time. */
  lastKey: Key = "";

  /** `room`: for the offsets, whatever is in it. */
  constructor(bytes: Bytes, room: number[] = []) {
    this.bytes = bytes;
    this.offsets = room;
  }

  reset(bytes: Bytes): void {
    this.bytes = bytes;
    this.count = 0;
  }

  push(start: number, end: number): void {
    const { offsets } = this;
    const at = 2 * this.count;
    // Integers, and no store behind the end: V8 would else leave each store of all such lists to its runtime.
    if (at < offsets.length) {
      offsets[at] = start | 0;
      offsets[at + 1] = end | 0;
    } else offsets.push(start | 0, end | 0);
    this.count += 1;
  }

  /** Arguments of `source`, which lie in the same bytes: from `from` to before `to`. */
  pushRange(source: Args, from: number, to: number): void {
    for (let i = from; i < to; i += 1) this.push(source.start(i), source.end(i));
  }

  start(i: number): number {
    return this.offsets[2 * i];
  }

  end(i: number): number {
    return this.offsets[2 * i + 1];
  }

  lengthBytes(i: number): number {
    return this.offsets[2 * i + 1] - this.offsets[2 * i];
  }

  /** Bytes of all arguments. */
  get bytesUsed(): number {
    let sizeBytes = 0;
    for (let i = 0; i < this.count; i += 1) sizeBytes += this.lengthBytes(i);
    return sizeBytes;
  }

  /** Argument i, one character a byte. */
  key(i: number): Key {
    const { bytes, lastKey } = this;
    const start = this.start(i);
    if (lastKey.length === this.lengthBytes(i) && isKeyAt(bytes, start, lastKey)) return lastKey;
    const key = bytes.latin1Slice(start, this.end(i));
    if (key.length <= GUESSED_KEY_BYTES_MAX) this.lastKey = key;
    return key;
  }

  /** Argument i as UTF-8 text. */
  text(i: number): string {
    return this.bytes.utf8Slice(this.offsets[2 * i], this.offsets[2 * i + 1]);
  }
}

/** A command, word by word. Texts are Latin-1, as keys are. */
export type Words = readonly (string | Bytes)[];

/** An `Args` over freshly made bytes, for commands that a node gives itself. */
export function makeArgs(parts: Words, alloc = allocOwnBytes): Args {
  const args = new Args(alloc(parts.reduce((sum, { length }) => sum + length, 0)));
  let at = 0;
  for (const part of parts) {
    if (typeof part === "string") writeKey(args.bytes, at, part);
    else copyInto(args.bytes, at, part, 0, part.length);
    args.push(at, at + part.length);
    at += part.length;
  }
  return args;
}

/** The same arguments in memory of their own, or in that of `copyOf`. */
export function copyArgs(
  args: Args,
  copyOf: (bytes: Bytes, start: number, end: number) => Bytes = copyBytes,
): Args {
  let start = args.count === 0 ? 0 : args.start(0);
  let end = start;
  for (let i = 0; i < args.count; i += 1) {
    start = Math.min(start, args.start(i));
    end = Math.max(end, args.end(i));
  }
  const copy = new Args(copyOf(args.bytes, start, end), args.offsets.slice(0, 2 * args.count));
  for (let i = 0; i < args.count; i += 1) copy.push(args.start(i) - start, args.end(i) - start);
  copy.lastKey = args.lastKey;
  return copy;
}

/** A copy without the bytes between the arguments: those of a partition's share lie all over the whole command. */
export const packArgs = (args: Args): Args =>
  makeArgs(listOf(args.count, (i) => args.bytes.subarray(args.start(i), args.end(i))));

/**
 * Where the keys are, as Redis's `COMMAND` reports it: `first` and `last` count arguments (the name is 0), a
 * negative `last` counts from the end, `step` is the distance. `first` 0: no keys.
 */
export interface KeyPositions {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /**
   * The argument that says how many keys there are, which are behind it (`LMPOP 2 a b LEFT`); keys before it count by
   * themselves (`ZUNIONSTORE to 2 a b`). `last` is −1 then, and `step` 1. `COMMAND` reports only the keys before it.
   */
  readonly countAt?: number | undefined;
  /**
   * Keys behind a word: the first half of what follows it (`XREAD COUNT 5 STREAMS a b 0 0`). It is searched from argument
   * `first` on; `last` is −1 then, and `step` 1. `COMMAND` reports none of them.
   */
  readonly behind?: KeyWord | undefined;
}

/** Words in upper case. */
export interface KeyWord {
  readonly word: string;
  /** No argument before this one can be the word: from there clients search it. */
  readonly earliest: number;
  /** What may come before it, and with how many arguments: these are not taken for the word. */
  readonly options: Readonly<Record<string, number>>;
}

/**
 * How a command whose keys lie in several partitions is carried out.
 * `single`: exactly one key. `sum`: split by partition, integer replies added up (DEL). `gather`: split, one
 * reply a key put back in order, all from one moment (MGET). `transaction`: all partitions or none (MSET,
 * RENAME). `query`: looks at places in the values of some keys, all at one moment, and answers from what it finds
 * (QUERY). `all-sum`: asked of every partition, added up (DBSIZE). `all`: the node drives it (SCAN, KEYS).
 * `local`: answered by the node or the connection without the data (PING).
 */
export type Routing = "single" | "sum" | "gather" | "transaction" | "query" | "all-sum" | "all" | "local";

/** What cannot be promised in an eventual keyspace, as an error's text begins with it, and why. */
export interface Unsupported {
  readonly what: string;
  readonly why: string;
}

/**
 * How a command is carried out in an eventual keyspace (docs/adr/0014). `as is`: on what the replica has that is asked.
 * `each key`: so is each of its keys by itself, and some may be done when others cannot be. A function says what of
 * the command cannot be kept, for arguments that have passed its check; undefined: it is carried out as is.
 */
export type EventualRule = "as is" | "each key" | ((args: Args) => Unsupported | undefined);

/** How a command gives its script, and what that may do. A script may touch keys that it has not declared. */
export interface ScriptForm {
  /** What the first argument is: the script's text, or its SHA-1. */
  readonly givenAs: "source" | "sha1";
  readonly access: "read" | "write";
}

export interface CommandSpec {
  /** Upper case; `CLIENT` has its subcommands inside. */
  readonly name: string;
  /** In the log: never changed, never used again for another command. 0 for commands that are never logged. */
  readonly opcode: number;
  /** As Redis: n exactly n arguments with the name; −n at least n. */
  readonly arity: number;
  readonly keys: KeyPositions;
  /**
   * What is done to the keys, in Redis's words: `RO` read, `RW` changed, `OW` overwritten, `RM` removed, then `access`
   * `update` `insert` `delete`. One text for all keys, or one for each.
   */
  readonly keyAccess: readonly string[];
  /**
   * Keys that lie inside an argument and are written beside those of `keys`, in the same partition: their starts
   * and ends in `args.bytes`, in turns. Absent when every key is an argument.
   */
  readonly keysInside: ((args: Args) => readonly number[]) | undefined;
  readonly routing: Routing;
  /** Of a command by which a client has a script carried out: `EVAL` and its kin. */
  readonly script: ScriptForm | undefined;
  /** Carried out by the node that was asked, on a staged view, also when all keys are in one partition. */
  readonly isStaged: boolean;
  /** For when it runs on a staged view, and is too long for one turn: what `run` does, in parts. */
  readonly slices: ((args: Args) => Slices) | undefined;
  /** It is known to be too long before it has run. */
  readonly isLong: boolean;
  /** `write`: replicated. `read`: needs no log entry. `none`: `local`. */
  readonly access: "write" | "read" | "none";
  readonly eventual: EventualRule;
  /** Redis's flags and categories, for `COMMAND`: `fast`, `denyoom`, `@string` … */
  readonly flags: readonly string[];
  readonly categories: readonly string[];
  /** Of Redis's tips for clients: whether the same command may be answered differently, or in another order. */
  readonly tips: readonly string[];
  readonly group:
    | "string"
    | "hash"
    | "list"
    | "set"
    | "sorted-set"
    | "stream"
    | "generic"
    | "connection"
    | "server"
    | "pubsub"
    | "cluster"
    | "transactions"
    | "scripting"
    | "json"
    | "minikey";
  readonly summary: string;
  /** Refused until all nodes of the cluster know such commands. */
  readonly needs: "collections" | "transactions" | undefined;
  /** Not listed, not accepted from RESP clients: the node's own. */
  readonly internal: boolean;
  /** An argument holds many values: `prepare` applies the limit to each of these, and nothing does to the arguments. */
  readonly checksSizes: boolean;
  /**
   * Checks what can be checked without the data, on the node that received the command: throws `MinikeyError`
   * (`SYNTAX`, `NOT_AN_INTEGER`, `OUT_OF_RANGE` …) with Redis's text, and nothing is replicated.
   */
  readonly check: ((args: Args) => void) | undefined;
  /**
   * Instead of `check`, for a command that is carried out in another form than clients may send it: checks it, and
   * gives it in that form, the same `args` when they have it. `run` and `query` get no other form and trust it: what is
   * costly to find out is found out by one node, not by every replica. The form may be another command's, named by
   * argument 0.
   */
  readonly prepare: ((args: Args, rules: AdmissionRules) => Args) | undefined;
  /**
   * Carries the command out on one partition, or on several as one (`StagedView`). Deterministic. May throw
   * `MinikeyError`; then it has changed nothing. For `local` and `all`: absent.
   */
  readonly run: Run | undefined;
  /** Of one that may go through any number of items: the same in steps, for a node to take between other things. */
  readonly steps: ((view: LastingView, args: Args) => Steps) | undefined;
  /**
   * Of a read whose reply may be long: what `run` answers, in steps (docs/adr/0055). It reads only the keys that it names, and no
   * step keeps a page for the next.
   */
  readonly readInSteps: ((view: WeighedView, args: Args) => Work<Reply>) | undefined;
  /** Of a range, a scan or a search: how many items it goes through at most. It reads none of them, and throws as `run` does. */
  readonly countRead: ((view: WeighedView, args: Args) => number) | undefined;
  /** Where those items are its last arguments: how many each has, and which is the first. */
  readonly items: { readonly width: number; firstIn(view: LastingView, args: Args): number } | undefined;
  /** Where those items are not its arguments. */
  readonly weigh: Weigh | undefined;
  /** Of a write: however short it is, it may write the whole value of its first key anew, or answer it. */
  readonly rewrites: boolean | ((args: Args) => boolean);
  /**
   * For `query`: adds the paths that the command looks at, and tells what to answer. Called after `check`, which it
   * may rely on. When it throws, some paths may have been added.
   */
  readonly query: ((args: Args, paths: PathList) => QueryPlan) | undefined;
  /** For a command that a connection repeats until it finds something. Carried out, it never waits. */
  readonly waits: Waiting | undefined;
}

/** For what a command waits that has found nothing, and how long. All of it may rely on `check`. */
export interface Waiting {
  /** Whether the command is to wait at all; absent for always. Gets arguments that may be wrong. */
  readonly isAsked?: (args: Args) => boolean;
  /** What has to come. */
  readonly type: CollectionType;
  /** Of streams, in Latin-1: the group whose new entries it takes. Undefined where it takes nothing from others. */
  readonly consumerGroupOf?: (args: Args) => string | undefined;
  /** For one with a consumer group: the command that makes it known to the group of this key and takes nothing, in Latin-1. */
  readonly announce?: (args: Args, key: Key) => readonly string[];
  /** To one of these arguments, which are keys. */
  readonly keysIn: (args: Args) => readonly number[];
  /**
   * The same command for one of these keys alone, in Latin-1: whoever has waited for several is served where something has come.
   * Absent where there is one.
   */
  readonly forKey?: (args: Args, key: Key) => readonly string[];
  /**
   * For a command that means what comes from now on: the read that tells where now is, one for each place in the arguments that is
   * replaced by what `of` makes of its reply.
   */
  readonly fromNow?: (args: Args) => readonly {
    readonly at: number;
    readonly read: readonly string[];
    readonly of: (reply: Reply) => string;
  }[];
  /** How many elements it takes at most; absent for one. */
  readonly countOf?: (args: Args) => number;
  /** 0: for ever. */
  readonly timeoutMs: (args: Args) => number;
  /**
   * The command that puts back what was taken for somebody who has gone meanwhile, in Latin-1 or bytes. Absent where it is
   * somewhere anyway.
   */
  readonly putBack?: (args: Args, reply: Reply) => readonly (string | Bytes)[];
}

/** A place: in the value of `key`, the field that `path` leads to, or the whole value when `path` is empty. */
export interface Lookup {
  readonly key: Key;
  readonly path: readonly string[];
}

/** What a lookup came upon in a key that exists. `bytes` stay as they are while the plan answers, no longer. */
export interface Looked {
  /** Of the key's value: a field of a document is of type `json`, too. */
  readonly type: ValueType;
  readonly version: number;
  readonly expiresAtMs: number;
  /** Positions in `bytes`. Bytes that are no document are a text, as far as paths go. */
  readonly found: Found;
  readonly bytes: Bytes;
}

/** What a path was found to mean: `meaning` counts its keys, and that is the first of them that exists. */
export interface Resolved extends Looked {
  readonly meaning: number;
}

/** The paths of one command, in the order in which it has added them. */
export interface AskedPaths {
  candidatesAt(i: number): PathCandidates;
}

/**
 * What a command that looks at several places at one moment makes of what is there. Refers to nothing of the
 * arguments; one may serve many commands.
 */
export interface QueryPlan {
  /** Gets one result a path, in order; undefined: none of its keys exists. May throw `MinikeyError`. */
  answer(results: readonly (Resolved | undefined)[], paths: AskedPaths): Reply;
}
