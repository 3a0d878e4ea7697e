/**
 * XREAD and XREADGROUP. With `BLOCK`, connections repeat what has found nothing (`server/resp/blocked-command.ts`).
 * Source: Redis 7.2, `t_stream.c` (`xreadCommand`, `streamReplyWithRange`).
 */
import type { Stream } from "../../../collections/stream.js";
import { ID_MAX, ID_MIN, idText, nextId, type StreamId } from "../../../collections/stream-id.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { listOf } from "../../../core/lists.js";
import { atOnce, inOneStep, type Work } from "../../../core/work.js";
import { syntaxError } from "../../errors.js";
import { ITEM_BYTES_MAX, ReadTooLarge } from "../../read-size.js";
import { LongList, NO_LIST, PairsReply, type Reply, Slice } from "../../reply.js";
import { isWord, keyReply, numberArg } from "../../spec.js";
import { stepwise } from "../../stepwise.js";
import { timeoutArg } from "../../timeout-arg.js";
import type {
  Args,
  CommandSpec,
  KeyPositions,
  LastingView,
  Steps,
  Waiting,
  Weigh,
  WeighedView,
} from "../../types.js";
import { collectionCommand } from "../command.js";
import { isOption } from "../count-args.js";
import { readStream, spanArg } from "../open.js";
import { checkRepeats } from "../repeated-keys.js";
import { type EntriesAsked, entriesIn, entriesInSteps, type FoundEntries } from "./entry-replies.js";
import { checkName, idArg, shownArg } from "./stream-args.js";
import { countDeliverable, type Delivered, type Delivery, delivering, NEW_ONES } from "./stream-delivery.js";
import { Portion, weightOfPortion } from "./stream-portion.js";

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

function checkRead(args: Args, command: "XREAD" | "XREADGROUP"): void {
  const { groupAt, first, streams } = parseRead(args, command);
  if (groupAt !== 0) checkName(args, groupAt + 1);
  // An imported group may have a longer name, but the leader of each key is told the name of one that is waited for.
  if (groupAt !== 0 && blockAt(args) !== 0) checkName(args, groupAt);
  checkRepeats(args, { first, count: streams });
}

type StreamEntries = readonly [key: Reply, entries: Reply];

const streamsReply = (found: readonly StreamEntries[]): Reply =>
  found.length === 0 ? NO_LIST : new PairsReply(found);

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

function countRead(view: WeighedView, args: Args): number {
  const { countMax, first, streams } = parseRead(args, "XREAD");
  let count = 0;
  for (let i = first; i < first + streams; i += 1) {
    const stream = readStream(view, args.key(i));
    count += Math.min(countMax, stream?.countAfter(afterArg(args, i + streams, stream)) ?? 0);
  }
  return count;
}

/** Of the streams behind so many bytes, no entry is an object before it is sent. */
const SHORT_STREAMS_BYTES_MAX = 1024 * 1024;

/** `entriesOf`: at once, or in steps. */
function* reading(
  view: WeighedView,
  args: Args,
  entriesOf: (stream: Stream, asked: EntriesAsked) => Work<FoundEntries>,
): Work<Reply> {
  const { countMax, first, streams } = parseRead(args, "XREAD");
  const asked = Array.from({ length: streams }, (_, i) => {
    const stream = readStream(view, args.key(first + i));
    return { stream, after: afterArg(args, first + streams + i, stream) };
  });
  const found: StreamEntries[] = [];
  let sizeBytes = 0;
  for (const [i, { stream, after }] of asked.entries()) {
    const from = nextId(after);
    if (stream === undefined || from === undefined) continue;
    const entries = yield* entriesOf(stream, { first: from, last: ID_MAX, countMax });
    if (entries.length === 0) continue;
    const isLong = sizeBytes > SHORT_STREAMS_BYTES_MAX;
    sizeBytes += entries.sizeBytes;
    if (found.length > 0 && sizeBytes > ITEM_BYTES_MAX) throw new ReadTooLarge(ITEM_BYTES_MAX);
    found.push([keyReply(args.key(first + i)), isLong ? entries.longReply : entries.reply]);
  }
  return streamsReply(found);
}

const entriesInOneStep = (stream: Stream, asked: EntriesAsked) => inOneStep(() => entriesIn(stream, asked));

// --- XREADGROUP ---

