/**
 * XREAD and XREADGROUP. With `BLOCK`, connections repeat what has found nothing (`server/resp/blocked-command.ts`).
 * Source: Redis 7.2, `t_stream.c` (`xreadCommand`, `streamReplyWithRange`).
 */
import type { Span } from "../../collections/node.js";
import { type EditableStream, plus, type Stream } from "../../collections/stream.js";
import { compareIds, ID_MAX, ID_MIN, idText, nextId, type StreamId } from "../../collections/stream-id.js";
import type { Consumer, Group } from "../../collections/stream-layout.js";
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import { syntaxError } from "../errors.js";
import { MapReply, NO_LIST, ProtocolReply, type Reply, Slice } from "../reply.js";
import { isWord, keyReply, numberArg } from "../spec.js";
import { timeoutArg } from "../timeout-arg.js";
import type { Args, CommandSpec, KeyPositions, KeyValueView, Waiting } from "../types.js";
import { collectionCommand } from "./command.js";
import { isOption } from "./count-args.js";
import { readStream, StreamEdit, spanArg } from "./open.js";
import { entriesReply, entryReply, idArg, shownArg } from "./stream-args.js";
import { StreamExtent } from "./stream-extent.js";
import { Portion } from "./stream-portion.js";

/** Keys follow the word STREAMS, and then an id for each. */
const streamKeys = (earliest: number): KeyPositions => ({
  first: 1,
  last: -1,
  step: 1,
  behind: { word: "STREAMS", earliest, options: { GROUP: 2, COUNT: 1, BLOCK: 1 } },
});

interface ReadOptions {
  /** Of entries of each stream. */
  readonly countMax: number;
  readonly needsNoAck: boolean;
  /** The argument with the name of the group, before that of the consumer; 0 for none. */
  readonly groupAt: number;
  /** The argument with the first key, and how many there are. */
  readonly first: number;
  readonly streams: number;
}

