/**
 * The steps of a split in the partitions' logs (docs/adr/0024). Proposed by the leader of a partition that is replaced, to
 * its own and to the new ones; never while a node of the cluster does not know them (`LogVersions`).
 *
 * | to the partition that is replaced | |
 * | --- | --- |
 * | `SPLIT.COPY into term` | note what changes: a leader is about to copy |
 * | `SPLIT.COPIED into term progress` | the new partitions have what is there up to here |
 * | `SPLIT.WHOLE into term keys` | these large collections are no longer sent as edits |
 * | `SPLIT.SEAL into term` | carry out nothing more but the end of transactions |
 * | `SPLIT.ANEW into term` | a new partition has lost what was copied: begin again |
 * | `SPLIT.GIVEUP into` | the split is not to be |
 * | `SPLIT.ASK [into]` | how far is it, in that split? |
 *
 * | to a new one | |
 * | --- | --- |
 * | `SPLIT.PUT source term steps records` | keys as they are there now |
 * | `SPLIT.TREE source term steps part` | the next part of a large sorted set (copied-trees.ts) |
 * | `SPLIT.EDIT source term steps edits` | what has changed in large collections that were put (copied-edits.ts) |
 * | `SPLIT.CLEAR source term steps partitions after` | remove the next keys of that partition; replies with the last one looked at |
 * | `SPLIT.SESSIONS source term steps sessions` | what clients were answered there |
 * | `SPLIT.FINISH source term steps time revision` | that was all |
 * | `SPLIT.OPEN` | whoever has not finished is gone: go on with what is here |
 *
 * `steps`: how many of that partition's were taken before, at least. The reply is how many it are now, or
 * - `DEPOSED`: a later leader has begun to copy, or a later split, and the step was not taken;
 * - `LACKING`: steps were lost with a majority, and this one was not taken; or what is to be edited is not there;
 * - `FINISHED`: that partition has said its last word already.
 */
import { type BackedUpRecord, readBackupRecord, writeBackupRecord } from "../../codec/backup-records.js";
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import type { PageReader } from "../../collections/tree.js";
import { checkKeySize } from "../../commands/check.js";
import { OK, type Reply } from "../../commands/reply.js";
import { keyReply } from "../../commands/spec.js";
import type { Args, Entry } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { keyspaceId } from "../../core/ids.js";
import { partitionOfSlot } from "../../sharding/partitions.js";
import { slotOfKey } from "../../sharding/slots.js";
import { withOwnBytes } from "./before-images.js";
import { READY_CHANGES_MAX, tooLargeAmong } from "./changed-collections.js";
import { readCopiedEdits } from "./copied-edits.js";
import { isPaged, recordsOf } from "./copied-records.js";
import { readTreePart } from "./copied-trees.js";
import type { NodeCommandSpec, PartitionState } from "./node-commands.js";
import { Sessions } from "./sessions.js";
import { type CopyProgress, readEdited, readTaken, writeEdited, writeTaken } from "./split-source.js";
import type { SplitTarget } from "./split-target.js";

export const DEPOSED = "DEPOSED";
export const LACKING = "LACKING";

/**
 * How far a partition is. `COPYING`: not yet. `READY`: the little that has changed since can be copied in a moment.
 * `BEHIND`: too much changes. `BUSY`: it is sealed, and transactions are not over. `SEALED`: nothing changes any more.
 * `FILLING`: a new one that is not complete. `OPEN`: it takes no part in a split, or not in that one.
 */
export type SplitStage = "COPYING" | "READY" | "BEHIND" | "BUSY" | "SEALED" | "FILLING" | "OPEN";

/** Keys that one step looks at. */
const CLEARED_AT_ONCE = 10_000;

const step = (
  name: string,
  opcode: number,
  arity: number,
  apply: NodeCommandSpec["apply"],
  check?: (args: Args) => void,
): NodeCommandSpec => ({
  name,
  opcode,
  arity,
  keys: { first: 0, last: 0, step: 0 },
  ignoresLocks: true,
  ...(check === undefined ? {} : { check }),
  apply,
});

