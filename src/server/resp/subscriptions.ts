/**
 * What one client listens to. Its commands count at once, so that those behind them are held against what the client will be then;
 * it is told, and gets messages, when their turn to be answered has come.
 *
 * Some clients, such as redis-py, go on without waiting for the confirmation. So messages that come while other nodes hear of a
 * subscription are held, and follow its confirmation. Not where a command of another kind is ahead of it, which may publish them.
 *
 * Commands are carried out at once until they have had `NAMES_AT_ONCE_MAX` names in a moment. The next one goes in steps, and
 * holds up those behind it. So neither one command nor a pipeline of them holds the node for long.
 *
 * A client that does not take its messages is disconnected, as Redis does it with its defaults for `client-output-buffer-limit`.
 */
import type { ChannelUse } from "../../access/channel-uses.js";
import { type Args, copyArgs } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { ChurnMap } from "../../core/churn-map.js";
import { ITEMS_A_QUEUED_STEP, type StepQueue } from "../../core/step-queue.js";
import { atOnce, type Work } from "../../core/work.js";
import type {
  PublishedMessage,
  PubSubControl,
  Subscriber,
  TopicKind,
} from "../../node/protocol/pubsub-control.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Client } from "./local/services.js";
import { InTurn } from "./replies/in-turn.js";
import { type Confirmation, keptPush, type PushEncoder } from "./replies/push-encoder.js";
import type { Protocol } from "./replies/resp-writer.js";

const NAMES_AT_ONCE_MAX = 1_024;
/** After so long a client has as many again: one that subscribes for each task of its own is never held up. */
const NAMES_RENEWED_AFTER_MS = 100;
/** Of a client that is gone. Few, as thousands may go in one turn. */
const NAMES_DROPPED_AT_ONCE_MAX = 8;

/** Messages that were not taken: never more, but for a single one, and not as many for so long. */
const UNTAKEN_BYTES_MAX = 32 * 1024 * 1024;
const UNTAKEN_BYTES_LONG_MAX = 8 * 1024 * 1024;
const UNTAKEN_SECONDS_MAX = 60;

export interface SubscriptionsHost {
  readonly pubsub: PubSubControl;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly pushes: PushEncoder;
  /** Shared by all clients. */
  readonly steps: StepQueue;
}

/** How Redis calls what is done, by kind. */
const WORDS: Readonly<Record<TopicKind, readonly [begin: string, end: string]>> = {
  channel: ["subscribe", "unsubscribe"],
  pattern: ["psubscribe", "punsubscribe"],
  shard: ["ssubscribe", "sunsubscribe"],
};

const KINDS = ["channel", "pattern", "shard"] as const satisfies readonly TopicKind[];

/** Some names of a `SUBSCRIBE`, which the client has yet to be told. */
interface Added {
  readonly confirmations: readonly Confirmation[];
  /** Of the last subscription among them. */
  readonly serial: number;
  readonly announced: Promise<void> | undefined;
}

/** A message that waits for the confirmation of that subscription, and for the messages before it. */
interface HeldMessage {
  readonly serial: number;
  readonly bytes: Bytes;
}