function checkGroup(view: WeighedView, args: Args, i: number, groupAt: number): void {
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

/** What is asked of each stream. Throws `MinikeyError` when one lacks the group. */
function deliveriesOf(view: WeighedView, args: Args): Delivery[] {
  const { countMax, needsNoAck, groupAt, first, streams } = parseRead(args, "XREADGROUP");
  const [groupName, consumerName] = [spanArg(args, groupAt), spanArg(args, groupAt + 1)];
  return listOf(streams, (i) => {
    checkGroup(view, args, first + i, groupAt);
    const after = groupAfterArg(args, first + streams + i);
    return { key: args.key(first + i), groupName, consumerName, after, countMax, needsNoAck };
  });
}

function* readGroup(view: LastingView, args: Args): Steps {
  const deliveries = deliveriesOf(view, args);
  const portion = new Portion();
  const begin = (on: LastingView, i: number): Work<Delivered> => {
    portion.beginStream(i, deliveries.length);
    return delivering(on, deliveries[i], portion);
  };
  // A stream that is named twice is to be saved in between.
  const areApart =
    deliveries.length === 1 || new Set(deliveries.map(({ key }) => key)).size === deliveries.length;
  const done: Delivered[] = [];
  for (let i = 0; areApart && i < deliveries.length; i += 1) done.push(yield* begin(view, i));
  return (target) => {
    const found: StreamEntries[] = [];
    for (const [i, { key }] of deliveries.entries()) {
      const entries = (done.at(i) ?? atOnce(begin(target, i)))(target);
      if (entries !== undefined) found.push([keyReply(key), entries]);
    }
    return streamsReply(found);
  };
}

const weighGroupRead: Weigh = (view, args) => {
  const countAvailable =
    view &&
    (() => deliveriesOf(view, args).reduce((sum, delivery) => sum + countDeliverable(view, delivery), 0));
  const { countMax, streams } = parseRead(args, "XREADGROUP");
  return weightOfPortion(countMax * streams, countAvailable);
};

// --- BLOCK ---

/** The argument behind the last BLOCK, which is the one that counts; 0 for none. The command need not have been checked. */
function blockAt(args: Args): number {
  let at = 0;
  for (let i = 1; i + 1 < args.count && !isWord(args, i, "STREAMS"); i += 1) {
    if (isWord(args, i, "BLOCK")) {
      i += 1;
      at = i;
    } else if (isWord(args, i, "GROUP")) i += 2;
    else if (isWord(args, i, "COUNT")) i += 1;
  }
  return at;
}

const waitsWith = (command: "XREAD" | "XREADGROUP"): Waiting => ({
  type: "stream",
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

/** Undefined when some id asks for the consumer's own entries: that is answered at once, so it stands in no group's line. */
function consumerGroupOf(args: Args): string | undefined {
  const { groupAt, first, streams } = parseRead(args, "XREADGROUP");
  const ids = listOf(streams, (i) => args.key(first + streams + i));
  return ids.every((id) => id === ">" || id === idText(NEW_ONES)) ? args.key(groupAt) : undefined;
}

/** The largest id that does not stand for `>`. */
const BEHIND_OWN_ENTRIES = "18446744073709551615-18446744073709551614";

/** Reads the consumer's own entries behind that: it creates the consumer, or notes that it was seen. */
function announce(args: Args, key: Key): readonly string[] {
  const { groupAt } = parseRead(args, "XREADGROUP");
  const who = ["GROUP", args.key(groupAt), args.key(groupAt + 1)];
  return ["XREADGROUP", ...who, "COUNT", "1", "STREAMS", key, BEHIND_OWN_ENTRIES];
}

/** Of the only entry. */
function idIn(reply: Reply): string {
  const entries = reply instanceof LongList ? reply.toArray() : reply;
  const entry = Array.isArray(entries) ? (entries as readonly Reply[]).at(0) : undefined;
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
    check: (args) => checkRead(args, "XREAD"),
    run: (view, args) => atOnce(reading(view, args, entriesInOneStep)),
    readInSteps: (view, args) => reading(view, args, entriesInSteps),
    countRead,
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
    check: (args) => checkRead(args, "XREADGROUP"),
    ...stepwise(weighGroupRead, readGroup),
    waits: {
      ...waitsWith("XREADGROUP"),
      consumerGroupOf,
      announce,
      countOf: (args) => parseRead(args, "XREADGROUP").countMax,
    },
  }),
];
