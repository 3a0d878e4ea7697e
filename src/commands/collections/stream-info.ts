/** XINFO: streams, their groups and consumers. Source: Redis 7.2, `t_stream.c` (`xinfoCommand`). */
import type { Named, Stream } from "../../collections/stream.js";
import { ID_MAX, ID_MIN, idText } from "../../collections/stream-id.js";
import type { Consumer, Group } from "../../collections/stream-layout.js";
import { noSuchKey, tooManyArguments } from "../errors.js";
import { MapReply, type Reply } from "../reply.js";
import { isWord, numberArg } from "../spec.js";
import type { Args, KeyValueView } from "../types.js";
import { type CollectionContainer, collectionContainer } from "./containers.js";
import { endEntryReply, entriesIn } from "./entry-replies.js";
import { readStream, spanArg, spanReply } from "./open.js";
import { StreamExtent } from "./stream-extent.js";
import { noGroupOfKey } from "./stream-groups.js";

const mapOf = (facts: Readonly<Record<string, Reply>>): MapReply => new MapReply(Object.entries(facts));

function openStream(view: KeyValueView, args: Args): Stream {
  const stream = readStream(view, args.key(2));
  if (stream === undefined) throw noSuchKey();
  return stream;
}

// --- XINFO STREAM ---

const COUNT_DEFAULT = 10;

/** How many entries `FULL [COUNT count]` shows, 0 for all; undefined without it. */
function parseFull(args: Args): number | undefined {
  if (args.count === 3) return undefined;
  const hasCount = args.count === 6 && isWord(args, 4, "COUNT");
  if (!isWord(args, 3, "FULL") || (args.count !== 4 && !hasCount)) {
    throw tooManyArguments("XINFO", args.text(1));
  }
  const count = hasCount ? numberArg(args, 5) : COUNT_DEFAULT;
  return count < 0 ? COUNT_DEFAULT : count;
}

/** Redis keeps so many entries in a node of its tree. Here they are in pages, but clients may look at the numbers. */
const NODE_ENTRIES = 100;

function describeStream(view: KeyValueView, args: Args): Reply {
  const stream = openStream(view, args);
  const count = parseFull(args);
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
  if (count === undefined) {
    const [first, last] = [endEntryReply(stream, 1), endEntryReply(stream, -1)];
    return mapOf({ ...facts, groups: stream.groupCount, "first-entry": first, "last-entry": last });
  }
  const countMax = count === 0 ? Number.POSITIVE_INFINITY : count;
  return mapOf({
    ...facts,
    entries: entriesIn(stream, { first: ID_MIN, last: ID_MAX, countMax }).reply,
    groups: Array.from(stream.groups(), (group) => describeFully(stream, group, countMax)),
  });
}

function describeFully(stream: Stream, { name, value: group }: Named<Group>, countMax: number): Reply {
  return mapOf({
    name: spanReply(name),
    "last-delivered-id": idText(group.lastId),
    "entries-read": group.entriesRead ?? null,
    lag: stream.countAfter(group.lastId),
    "pel-count": stream.pendingCount(group),
    pending: pendingReply(stream, group, countMax),
    consumers: Array.from(stream.consumers(group), ({ name: consumerName, value: consumer }) =>
      mapOf({
        name: spanReply(consumerName),
        "seen-time": consumer.seenMs,
        "active-time": consumer.activeMs === 0 ? -1 : consumer.activeMs,
        "pel-count": stream.pendingCount(group, consumer),
        pending: pendingReply(stream, group, countMax, consumer),
      }),
    ),
  });
}

/** Of one consumer it is not said whose they are. */
function pendingReply(stream: Stream, group: Group, countMax: number, consumer?: Consumer): Reply {
  const found: Reply[] = [];
  for (const { id, pending } of stream.pendingFrom(group, ID_MIN, consumer)) {
    if (found.length === countMax) break;
    const owner = consumer === undefined ? [spanReply(stream.nameOf(group, pending.consumer))] : [];
    found.push([idText(id), ...owner, pending.deliveredMs, pending.deliveries]);
  }
  return found;
}

// --- XINFO GROUPS, XINFO CONSUMERS ---

function describeGroups(view: KeyValueView, args: Args): Reply {
  const stream = openStream(view, args);
  return Array.from(stream.groups(), ({ name, value: group }) =>
    mapOf({
      name: spanReply(name),
      consumers: stream.consumerCount(group),
      pending: stream.pendingCount(group),
      "last-delivered-id": idText(group.lastId),
      "entries-read": group.entriesRead ?? null,
      lag: stream.countAfter(group.lastId),
    }),
  );
}

function describeConsumers(view: KeyValueView, args: Args): Reply {
  const stream = openStream(view, args);
  const group = stream.group(spanArg(args, 3));
  if (group === undefined) throw noGroupOfKey(args);
  const since = (timeMs: number): number => Math.max(0, view.nowMs - timeMs);
  return Array.from(stream.consumers(group), ({ name, value: consumer }) =>
    mapOf({
      name: spanReply(name),
      pending: stream.pendingCount(group, consumer),
      idle: since(consumer.seenMs),
      inactive: consumer.activeMs === 0 ? -1 : since(consumer.activeMs),
    }),
  );
}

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
      run: describeStream,
    },
    GROUPS: {
      arity: 3,
      flags: "readonly",
      keyAccess: "RO access",
      takes: "<key>",
      summary: "Describe the consumer groups of a stream",
      run: describeGroups,
    },
    CONSUMERS: {
      arity: 4,
      flags: "readonly",
      keyAccess: "RO access",
      tips: ["nondeterministic_output"],
      takes: "<key> <groupname>",
      summary: "Describe the consumers of a group",
      run: describeConsumers,
    },
  },
);