/** Throws `PROTOCOL` for what is no whole number from 0 on. */
function numberAt(args: Args, i: number): number {
  const text = args.text(i);
  if (/^[0-9]{1,15}$/.test(text)) return Number(text);
  throw new MinikeyError("PROTOCOL", `a step of a split has '${text}' for a number`);
}

const checkNumbers =
  (...positions: readonly number[]) =>
  (args: Args): void => {
    for (const i of positions) numberAt(args, i);
  };

// --- To the partition that is replaced ---

export const SPLIT_COPY = step(
  "SPLIT.COPY",
  211,
  3,
  ({ split }, args) => {
    const source = split.begin(keyspaceId(numberAt(args, 1)));
    const term = numberAt(args, 2);
    if (source === undefined || term < source.term) return DEPOSED;
    source.term = term;
    // A new leader has nothing to compare them with.
    source.edited.clear();
    return OK;
  },
  checkNumbers(1, 2),
);

/** The partition's part, when the word of that leader counts. */
function sourceFor({ split }: PartitionState, args: Args) {
  const { source } = split;
  const isHeard = source?.into === numberAt(args, 1) && numberAt(args, 2) >= source.term;
  return isHeard ? source : undefined;
}

export function encodeProgress({ revision, copiedTo, isAtEnd, taken, edited = [] }: CopyProgress): Bytes {
  const writer = new ByteWriter(64);
  writer.u48(revision);
  writer.u8((isAtEnd ? 1 : 0) | (copiedTo === undefined ? 0 : 2) | (edited.length === 0 ? 0 : 4));
  writer.latin1(copiedTo ?? "");
  writeTaken(taken, writer);
  if (edited.length > 0) writeEdited(edited, writer);
  return writer.toBytes();
}

function decodeProgress(args: Args): CopyProgress {
  const reader = readerAt(args, 3);
  const revision = reader.u48();
  const flags = reader.u8();
  const copiedTo = reader.latin1();
  const taken = readTaken(reader);
  const edited = (flags & 4) === 0 ? [] : readEdited(reader);
  reader.expectEnd();
  return {
    revision,
    copiedTo: (flags & 2) === 0 ? undefined : copiedTo,
    isAtEnd: (flags & 1) !== 0,
    taken,
    edited,
  };
}

const readerAt = (args: Args, i: number): ByteReader =>
  new ByteReader(args.bytes, "step of a split", "PROTOCOL", args.start(i), args.end(i));

export const SPLIT_COPIED = step(
  "SPLIT.COPIED",
  212,
  4,
  (state, args) => {
    const source = sourceFor(state, args);
    if (source === undefined) return DEPOSED;
    source.onCopied(decodeProgress(args));
    return OK;
  },
  (args) => {
    checkNumbers(1, 2)(args);
    decodeProgress(args);
  },
);

export function encodeWhole(keys: readonly Key[]): Bytes {
  const writer = new ByteWriter(64);
  writeEdited(keys, writer);
  return writer.toBytes();
}

function decodeWhole(args: Args): Key[] {
  const reader = readerAt(args, 3);
  const keys = readEdited(reader);
  reader.expectEnd();
  return keys;
}

export const SPLIT_WHOLE = step(
  "SPLIT.WHOLE",
  233,
  4,
  (state, args) => {
    const source = sourceFor(state, args);
    if (source === undefined) return DEPOSED;
    for (const key of decodeWhole(args)) source.edited.delete(key);
    return OK;
  },
  (args) => {
    checkNumbers(1, 2)(args);
    decodeWhole(args);
  },
);

export const SPLIT_SEAL = step(
  "SPLIT.SEAL",
  213,
  3,
  (state, args) => {
    const source = sourceFor(state, args);
    if (source === undefined) return DEPOSED;
    state.split.seal(source);
    return OK;
  },
  checkNumbers(1, 2),
);

export const SPLIT_ANEW = step(
  "SPLIT.ANEW",
  222,
  3,
  (state, args) => {
    const source = sourceFor(state, args);
    if (source === undefined) return DEPOSED;
    source.noteCleared(state.view.revision);
    return OK;
  },
  checkNumbers(1, 2),
);

export const SPLIT_GIVEUP = step(
  "SPLIT.GIVEUP",
  214,
  2,
  ({ split }, args) => {
    split.giveUp(keyspaceId(numberAt(args, 1)));
    return OK;
  },
  checkNumbers(1),
);

