/** XINFO: streams, their groups and consumers. Source: Redis 7.2, `t_stream.c` (`xinfoCommand`). */
import type { Named, Stream } from "../../../collections/stream.js";
import { ID_MAX, ID_MIN, idText } from "../../../collections/stream-id.js";
import type { Consumer, Group } from "../../../collections/stream-layout.js";
import { mapping, TREE_ITEMS_A_STEP, type Work } from "../../../core/work.js";
import { noSuchKey, tooManyArguments } from "../../errors.js";
import { MapReply, type Reply } from "../../reply.js";
import { isWord, numberArg } from "../../spec.js";
import { ITEM_WEIGHT, stepwise } from "../../stepwise.js";
import type { Args, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { type CollectionContainer, collectionContainer } from "../containers.js";
import { readStream, spanArg, spanReply } from "../open.js";
import { endEntryReply, entriesIn } from "./entry-replies.js";
import { listingPending } from "./pending-replies.js";
import { StreamExtent } from "./stream-extent.js";
import { noGroupOfKey } from "./stream-groups.js";

const mapOf = (facts: Readonly<Record<string, Reply>>): MapReply => new MapReply(Object.entries(facts));

function openStream(view: WeighedView, args: Args): Stream {
  const stream = readStream(view, args.key(2));
  if (stream === undefined) throw noSuchKey();
  return stream;
}

// --- XINFO STREAM ---

const COUNT_DEFAULT = 10;

/** How many entries `FULL [COUNT count]` shows; undefined without it. */
function parseFull(args: Args): number | undefined {
  if (args.count === 3) return undefined;
  const hasCount = args.count === 6 && isWord(args, 4, "COUNT");
  if (!isWord(args, 3, "FULL") || (args.count !== 4 && !hasCount)) {
    throw tooManyArguments("XINFO", args.text(1));
  }
  const count = hasCount ? numberArg(args, 5) : COUNT_DEFAULT;
  if (count === 0) return Number.POSITIVE_INFINITY;
  return count < 0 ? COUNT_DEFAULT : count;
}

/** Redis keeps so many entries in a node of its tree. Here they are in pages, but clients may look at the numbers. */
const NODE_ENTRIES = 100;

function* describeStream(view: LastingView, args: Args): Steps {
  const stream = openStream(view, args);
  const countMax = parseFull(args);
  const extent = new StreamExtent(stream);
  const nodes = Math.ceil(extent.length / NODE_ENTRIES);
  const facts = {
    length: extent.length,
    "radix-tree-keys": nodes,
    "radix-tree-nodes": nodes + 1,
    "last-generated-id": idText(extent.lastId),
    "max-deleted-entry-id": idText(extent.deletedId),
    "entries-added": extent.added,
    "recorded-first-entry-id": idText(extent.firstId),
  };
  if (countMax === undefined) {
    const [first, last] = [endEntryReply(stream, 1), endEntryReply(stream, -1)];
    return () => mapOf({ ...facts, groups: stream.groupCount, "first-entry": first, "last-entry": last });
  }
  const entries = entriesIn(stream, { first: ID_MIN, last: ID_MAX, countMax }).reply;
  const groups: Reply[] = [];
  for (const group of stream.groups()) {
    groups.push(yield* describeFully(stream, group, countMax));
    yield;
  }
  return () => mapOf({ ...facts, entries, groups });
}

function* describeFully(stream: Stream, { name, value: group }: Named<Group>, countMax: number): Work<Reply> {
  // Of one consumer it is not said whose they are.
  const pendingOf = (consumer: Consumer | undefined): Work<Reply> =>
    listingPending(stream, group, {
      consumer,
      first: ID_MIN,
      last: ID_MAX,
      countMax,
      deliveredMsMax: Number.POSITIVE_INFINITY,
      showsOwners: consumer === undefined,
      timeOf: ({ deliveredMs }) => deliveredMs,
    });
  const consumers: Reply[] = [];
  for (const { name: consumerName, value: consumer } of stream.consumers(group)) {
    consumers.push(
      mapOf({
        name: spanReply(consumerName),
        "seen-time": consumer.seenMs,
        "active-time": consumer.activeMs === 0 ? -1 : consumer.activeMs,
        "pel-count": stream.pendingCount(group, consumer),
        pending: yield* pendingOf(consumer),
      }),
    );
    yield;
  }
  return mapOf({
    name: spanReply(name),
    "last-delivered-id": idText(group.lastId),
    "entries-read": group.entriesRead ?? null,
    lag: stream.countAfter(group.lastId),
    "pel-count": stream.pendingCount(group),
    pending: yield* pendingOf(undefined),
    consumers,
  });
}

const weighStream: Weigh = (view, args) => {
  const countMax = parseFull(args);
  if (countMax === undefined) return 0;
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const { named, pending } = openStream(view, args).groupTotals;
  // A pending entry is shown with its group, and with its consumer.
  const shown = named === 0 ? 0 : Math.min(2 * pending, named * countMax);
  return ITEM_WEIGHT.delivered * named + ITEM_WEIGHT.edited * shown;
};

// --- XINFO GROUPS, XINFO CONSUMERS ---

function* describeGroups(view: LastingView, args: Args): Steps {
  const stream = openStream(view, args);
  const describe = ({ name, value: group }: Named<Group>): Reply =>
    mapOf({
      name: spanReply(name),
      consumers: stream.consumerCount(group),
      pending: stream.pendingCount(group),
      "last-delivered-id": idText(group.lastId),
      "entries-read": group.entriesRead ?? null,
      lag: stream.countAfter(group.lastId),
    });
  const groups = yield* mapping(stream.groups(), describe, TREE_ITEMS_A_STEP);
  return () => groups;
}

const weighGroups: Weigh = (view, args) =>
  view === undefined ? Number.POSITIVE_INFINITY : ITEM_WEIGHT.delivered * openStream(view, args).groupCount;

function openGroup(view: WeighedView, args: Args) {
  const stream = openStream(view, args);
  const group = stream.group(spanArg(args, 3));
  if (group === undefined) throw noGroupOfKey(args);
  return { stream, group };
}

function* describeConsumers(view: LastingView, args: Args): Steps {
  const { stream, group } = openGroup(view, args);
  const since = (timeMs: number): number => Math.max(0, view.nowMs - timeMs);
  const describe = ({ name, value: consumer }: Named<Consumer>): Reply =>
    mapOf({
      name: spanReply(name),
      pending: stream.pendingCount(group, consumer),
      idle: since(consumer.seenMs),
      inactive: consumer.activeMs === 0 ? -1 : since(consumer.activeMs),
    });
  const consumers = yield* mapping(stream.consumers(group), describe, TREE_ITEMS_A_STEP);
  return () => consumers;
}

const weighConsumers: Weigh = (view, args) => {
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const { stream, group } = openGroup(view, args);
  return ITEM_WEIGHT.delivered * stream.consumerCount(group);
};

export const XINFO: CollectionContainer = collectionContainer(
  {
    name: "XINFO",
    opcode: 470,
    helpOpcode: 471,
    access: "read",
    group: "stream",
    summary: "Commands that describe streams",
  },
  {
    STREAM: {
      arity: -3,
      flags: "readonly",
      keyAccess: "RO access",
      takes: "<key> [FULL [COUNT <count>]]",
      summary: "Describe a stream, with FULL its groups, too",
      ...stepwise(weighStream, describeStream),
    },
    GROUPS: {
      arity: 3,
      flags: "readonly",
      keyAccess: "RO access",
      takes: "<key>",
      summary: "Describe the consumer groups of a stream",
      ...stepwise(weighGroups, describeGroups),
    },
    CONSUMERS: {
      arity: 4,
      flags: "readonly",
      keyAccess: "RO access",
      tips: ["nondeterministic_output"],
      takes: "<key> <groupname>",
      summary: "Describe the consumers of a group",
      ...stepwise(weighConsumers, describeConsumers),
    },
  },
);