export class Subscriptions implements Subscriber {
  readonly #host: SubscriptionsHost;
  readonly #client: Client;
  /** Each with its serial number. */
  readonly #names: Readonly<Record<TopicKind, ChurnMap<Key, number>>> = {
    channel: new ChurnMap(),
    pattern: new ChurnMap(),
    shard: new ChurnMap(),
  };
  #lastSerial = 0;
  /** The client has been told of the subscriptions up to this one. */
  #toldSerial = 0;
  /** Messages of later ones are held, up to this one. Beyond it they are not for this client. */
  #heldSerial = 0;
  readonly #held: HeldMessage[] = [];
  #heldBytes = 0;
  /** Commands that were carried out at once, and are not answered yet. */
  #untoldCount = 0;
  #namesAtOnceLeft = NAMES_AT_ONCE_MAX;
  #renewedMs = Number.NEGATIVE_INFINITY;
  /** The command whose names are being added in steps. */
  #adding: { readonly kind: TopicKind; readonly args: Args } | undefined;
  #isClosed = false;
  #slowSinceMs: number | undefined;

  constructor(host: SubscriptionsHost, client: Client) {
    this.#host = host;
    this.#client = client;
  }

  count(kind: TopicKind): number {
    return this.#names[kind].size;
  }

  /** They may change meanwhile. */
  names(kind: TopicKind): IterableIterator<Key> {
    return this.#names[kind].keys();
  }

  get isEmpty(): boolean {
    return this.#total === 0;
  }

  get #total(): number {
    return this.count("channel") + this.count("pattern") + this.count("shard");
  }

  /** What its user needs the right to. */
  *channelUses(): IterableIterator<ChannelUse> {
    for (const kind of KINDS) {
      for (const name of this.#names[kind].keys()) yield { name, isPattern: kind === "pattern" };
    }
    if (this.#adding === undefined) return;
    const { kind, args } = this.#adding;
    for (const name of namesIn(args)) yield { name, isPattern: kind === "pattern" };
  }

  /** Whether a command of so many names is carried out at once. */
  #takeAtOnce(count: number): boolean {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#renewedMs >= NAMES_RENEWED_AFTER_MS) {
      this.#renewedMs = nowMs;
      this.#namesAtOnceLeft = NAMES_AT_ONCE_MAX;
    }
    const fits = count <= this.#namesAtOnceLeft;
    this.#namesAtOnceLeft = fits ? this.#namesAtOnceLeft - count : NAMES_AT_ONCE_MAX;
    return fits;
  }

  /** Whether the command at hand has only those of this class ahead of it. */
  get #isNext(): boolean {
    return this.#client.pendingCount === this.#untoldCount;
  }

  #tellInTurn(tell: () => void, ready?: Promise<void>): InTurn {
    this.#untoldCount += 1;
    const run = (): undefined => {
      this.#untoldCount -= 1;
      tell();
    };
    return new InTurn(run, ready);
  }

  // --- SUBSCRIBE ---

  /** Throws or rejects with `MinikeyError`, and then nothing has changed. */
  subscribe(kind: TopicKind, args: Args): InTurn | Promise<undefined> {
    if (!this.#takeAtOnce(args.count - 1)) return this.#subscribeInSteps(kind, copyArgs(args));
    const { protocol } = this.#client.session;
    const added = this.#add(kind, [...namesIn(args)]);
    if (this.#isNext) this.#heldSerial = added.serial;
    return this.#tellInTurn(() => this.#tellAdded(kind, added, protocol), added.announced);
  }

  async #subscribeInSteps(kind: TopicKind, args: Args): Promise<undefined> {
    const { steps } = this.#host;
    const isNext = this.#isNext;
    const turn = this.#client.awaitTurn();
    this.#adding = { kind, args };
    const added = await steps.run(this.#addAll(kind, args)).finally(() => {
      this.#adding = undefined;
    });
    if (isNext) this.#heldSerial = this.#lastSerial;
    await added.at(-1)?.announced;
    await turn;
    await steps.run(this.#tellAll(kind, added));
  }

  *#addAll(kind: TopicKind, args: Args): Work<Added[]> {
    const serialBefore = this.#lastSerial;
    const added: Added[] = [];
    try {
      yield* this.#inBatches(namesIn(args), (names) => added.push(this.#add(kind, names)));
      return added;
    } catch (error) {
      const isNew = (name: Key): boolean => (this.#names[kind].get(name) ?? 0) > serialBefore;
      yield* this.#inBatches(namesIn(args), (names) => this.#remove(kind, names.filter(isNew)));
      this.#lastSerial = serialBefore;
      throw error;
    }
  }

  #add(kind: TopicKind, names: readonly Key[]): Added {
    const announced = this.#host.pubsub.subscribe(kind, names, this);
    const own = this.#names[kind];
    const confirmations = names.map((name) => {
      if (!own.has(name)) own.set(name, (this.#lastSerial += 1));
      return this.#confirmationOf(kind, name);
    });
    return { confirmations, serial: this.#lastSerial, announced };
  }

  *#tellAll(kind: TopicKind, all: readonly Added[]): Work {
    for (const added of all) {
      if (this.#isClosed) return;
      this.#tellAdded(kind, added, this.#client.session.protocol);
      yield;
    }
  }

  #tellAdded(kind: TopicKind, { confirmations, serial }: Added, protocol: Protocol): void {
    this.#toldSerial = serial;
    this.#client.push(this.#host.pushes.confirmations(WORDS[kind][0], confirmations, protocol));
    this.#releaseHeld();
  }

  // --- UNSUBSCRIBE ---

  /** Without names: from all of that kind. */
  unsubscribe(kind: TopicKind, args: Args): InTurn | Promise<undefined> {
    const { protocol } = this.#client.session;
    const isAll = args.count === 1;
    if (isAll && this.count(kind) === 0) {
      const nothing = [this.#confirmationOf(kind, undefined)];
      return this.#tellInTurn(() => this.#tellRemoved(kind, nothing, protocol));
    }
    const isAtOnce = this.#takeAtOnce(isAll ? this.count(kind) : args.count - 1);
    const names = isAll ? this.#names[kind].keys() : namesIn(isAtOnce ? args : copyArgs(args));
    if (!isAtOnce) return this.#unsubscribeInSteps(kind, names, protocol);
    const confirmations = this.#remove(kind, [...names]);
    const announced = this.#host.pubsub.whenAnnounced();
    return this.#tellInTurn(() => this.#tellRemoved(kind, confirmations, protocol), announced);
  }

  async #unsubscribeInSteps(kind: TopicKind, names: Iterable<Key>, protocol: Protocol): Promise<undefined> {
    await this.#client.awaitTurn();
    const remove = (some: Key[]) => this.#tellRemoved(kind, this.#remove(kind, some), protocol);
    await this.#host.steps.run(this.#inBatches(names, remove));
  }

  #remove(kind: TopicKind, names: readonly Key[]): Confirmation[] {
    this.#host.pubsub.unsubscribe(kind, names, this);
    return names.map((name) => {
      this.#names[kind].delete(name);
      return this.#confirmationOf(kind, name);
    });
  }

  #tellRemoved(kind: TopicKind, confirmations: readonly Confirmation[], protocol: Protocol): void {
    this.#client.push(this.#host.pushes.confirmations(WORDS[kind][1], confirmations, protocol));
  }

  /** The client is gone, or wants nothing more. It is told nothing, and gets no more messages. */
  close(): void {
    this.#isClosed = true;
    if (this.#total <= NAMES_DROPPED_AT_ONCE_MAX) atOnce(this.#dropAll());
    else this.#host.steps.start(this.#dropAll());
  }

  *#dropAll(): Work {
    for (const kind of KINDS) {
      for (const names of batchesOf(this.#names[kind].keys())) {
        this.#host.pubsub.unsubscribe(kind, names, this);
        yield;
      }
    }
  }

  /** A batch a step, as long as the client is there. */
  *#inBatches(names: Iterable<Key>, take: (batch: Key[]) => void): Work {
    for (const batch of batchesOf(names)) {
      if (this.#isClosed) return;
      take(batch);
      yield;
    }
  }

  /** As Redis counts: shard channels by themselves. */
  #confirmationOf(kind: TopicKind, name: Key | undefined): Confirmation {
    const count = kind === "shard" ? this.count("shard") : this.count("channel") + this.count("pattern");
    return { name, count };
  }

  // --- Messages ---

  onMessage(message: PublishedMessage, pattern: Key | undefined): boolean {
    const client = this.#client;
    if (this.#isClosed || client.session.closing) return false;
    const serial = this.#untoldSerialOf(message, pattern);
    if (serial > this.#heldSerial) return false;
    const bytes = this.#host.pushes.message(message, pattern, client.session.protocol);
    const untakenBytes = client.outputBytes + this.#heldBytes;
    if (this.#isTooSlow(untakenBytes, bytes.length)) {
      this.#host.logger.warn("disconnected a subscriber that does not take its messages", {
        client: client.session.remoteAddress,
        untakenBytes,
      });
      client.close();
      return false;
    }
    if (serial === 0 && this.#held.length === 0) client.push(bytes);
    else {
      this.#held.push({ serial, bytes: keptPush(bytes) });
      this.#heldBytes += bytes.length;
    }
    return true;
  }

  /** Of the subscription that a message is for; 0 when the client has been told of it. */
  #untoldSerialOf({ kind, channel }: PublishedMessage, pattern: Key | undefined): number {
    if (this.#toldSerial === this.#lastSerial) return 0;
    const serial = pattern === undefined ? this.#names[kind].get(channel) : this.#names.pattern.get(pattern);
    if (serial === undefined) return Number.POSITIVE_INFINITY;
    return serial > this.#toldSerial ? serial : 0;
  }

  #releaseHeld(): void {
    const end = this.#held.findIndex(({ serial }) => serial > this.#toldSerial);
    for (const { bytes } of this.#held.splice(0, end === -1 ? this.#held.length : end)) {
      this.#heldBytes -= bytes.length;
      this.#client.push(bytes);
    }
  }

  /** `earlierBytes`: what it has yet to take. At or below the lower limit it has caught up, and its minute begins anew. */
  #isTooSlow(earlierBytes: number, messageBytes: number): boolean {
    const untakenBytes = earlierBytes + messageBytes;
    if (earlierBytes <= UNTAKEN_BYTES_LONG_MAX) this.#slowSinceMs = undefined;
    if (earlierBytes === 0 || untakenBytes <= UNTAKEN_BYTES_LONG_MAX) return false;
    const nowMs = this.#host.clock.monotonicMs();
    this.#slowSinceMs ??= nowMs;
    return untakenBytes > UNTAKEN_BYTES_MAX || nowMs - this.#slowSinceMs >= UNTAKEN_SECONDS_MAX * 1000;
  }
}

function* namesIn(args: Args): IterableIterator<Key> {
  for (let i = 1; i < args.count; i += 1) yield args.key(i);
}

function* batchesOf(names: Iterable<Key>): IterableIterator<Key[]> {
  let batch: Key[] = [];
  for (const name of names) {
    if (batch.push(name) < ITEMS_A_QUEUED_STEP) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}
