/** Streams and their entries; groups are in the files beside. Source: Redis 7.2, `t_stream.c`. */

import type { Span } from "../../../collections/node.js";
import { plus } from "../../../collections/stream.js";
import { StreamEnd } from "../../../collections/stream-end.js";
import {
  compareIds,
  ID_MIN,
  idText,
  makeId,
  msOf,
  nextId,
  SEQUENCE_MAX,
  type StreamId,
  sequenceOf,
} from "../../../collections/stream-id.js";
import { fieldsValue, type StreamFacts } from "../../../collections/stream-layout.js";
import { MinikeyError } from "../../../core/errors.js";
import { type Int64, negateInt64 } from "../../../core/int64.js";
import { listOf } from "../../../core/lists.js";
import { noSuchKey, syntaxError, wrongArity } from "../../errors.js";
import { NO_LIST, OK, type Reply } from "../../reply.js";
import { integerArg, numberArg } from "../../spec.js";
import type { Args, CommandSpec, KeyValueView, LastingView } from "../../types.js";
import { type CollectionFields, collectionCommand } from "../command.js";
import { isOption } from "../count-args.js";
import { counting, type ItemEdit, itemByItem, NO_ITEMS } from "../item-by-item.js";
import { type InPlaceForm, inPlaceOr } from "../one-item.js";
import { readStream, StreamEdit, spanArg } from "../open.js";
import { type EntriesAsked, entriesIn, entriesInSteps } from "./entry-replies.js";
import { boundArg, idArg, idArgs, type WantedId } from "./stream-args.js";
import { parseStreamOptions, trimStream, trimsAfter } from "./stream-trim.js";

// --- XADD ---

function parseAdd(args: Args): ReturnType<typeof parseStreamOptions> {
  const options = parseStreamOptions(args, "XADD");
  const { id, next } = options;
  const fieldWords = args.count - next - 1;
  if (fieldWords < 2 || fieldWords % 2 !== 0) throw wrongArity("xadd");
  if (typeof id === "object" && "id" in id && compareIds(id.id, ID_MIN) === 0) {
    throw new MinikeyError("OUT_OF_RANGE", "The ID specified in XADD must be greater than 0-0");
  }
  return options;
}

const notLarger = (): MinikeyError =>
  new MinikeyError(
    "OUT_OF_RANGE",
    "The ID specified in XADD is equal or smaller than the target stream top item",
  );

/** The id of the next entry. Ids never go back, whatever the time does. */
function newId(wanted: WantedId, lastId: StreamId, nowMs: number): StreamId {
  if (wanted === "any" && nowMs > msOf(lastId)) return makeId(Math.floor(nowMs), 0);
  const next = nextId(lastId);
  if (next === undefined) {
    throw new MinikeyError(
      "OUT_OF_RANGE",
      "The stream has exhausted the last possible ID, unable to add more items",
    );
  }
  if (wanted === "any") return next;
  if ("id" in wanted) {
    if (compareIds(wanted.id, lastId) <= 0) throw notLarger();
    return wanted.id;
  }
  const lastMs = msOf(lastId);
  if (wanted.ms < lastMs || (wanted.ms === lastMs && sequenceOf(lastId) === SEQUENCE_MAX)) throw notLarger();
  return wanted.ms === lastMs ? next : makeId(wanted.ms, 0);
}

/** Arguments from i on, in turns the names and values of fields. */
const fieldsArg = (args: Args, i: number): Span =>
  fieldsValue(listOf(args.count - i, (at) => spanArg(args, i + at)));

function add(view: KeyValueView, args: Args): Reply {
  const { id: wanted = "any", trim, onlyIfThere, next } = parseAdd(args);
  const edit = new StreamEdit(view, args.key(1));
  const { stream } = edit;
  if (onlyIfThere && edit.before === undefined) return null;
  const id = newId(wanted, stream.lastId, view.nowMs);
  stream.add(id, fieldsArg(args, next + 1));
  const trimmed = trim === undefined ? 0 : trimStream(stream, trim);
  edit.save();
  if (trimmed > 0) view.noteStreamEvent?.(args.key(1), "xtrim");
  return idText(id);
}

const ADD_IN_PLACE: InPlaceForm = {
  type: "stream",
  hasOneItem: () => true,
  run(collection, args, { nowMs }) {
    const { id: wanted = "any", trim, next } = parseAdd(args);
    const end = new StreamEnd(collection);
    const id = newId(wanted, end.lastId, nowMs);
    const fields = fieldsArg(args, next + 1);
    if (trim !== undefined && trimsAfter(end.stream, id, fields, trim)) return undefined;
    return end.tryAdd(id, fields) ? idText(id) : undefined;
  },
};

// --- Reading ---

/** Of `[COUNT count]` from argument 4 on. */
function rangeCount(args: Args): number {
  let count = Number.POSITIVE_INFINITY;
  for (let i = 4; i < args.count; i += 2) {
    if (!isOption(args, i, "COUNT")) throw syntaxError();
    count = Math.max(0, numberArg(args, i + 1));
  }
  return count;
}

