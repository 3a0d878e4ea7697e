/** Publish and subscribe. Source: Redis 7.0, `pubsub.c`. */
import { Glob, patternArg } from "../../../commands/glob/glob.js";
import { checkPublish } from "../../../commands/pubsub.js";
import { LongList, type Reply, Slice } from "../../../commands/reply.js";
import type { Publication } from "../../../commands/script-runner.js";
import { keyReply } from "../../../commands/spec.js";
import { type Args, copyArgs } from "../../../commands/types.js";
import { copyBytes, type Key } from "../../../core/bytes.js";
import { ITEMS_A_QUEUED_STEP } from "../../../core/step-queue.js";
import { countUpTo, visitWhile, type Work } from "../../../core/work.js";
import type {
  ChannelKind,
  MessageBatch,
  PublishedMessage,
  PubSubControl,
  TopicKind,
  TopicUse,
} from "../../../node/protocol/pubsub-control.js";
import type { Outbox } from "../forwarded.js";
import { InSteps } from "../in-steps.js";
import { InTurn } from "../replies/in-turn.js";
import { Subscriptions } from "../subscriptions.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";
import { container, type Subcommand } from "./subcommands.js";

// --- PUBLISH ---

/** The message is kept until its turn has come, and counts as what the connection makes the node keep. */
const publish =
  (kind: ChannelKind): LocalHandler =>
  ({ database }, { session }, args) => {
    checkPublish(args);
    const channel = args.key(1);
    const bytes = copyBytes(args.bytes, args.start(2), args.end(2));
    const { order } = session.context;
    order?.keep(bytes.length);
    const send = (): number => {
      order?.letGo(bytes.length);
      return database.pubsub.publish({ kind, channel, bytes, start: 0, end: bytes.length });
    };
    return new InTurn(send, undefined, send, database.pubsub.mustWait);
  };

/** What a publication takes in memory beside its channel and message. */
const PUBLICATION_BYTES = 256;

/** Messages of a script or transaction. Without an `outbox` they are published at once. */
export function publishIn(
  outbox: Outbox | undefined,
  pubsub: PubSubControl,
  publications: readonly Publication[],
): void {
  if (publications.length === 0) return;
  const batch: MessageBatch = {
    count: publications.length,
    at: (index) => messageOf(publications[index]),
    sizeBytes: () => publications.reduce((sum, one) => sum + sizeBytesOf(one), 0),
  };
  if (outbox === undefined) pubsub.publishAll(batch);
  else outbox.push(() => pubsub.publishAll(batch));
}

const sizeBytesOf = ({ channel, message }: Publication): number =>
  PUBLICATION_BYTES + channel.length + message.length;

export function messageOf({ kind, channel, message }: Publication): PublishedMessage {
  return { kind, channel: channel.latin1Slice(), bytes: message, start: 0, end: message.length };
}

// --- SUBSCRIBE, UNSUBSCRIBE ---

function subscriptionsOf({ subscriptions }: LocalServices, client: Client): Subscriptions {
  const { session } = client;
  session.subscriptions ??= new Subscriptions(subscriptions, client);
  return session.subscriptions;
}

const subscribe =
  (kind: TopicKind): LocalHandler =>
  (services, client, args) =>
    subscriptionsOf(services, client).subscribe(kind, args);

const unsubscribe =
  (kind: TopicKind): LocalHandler =>
  (services, client, args) =>
    subscriptionsOf(services, client).unsubscribe(kind, args);

// --- PUBSUB: of the whole cluster ---

/** A longer list is sent part by part. */
const LIST_MAX = 1_000;

function listReply(length: number, valueBytes: number, itemAt: (i: number) => Reply): Reply {
  const list = new LongList(length, valueBytes, itemAt);
  return length <= LIST_MAX ? list.toArray() : list;
}

function* listChannels(topics: Iterator<TopicUse>, glob: Glob | undefined): Work<Reply> {
  // A channel that is left and joined again between two steps comes twice.
  const found = new Set<Key>();
  const names: Key[] = [];
  let sizeBytes = 0;
  const visit = ({ name, count }: TopicUse): boolean => {
    if (count === 0 || glob?.matches(name) === false || found.has(name)) return true;
    found.add(name);
    names.push(name);
    sizeBytes += name.length;
    return true;
  };
  yield* visitWhile(topics, visit, ITEMS_A_QUEUED_STEP);
  return listReply(names.length, sizeBytes, (i) => keyReply(names[i]));
}

const channels =
  (kind: ChannelKind): LocalHandler =>
  ({ database }, _client, args) => {
    const glob = args.count === 3 ? new Glob(patternArg(args, 2)) : undefined;
    return new InSteps(listChannels(database.pubsub.topics(kind), glob));
  };

/** The names begin at the third argument. */
function* countSubscribers(countOf: (name: Key) => number, args: Args): Work<Reply> {
  const counts: number[] = [];
  const count = (i: number) => counts.push(countOf(args.key(i + 2)));
  yield* countUpTo(args.count - 2, count, ITEMS_A_QUEUED_STEP);
  const nameAt = (i: number) => new Slice(args.bytes, args.start(i + 2), args.end(i + 2));
  return listReply(2 * counts.length, args.bytes.length, (i) =>
    i % 2 === 0 ? nameAt(i >> 1) : counts[i >> 1],
  );
}

const subscriberCounts =
  (kind: ChannelKind): LocalHandler =>
  ({ database: { pubsub }, subscriberCounts: whose }, _client, args) => {
    const countOf = (name: Key): number =>
      whose === "node" ? pubsub.ownSubscriberCount(kind, name) : pubsub.subscriberCount(kind, name);
    return new InSteps(countSubscribers(countOf, copyArgs(args)));
  };

const ABOUT_CHANNELS = { flags: ["pubsub", "loading", "stale"], categories: ["@pubsub", "@slow"] };

const listing = (kind: ChannelKind, help: string): Subcommand => ({
  ...ABOUT_CHANNELS,
  arity: -2,
  countMax: 3,
  help,
  run: channels(kind),
});

const counting = (kind: ChannelKind, help: string): Subcommand => ({
  ...ABOUT_CHANNELS,
  arity: -2,
  help,
  run: subscriberCounts(kind),
});

export const pubsubCommand = container("PUBSUB", {
  CHANNELS: listing("channel", "[<pattern>] -- List the channels that somebody listens to."),
  NUMPAT: {
    ...ABOUT_CHANNELS,
    arity: 2,
    help: "-- Return how many patterns somebody listens to.",
    run: ({ database }) => database.pubsub.topicCount("pattern"),
  },
  NUMSUB: counting("channel", "[<channel> ...] -- Return how many clients listen to each, not by a pattern."),
  SHARDCHANNELS: listing("shard", "[<pattern>] -- List the shard channels that somebody listens to."),
  SHARDNUMSUB: counting("shard", "[<channel> ...] -- Return how many clients listen to each shard channel."),
});

export const PUBSUB_HANDLERS = {
  PUBLISH: publish("channel"),
  SPUBLISH: publish("shard"),
  SUBSCRIBE: subscribe("channel"),
  PSUBSCRIBE: subscribe("pattern"),
  SSUBSCRIBE: subscribe("shard"),
  UNSUBSCRIBE: unsubscribe("channel"),
  PUNSUBSCRIBE: unsubscribe("pattern"),
  SUNSUBSCRIBE: unsubscribe("shard"),
} as const satisfies Record<string, LocalHandler>;