const ofGroupsOnly = (option: string): MinikeyError =>
  new MinikeyError(
    "SYNTAX",
    `The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
  );

function parseRead(args: Args, command: "XREAD" | "XREADGROUP"): ReadOptions {
  const isOfGroup = command === "XREADGROUP";
  let count = 0;
  let needsNoAck = false;
  let groupAt = 0;
  let first = 0;
  for (let i = 1; i < args.count && first === 0; i += 1) {
    if (isOption(args, i, "BLOCK")) {
      i += 1;
      timeoutArg(args, i);
    } else if (isOption(args, i, "COUNT")) {
      i += 1;
      count = Math.max(0, numberArg(args, i));
    } else if (isOption(args, i, "STREAMS")) first = i + 1;
    else if (isWord(args, i, "GROUP") && i + 2 < args.count) {
      if (!isOfGroup) throw ofGroupsOnly("GROUP");
      groupAt = i + 1;
      i += 2;
    } else if (isWord(args, i, "NOACK")) {
      if (!isOfGroup) throw ofGroupsOnly("NOACK");
      needsNoAck = true;
    } else throw syntaxError();
  }
  if (first === 0) throw syntaxError();
  if ((args.count - first) % 2 !== 0) {
    throw new MinikeyError(
      "SYNTAX",
      `Unbalanced '${command.toLowerCase()}' list of streams: for each stream key an ID or ` +
        `'${isOfGroup ? ">" : "$"}' must be specified.`,
    );
  }
  if (isOfGroup && groupAt === 0) {
    throw new MinikeyError("SYNTAX", "Missing GROUP option for XREADGROUP");
  }
  const countMax = count === 0 ? Number.POSITIVE_INFINITY : count;
  return { countMax, needsNoAck, groupAt, first, streams: (args.count - first) / 2 };
}

type StreamEntries = readonly [key: Reply, entries: Reply];

/** Pairs in RESP2, and a map in RESP3. */
const streamsReply = (found: readonly StreamEntries[]): Reply =>
  found.length === 0 ? NO_LIST : new ProtocolReply(found, new MapReply(found));

// --- XREAD ---

/** Argument i: entries behind this id are asked for. */
function afterArg(args: Args, i: number, stream: Stream | undefined): StreamId {
  if (isWord(args, i, "$")) return stream?.lastId ?? ID_MIN;
  if (!isWord(args, i, ">")) return idArg(args, i);
  throw new MinikeyError(
    "SYNTAX",
    "The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
  );
}

function read(view: KeyValueView, args: Args): Reply {
  const { countMax, first, streams } = parseRead(args, "XREAD");
  const asked = Array.from({ length: streams }, (_, i) => {
    const stream = readStream(view, args.key(first + i));
    return { stream, after: afterArg(args, first + streams + i, stream) };
  });
  const found: StreamEntries[] = [];
  for (const [i, { stream, after }] of asked.entries()) {
    const from = nextId(after);
    if (stream === undefined || from === undefined) continue;
    const entries = entriesReply(stream, { first: from, last: ID_MAX, countMax });
    if (entries.length > 0) found.push([keyReply(args.key(first + i)), entries]);
  }
  return streamsReply(found);
}

// --- XREADGROUP ---

/** Stands for `>`, what no consumer of the group has got yet, as in Redis. */
const NEW_ONES = ID_MAX;

function checkGroup(view: KeyValueView, args: Args, i: number, groupAt: number): void {
  if (readStream(view, args.key(i))?.group(spanArg(args, groupAt)) !== undefined) return;
  const [key, group] = [shownArg(args, i), shownArg(args, groupAt)];
  throw new MinikeyError(
    "NO_GROUP",
    `No such key '${key}' or consumer group '${group}' in XREADGROUP with GROUP option`,
  );
}

function groupAfterArg(args: Args, i: number): StreamId {
  if (isWord(args, i, ">")) return NEW_ONES;
  if (!isWord(args, i, "$")) return idArg(args, i);
  throw new MinikeyError(
    "SYNTAX",
    "The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by " +
      "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
  );
}

/** One consumer at one stream. */
interface Reader {
  readonly before: Stream;
  readonly stream: EditableStream;
  readonly group: Group;
  readonly consumer: Consumer;
  readonly nowMs: number;
  /** Shared by all streams of the command. */
  readonly portion: Portion;
}

/**
 * What the consumer has got already, and has yet to acknowledge: it counts as delivered once more. Undefined when the portion
 * has room for none of it: no entries would say that nothing is pending.
 */
function readAgain(
  { before, stream, group, consumer, nowMs, portion }: Reader,
  after: StreamId,
  countMax: number,
): Reply | undefined {
  const entries: Reply[] = [];
  for (const { id, pending } of before.pendingFrom(group, nextId(after) ?? ID_MAX, consumer)) {
    if (portion.isFull) return entries.length === 0 ? undefined : entries;
    const fields = before.entry(id);
    portion.add(fields);
    // An entry that was deleted meanwhile has no fields.
    if (fields === undefined) entries.push([idText(id), NO_LIST]);
    else {
      entries.push(entryReply(id, fields));
      const again = { ...pending, deliveredMs: nowMs, deliveries: plus(pending.deliveries, 1) };
      stream.putPending(group, id, again, pending);
    }
    if (entries.length === countMax) break;
  }
  return entries;
}

interface NewOnes {
  readonly name: Span;
  readonly countMax: number;
  readonly needsNoAck: boolean;
}

/** Undefined when there are none, or the portion is full. */
function readNew(reader: Reader, { name, countMax, needsNoAck }: NewOnes): Reply | undefined {
  const { before, stream, group, consumer, nowMs, portion } = reader;
  const first = nextId(group.lastId);
  if (first === undefined) return undefined;
  const extent = new StreamExtent(before);
  let { lastId, entriesRead } = group;
  const asked = { first, last: ID_MAX, countMax, portion };
  const entries = entriesReply(before, asked, (id) => {
    entriesRead = extent.readWith({ entriesRead, lastId }, id);
    lastId = id;
    if (needsNoAck) return;
    // The group may have been set back to before what others have got.
    const old = before.pending(group, id);
    stream.putPending(group, id, { consumer: consumer.number, deliveredMs: nowMs, deliveries: 1 }, old);
  });
  if (entries.length === 0) return undefined;
  stream.putGroup(name, { ...group, lastId, entriesRead });
  return entries;
}

function readGroup(view: KeyValueView, args: Args): Reply {
  const { countMax, needsNoAck, groupAt, first, streams } = parseRead(args, "XREADGROUP");
  const after = Array.from({ length: streams }, (_, i) => {
    checkGroup(view, args, first + i, groupAt);
    return groupAfterArg(args, first + streams + i);
  });
  const [name, consumerName] = [spanArg(args, groupAt), spanArg(args, groupAt + 1)];
  const { nowMs } = view;
  const portion = new Portion();
  const found: StreamEntries[] = [];
  for (const [i, id] of after.entries()) {
    portion.beginStream(i, streams);
    const key = args.key(first + i);
    const edit = new StreamEdit(view, key);
    const { before, stream } = edit;
    const group = before?.group(name);
    assert(before !== undefined && group !== undefined, "the group was there");
    const known = before.consumer(group, consumerName);
    if (known === undefined) view.noteStreamEvent?.(key, "xgroup-createconsumer");
    const consumer = known ?? stream.createConsumer(group, consumerName, nowMs);
    const reader = { before, stream, group, consumer, nowMs, portion };
    const isNew = compareIds(id, NEW_ONES) === 0;
    const entries = isNew ? readNew(reader, { name, countMax, needsNoAck }) : readAgain(reader, id, countMax);
    const isActive = isNew && entries !== undefined && !needsNoAck;
    const activeMs = isActive ? nowMs : consumer.activeMs;
    stream.putConsumer(group, consumerName, { ...consumer, seenMs: nowMs, activeMs });
    edit.save();
    if (entries !== undefined) found.push([keyReply(key), entries]);
  }
  return streamsReply(found);
}

// --- BLOCK ---

/** The argument behind BLOCK; 0 for none. */
function blockAt(args: Args): number {
  for (let i = 1; i + 1 < args.count && !isWord(args, i, "STREAMS"); i += 1) {
    if (isWord(args, i, "BLOCK")) return i + 1;
    if (isWord(args, i, "GROUP")) i += 2;
    else if (isWord(args, i, "COUNT")) i += 1;
  }
  return 0;
}

const waitsWith = (command: "XREAD" | "XREADGROUP"): Waiting => ({
  type: "stream",
  mindsType: command === "XREADGROUP",
  isAsked: (args) => blockAt(args) !== 0,
  timeoutMs: (args) => timeoutArg(args, blockAt(args)),
  keysIn(args) {
    const { first, streams } = parseRead(args, command);
    return Array.from({ length: streams }, (_, i) => first + i);
  },
  /** `$` is the last entry that there is when the command comes. */
  fromNow(args) {
    const { first, streams } = parseRead(args, command);
    return Array.from({ length: command === "XREAD" ? streams : 0 }, (_, i) => first + streams + i)
      .filter((at) => isWord(args, at, "$"))
      .map((at) => ({ at, read: ["XREVRANGE", args.key(at - streams), "+", "-", "COUNT", "1"], of: idIn }));
  },
});

/** Of the only entry. */
function idIn(reply: Reply): string {
  const entry = Array.isArray(reply) ? (reply as readonly Reply[]).at(0) : undefined;
  const id = Array.isArray(entry) ? (entry as readonly Reply[])[0] : undefined;
  if (id instanceof Slice) return id.bytes.latin1Slice(id.start, id.end);
  return typeof id === "string" ? id : "0-0";
}

// --- Table ---

export const STREAM_READS: readonly CommandSpec[] = [
  collectionCommand("stream", {
    name: "XREAD",
    opcode: 457,
    arity: -4,
    flags: "readonly blocking movablekeys",
    keys: streamKeys(1),
    keyAccess: "RO access",
    summary: "Return the entries of one or more streams behind the given IDs",
    check: (args) => {
      parseRead(args, "XREAD");
    },
    run: read,
    waits: waitsWith("XREAD"),
  }),
  collectionCommand("stream", {
    name: "XREADGROUP",
    opcode: 463,
    arity: -7,
    flags: "write blocking movablekeys",
    keys: streamKeys(4),
    keyAccess: "RO access",
    summary: "Return entries that no other consumer of a group gets, or those yet to be acknowledged",
    check: (args) => {
      parseRead(args, "XREADGROUP");
    },
    run: readGroup,
    waits: waitsWith("XREADGROUP"),
  }),
];