function range(isReversed: boolean): Pick<CollectionFields, "check" | "run" | "readInSteps" | "countRead"> {
  const [startAt, endAt] = isReversed ? [3, 2] : [2, 3];
  const asked = (args: Args): EntriesAsked => ({
    first: boundArg(args, startAt, "start"),
    last: boundArg(args, endAt, "end"),
    countMax: rangeCount(args),
    direction: isReversed ? -1 : 1,
  });
  return {
    check(args) {
      asked(args);
    },
    run(view, args) {
      const stream = readStream(view, args.key(1));
      if (stream === undefined) return [];
      const entries = asked(args);
      return entries.countMax === 0 ? NO_LIST : entriesIn(stream, entries).reply;
    },
    countRead(view, args) {
      const { first, last, countMax } = asked(args);
      return Math.min(countMax, readStream(view, args.key(1))?.countBetween(first, last) ?? 0);
    },
    *readInSteps(view, args) {
      const stream = readStream(view, args.key(1));
      if (stream === undefined) return [];
      const entries = asked(args);
      return entries.countMax === 0 ? NO_LIST : (yield* entriesInSteps(stream, entries)).reply;
    },
  };
}

// --- Removing ---

function remove(view: LastingView, args: Args): ItemEdit {
  const edit = new StreamEdit(view, args.key(1));
  if (edit.before === undefined) return NO_ITEMS;
  const ids = idArgs(args, 2);
  return counting(edit, (i) => edit.stream.remove(ids[i - 2]));
}

function runTrim(view: KeyValueView, args: Args): Reply {
  const { trim } = parseStreamOptions(args, "XTRIM");
  const edit = new StreamEdit(view, args.key(1));
  if (edit.before === undefined || trim === undefined) return 0;
  const removed = trimStream(edit.stream, trim);
  if (removed > 0) edit.save();
  return removed;
}

// --- XSETID ---

interface GivenFacts {
  readonly lastId: StreamId;
  readonly added: Int64 | undefined;
  readonly deletedId: StreamId | undefined;
}

function parseFacts(args: Args): GivenFacts {
  const lastId = idArg(args, 2);
  let added: Int64 | undefined;
  let deletedId: StreamId | undefined;
  for (let i = 3; i < args.count; i += 2) {
    if (isOption(args, i, "ENTRIESADDED")) {
      added = integerArg(args, i + 1);
      if (added < 0) throw new MinikeyError("OUT_OF_RANGE", "entries_added must be positive");
    } else if (isOption(args, i, "MAXDELETEDID")) {
      deletedId = idArg(args, i + 1);
      if (compareIds(lastId, deletedId) < 0) throw smallerThan("the provided max_deleted_entry_id");
    } else throw syntaxError();
  }
  return { lastId, added, deletedId };
}

const smallerThan = (what: string): MinikeyError =>
  new MinikeyError("OUT_OF_RANGE", `The ID specified in XSETID is smaller than ${what}`);

function setFacts(view: KeyValueView, args: Args): Reply {
  const { lastId, added, deletedId = ID_MIN } = parseFacts(args);
  const edit = new StreamEdit(view, args.key(1));
  if (edit.before === undefined) throw noSuchKey();
  const { stream } = edit;
  const { facts, topId, length } = stream;
  if (compareIds(lastId, facts.deletedId) < 0) throw smallerThan("current max_deleted_entry_id");
  if (topId !== undefined && compareIds(lastId, topId) < 0) throw smallerThan("the target stream top item");
  if (added !== undefined && added < length) {
    throw new MinikeyError(
      "OUT_OF_RANGE",
      "The entries_added specified in XSETID is smaller than the target stream length",
    );
  }
  const changed: StreamFacts = {
    lastId,
    deletedId: compareIds(deletedId, ID_MIN) === 0 ? facts.deletedId : deletedId,
    gone: added === undefined ? facts.gone : plus(added, negateInt64(length) ?? 0),
    numbers: facts.numbers,
  };
  stream.remember(changed);
  edit.save();
  return OK;
}

// --- Table ---

const stream = (fields: CollectionFields) => collectionCommand("stream", fields);
const RANGE = { arity: -4, flags: "readonly", keyAccess: "RO access" };
const MAY_DIFFER = ["nondeterministic_output"];

export const STREAM_COMMANDS: readonly CommandSpec[] = [
  stream({
    name: "XADD",
    opcode: 450,
    arity: -5,
    flags: "write denyoom fast",
    keyAccess: "RW update",
    tips: MAY_DIFFER,
    summary: "Append a new entry to a stream",
    check: (args) => void parseAdd(args),
    run: inPlaceOr(ADD_IN_PLACE, add),
  }),
  stream({
    name: "XLEN",
    opcode: 451,
    arity: 2,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Return the number of entries in a stream",
    run: (view, args) => readStream(view, args.key(1))?.length ?? 0,
  }),
  stream({
    ...RANGE,
    name: "XRANGE",
    opcode: 452,
    summary: "Return the entries of a stream whose IDs are in a range",
    ...range(false),
  }),
  stream({
    ...RANGE,
    name: "XREVRANGE",
    opcode: 453,
    summary: "Return the entries of a stream whose IDs are in a range, the last first",
    ...range(true),
  }),
  stream({
    name: "XDEL",
    opcode: 454,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Remove entries from a stream",
    ...itemByItem(1, remove),
  }),
  stream({
    name: "XTRIM",
    opcode: 455,
    arity: -4,
    flags: "write",
    keyAccess: "RW delete",
    tips: MAY_DIFFER,
    summary: "Remove the first entries of a stream, down to a length or an ID",
    check: (args) => {
      parseStreamOptions(args, "XTRIM");
    },
    run: runTrim,
  }),
  stream({
    name: "XSETID",
    opcode: 456,
    arity: -3,
    flags: "write denyoom fast",
    keyAccess: "RW update",
    summary: "Set what a stream remembers: the last ID, and how many entries it has had",
    check: (args) => {
      parseFacts(args);
    },
    run: setFacts,
  }),
];