export const SPLIT_ASK = step(
  "SPLIT.ASK",
  215,
  -1,
  (state, args) => {
    const isOfAnother = args.count > 1 && state.split.source?.into !== numberAt(args, 1);
    return isOfAnother ? "OPEN" : stageOf(state);
  },
  (args) => {
    if (args.count > 1) numberAt(args, 1);
  },
);

function stageOf({ split: { source, target }, transactions, view }: PartitionState): SplitStage {
  if (target !== undefined) return "FILLING";
  if (source === undefined) return "OPEN";
  if (source.isSealed) return transactions.hasOpen ? "BUSY" : "SEALED";
  if (source.isBehind) return "BEHIND";
  const isReady = source.isAtEnd && source.clearedAt === 0 && source.changed.size <= READY_CHANGES_MAX;
  if (!isReady) return "COPYING";
  const whole = [...source.changed.keys()].filter((key) => !source.edited.has(key));
  return tooLargeAmong(whole, view) === undefined ? "READY" : "COPYING";
}

// --- To a new one ---

/** A key as it is in the partition that is replaced; without an entry it is not there. */
export interface CopiedKey {
  readonly key: Key;
  readonly entry: Entry | undefined;
}

/** Of one step: a few milliseconds' work for the partition that takes it. */
export const STEP_BYTES = 256 * 1024;

/**
 * What one `SPLIT.PUT` after another is to carry. The first holds all keys without pages, which the caller bounds: entries lie
 * in the engine's memory, so it is to be had before anything else happens. What lies in pages is added up to `STEP_BYTES`, or
 * goes alone, and is read when its turn comes: `pages` are to be kept until the end.
 */
export function* encodeCopiedKeys(keys: readonly CopiedKey[], pages: PageReader): IterableIterator<Bytes> {
  const writer = new ByteWriter(1024);
  const paged: [Key, Entry][] = [];
  for (const { key, entry } of keys) {
    if (entry === undefined) {
      writer.u8(GONE);
      writer.latin1(key);
    } else if (isPaged(entry)) paged.push([key, withOwnBytes(entry)]);
    else for (const record of recordsOf(key, entry, pages, STEP_BYTES)) writeCopied(writer, record);
  }
  for (const [key, entry] of paged) {
    for (const part of recordsOf(key, entry, pages, STEP_BYTES)) {
      if (writer.length > 0 && writer.length + part.end - part.start > STEP_BYTES) {
        yield writer.toBytes();
        writer.clear();
      }
      writeCopied(writer, part);
    }
  }
  yield writer.toBytes();
}

/** Before a key that is not there, and before a record as a backup has it. */
const GONE = 0;
const THERE = 1;

function writeCopied(writer: ByteWriter, record: BackedUpRecord): void {
  writer.u8(THERE);
  writeBackupRecord(writer, record.key, record);
}

function* copiedKeysIn(args: Args): IterableIterator<{ key: Key; copy: BackedUpRecord | undefined }> {
  const reader = readerAt(args, 4);
  while (reader.remaining > 0) {
    const isThere = reader.u8() === THERE;
    const copy = isThere ? readBackupRecord(reader) : undefined;
    yield { key: copy?.key ?? reader.latin1(), copy };
  }
}

/** Takes a step that the leader of a replaced partition asks for. No number: it is not to be taken, and that is why. */
const hear = ({ split: { target } }: PartitionState, args: Args): ReturnType<SplitTarget["hear"]> =>
  target?.hear(numberAt(args, 1), numberAt(args, 2), numberAt(args, 3)) ?? "FINISHED";

export const SPLIT_PUT = step(
  "SPLIT.PUT",
  216,
  5,
  (state, args) => {
    const heard = hear(state, args);
    const { target } = state.split;
    if (typeof heard !== "number" || target === undefined) return heard;
    for (const { key, copy } of copiedKeysIn(args)) {
      if (copy === undefined) state.view.dropCopy(key);
      else {
        target.revision = Math.max(target.revision, copy.version);
        state.view.putCopy(key, copy);
      }
    }
    return heard;
  },
  (args) => {
    checkNumbers(1, 2, 3)(args);
    for (const { key } of copiedKeysIn(args)) checkKeySize(key.length);
  },
);

export const SPLIT_TREE = step(
  "SPLIT.TREE",
  232,
  5,
  (state, args) => {
    const heard = hear(state, args);
    const { target } = state.split;
    if (typeof heard !== "number" || target === undefined) return heard;
    const part = readTreePart(readerAt(args, 4));
    target.revision = Math.max(target.revision, part.version);
    state.view.putTreeCopy(part);
    return heard;
  },
  (args) => {
    checkNumbers(1, 2, 3)(args);
    checkKeySize(readTreePart(readerAt(args, 4)).key.length);
  },
);

export const SPLIT_EDIT = step(
  "SPLIT.EDIT",
  231,
  5,
  (state, args) => {
    const heard = hear(state, args);
    const { target } = state.split;
    if (typeof heard !== "number" || target === undefined) return heard;
    for (const part of readCopiedEdits(readerAt(args, 4))) {
      if (!state.view.editCopy(part)) return LACKING;
      target.revision = Math.max(target.revision, part.version);
    }
    return heard;
  },
  (args) => {
    checkNumbers(1, 2, 3)(args);
    for (const { key } of readCopiedEdits(readerAt(args, 4))) checkKeySize(key.length);
  },
);

export const SPLIT_CLEAR = step(
  "SPLIT.CLEAR",
  217,
  -5,
  (state, args): Reply => {
    const heard = hear(state, args);
    if (typeof heard !== "number") return heard;
    const [source, partitions] = [numberAt(args, 1), numberAt(args, 4)];
    const gone: Key[] = [];
    let looked = 0;
    let last: Key | undefined;
    for (const key of state.view.storedKeys(args.count > 5 ? args.key(5) : undefined)) {
      last = key;
      looked += 1;
      if (partitionOfSlot(slotOfKey(key), partitions) === source) gone.push(key);
      if (looked === CLEARED_AT_ONCE) break;
    }
    for (const key of gone) state.view.dropCopy(key);
    return looked < CLEARED_AT_ONCE || last === undefined ? heard : [heard, keyReply(last)];
  },
  checkNumbers(1, 2, 3, 4),
);

export const SPLIT_SESSIONS = step(
  "SPLIT.SESSIONS",
  218,
  5,
  (state, args) => {
    // What cannot be read whole is not begun with.
    new Sessions().addClients(readerAt(args, 4));
    const heard = hear(state, args);
    if (typeof heard !== "number") return heard;
    state.sessions.addClients(readerAt(args, 4));
    return heard;
  },
  (args) => {
    checkNumbers(1, 2, 3)(args);
    new Sessions().addClients(readerAt(args, 4));
  },
);

export const SPLIT_FINISH = step(
  "SPLIT.FINISH",
  219,
  6,
  (state, args) => {
    const heard = hear(state, args);
    const { target } = state.split;
    if (typeof heard !== "number" || target === undefined) return heard;
    target.finish(numberAt(args, 1), numberAt(args, 4), numberAt(args, 5));
    if (target.isComplete) openTarget(state, target);
    return OK;
  },
  checkNumbers(1, 2, 3, 4, 5),
);

export const SPLIT_OPEN = step("SPLIT.OPEN", 220, 1, (state) => {
  const { target } = state.split;
  if (target === undefined) return OK;
  state.view.endTreeCopies();
  openTarget(state, target);
  return OK;
});

function openTarget(state: PartitionState, target: SplitTarget): void {
  state.split.open(target);
  if (state.split.hasSeveralSources) state.sessions.endThoseMaybeForgotten();
  state.raiseTime(target.timeMs);
}

export const SPLIT_COMMANDS: readonly NodeCommandSpec[] = [
  SPLIT_COPY,
  SPLIT_COPIED,
  SPLIT_WHOLE,
  SPLIT_SEAL,
  SPLIT_ANEW,
  SPLIT_GIVEUP,
  SPLIT_ASK,
  SPLIT_PUT,
  SPLIT_TREE,
  SPLIT_EDIT,
  SPLIT_CLEAR,
  SPLIT_SESSIONS,
  SPLIT_FINISH,
  SPLIT_OPEN,
];
