/**
 * A command that waits until it finds something, as `BLPOP` does: asked again whenever its turn has come. The connection takes
 * no other command meanwhile.
 *
 * What is taken for a client that has gone meanwhile is put back. An attempt that no majority confirms in time is overdue: the
 * client waits on for its reply, and if the wait ends first, what it has taken is put back, too. Where an element can still be
 * lost: docs/redis-compatibility.md, "Waiting for an element".
 */
import { checkCommand } from "../../commands/check.js";
import { NO_LIST, ProtocolReply, type Reply } from "../../commands/reply.js";
import { type Args, type CommandSpec, copyArgs, makeArgs, type Waiting } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Database, ReplySink, RequestContext } from "../../node/protocol/database.js";
import { isStaleLevel } from "../../node/protocol/levels.js";
import type { Wait } from "../../node/protocol/wait-control.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import { announceInEach } from "./blocked-announcements.js";
import { type Blocked, type BlockedClients, unblocked } from "./blocked-clients.js";
import { PacedReads } from "./blocked-reads.js";
import { filterByType } from "./earlier-keys.js";
import { goesByItself } from "./leaving.js";
import type { Client } from "./local/services.js";
import type { Session } from "./session.js";

export interface BlockedHost {
  readonly database: Pick<Database, "submit" | "waits">;
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly blockedClients: BlockedClients;
  /** Carries out a command that puts back what was taken for nobody. */
  putBack(context: RequestContext, words: readonly (string | Bytes)[]): void;
}

export interface BlockedClient {
  readonly spec: CommandSpec;
  readonly waits: Waiting;
  readonly args: Args;
  readonly context: RequestContext;
  /** Called once, unless the client goes. Undefined: the client is to ask another node. */
  readonly answer: Answer;
}

/** Undefined: there is no reply. `begunMs`: when the work for it began, if that was not at once. */
export type Answer = (reply: Reply | undefined, begunMs?: number) => void;

/** Timers take no longer ones. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** By then whoever leads the keys has heard of the client, which would have had its turn if there had been anything. */
const SETTLED_MS = 1_000;
/** Every one of them is told to a leader. */
const KEYS_MAX = 1_000;
/** After so many turns for nothing, a client waits before it takes the next one. */
const MISSES_MAX = 4;
const PAUSE_MS_MAX = 1_000;
/** Misses that are further apart are races that a long wait loses now and then: they do not add up. */
const MISSES_APART_MS = 2 * PAUSE_MS_MAX;
const NO_LIMITS = { valueBytesMax: Number.POSITIVE_INFINITY };

const isNothing = (reply: Reply): boolean =>
  reply === null || (reply instanceof ProtocolReply && reply.resp2 === null);

const hasTaken = (reply: Reply): boolean => !(reply instanceof MinikeyError || isNothing(reply));

export class BlockedCommand implements Blocked {
  readonly #host: BlockedHost;
  readonly #client: BlockedClient;
  #args: Args;
  #keys: readonly Key[] = [];
  /** Something has come to that key while the data was asked: it may have been too late for that. */
  #turn: Key | undefined;
  /** To be asked in turn while nothing is found. */
  #keysLeft: Key[] = [];
  #wait: Wait | undefined;
  #cancelTimeout: CancelTimer | undefined;
  #cancelPause: CancelTimer | undefined;
  #cancelAnnouncement: CancelTimer | undefined;
  #isAsking = false;
  /** Of the attempt under way, once its time is over. `from`: the context as it was, for the client may select another keyspace. */
  #overdue: { readonly error: MinikeyError; readonly from: RequestContext } | undefined;
  #misses = 0;
  #missedMs = 0;
  /** What is answered if nothing is found now. */
  #last: { readonly reply: Reply | undefined } | undefined;
  /** Its nil says that there was nothing, which a refused attempt does not tell. */
  #isTimeOver = false;
  /** Its time has ended during an attempt at one of its keys: finding nothing there says nothing of the others. */
  #owesLook = false;
  #state: "open" | "gone" | "over" = "open";
  /** When the data was asked last, or the wait was ended: what came before was no work. */
  #begunMs: number;
  readonly #sinceMs: number;

  constructor(host: BlockedHost, client: BlockedClient) {
    this.#host = host;
    this.#client = client;
    this.#args = copyArgs(client.args);
    this.#sinceMs = host.clock.monotonicMs();
    this.#begunMs = this.#sinceMs;
  }

  get isWaiting(): boolean {
    return this.#host.blockedClients.all.has(this);
  }

  begin(): undefined {
    // It was ended while the commands before it were carried out.
    if (this.#state !== "open") return;
    const { spec, waits } = this.#client;
    try {
      checkCommand(spec, this.#args, NO_LIMITS);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      this.#finish(error);
      return;
    }
    const places = waits.fromNow?.(this.#args) ?? [];
    if (places.length === 0) this.#start();
    else this.#fixNow(places, () => this.#start());
  }

  /** Replaces what means the present moment. */
  #fixNow(places: NonNullable<ReturnType<NonNullable<Waiting["fromNow"]>>>, then: () => void): void {
    const words = Array.from({ length: this.#args.count }, (_, i) => this.#args.key(i));
    const { context } = this.#client;
    const reads = this.#pacedReads();
    let left = places.length;
    this.#isAsking = true;
    for (const { at, read, of } of places) {
      const onReply = (reply: Reply): void => {
        left -= 1;
        if (this.#state !== "open") return;
        // Where the keyspace has no streams, the client's own command is to be refused, by its name.
        if (reply instanceof MinikeyError && reply.code !== "UNSUPPORTED") {
          this.#finish(reply);
          return;
        }
        words[at] = of(reply);
        if (left > 0) return;
        this.#isAsking = false;
        this.#args = makeArgs(words);
        if (this.#last === undefined) then();
        else this.#finish(this.#last.reply);
      };
      reads.add(() => this.#host.database.submit(makeArgs(read), context, { onReply }));
    }
  }

  #pacedReads(): PacedReads {
    return new PacedReads(this.#host.clock, () => this.#state === "open");
  }

  #start(): void {
    const { waits, context } = this.#client;
    const timeoutMs = waits.timeoutMs(this.#args);
    this.#keys = waits.keysIn(this.#args).map((i) => this.#args.key(i));
    if (this.#keys.length > KEYS_MAX) {
      this.#finish(
        new MinikeyError("VALUE_TOO_LARGE", `a client waits for at most ${KEYS_MAX} keys at once`),
      );
      return;
    }
    this.#host.blockedClients.all.add(this);
    const count = waits.countOf?.(this.#args);
    const consumerGroup = waits.consumerGroupOf?.(this.#args);
    const waitedFor = { type: waits.type, consumerGroup, count, keys: this.#keys };
    this.#wait = this.#host.database.waits.wait(context, waitedFor, (key) => this.#onTurn(key));
    if (consumerGroup !== undefined) this.#announceSoon();
    // The data says why.
    if (this.#wait === undefined) this.#ask(this.#args);
    else this.#awaitTimeout(timeoutMs, timeoutMs < SETTLED_MS);
  }

  #announceSoon(): void {
    const { clock, blockedClients } = this.#host;
    const delayMs = blockedClients.served.announceAfterMs(
      this.#client.context,
      this.#args,
      clock.monotonicMs(),
    );
    this.#cancelAnnouncement = clock.after(delayMs, () => this.#announce());
  }

  /**
   * As in Redis, a consumer that waits is known to its group. Its own command would do that too, but might take an entry from
   * those before it. Errors need no answer: the consumer is called when its group is gone.
   */
  #announce(): void {
    const { waits, context } = this.#client;
    const { announce } = waits;
    assert(announce !== undefined, "a consumer can be announced");
    this.#cancelAnnouncement = announceInEach(this.#keys, (key, onReply) =>
      this.#host.database.submit(makeArgs(announce(this.#args, key)), context, { onReply }),
    );
  }

  #awaitTimeout(leftMs: number, isShort: boolean): void {
    if (leftMs === 0) return;
    this.#host.blockedClients.withTimeout.add(this);
    const nextMs = Math.min(leftMs, TIMER_MS_MAX);
    this.#cancelTimeout = this.#host.clock.after(nextMs, () => {
      if (leftMs > nextMs) this.#awaitTimeout(leftMs - nextMs, isShort);
      else this.#onTimeOver(isShort);
    });
  }

  #onTimeOver(isShort: boolean): void {
    this.#isTimeOver = this.#last === undefined;
    this.#end(NO_LIST, isShort || this.#wait?.isHeard === false);
  }

  /** Nothing more is waited for. `looksAgain`: there may be something that it has not been told of. */
  #end(reply: Reply | undefined, looksAgain = false): void {
    if (this.#state !== "open" || this.#last !== undefined) return;
    this.#last = { reply };
    if (this.#overdue !== undefined) this.#finishOverdue(this.#overdue.error);
    if (this.#isAsking) {
      this.#owesLook = looksAgain && this.#client.waits.forKey !== undefined && this.#keys.length > 1;
      return;
    }
    this.#begunMs = this.#host.clock.monotonicMs();
    if (looksAgain) this.#ask(this.#args);
    else this.#finish(reply);
  }

  /** Something has come to `key`. */
  #onTurn(key: Key): void {
    if (this.#state !== "open") return;
    if (this.#isAsking || this.#cancelPause !== undefined) {
      this.#turn = key;
      return;
    }
    this.#turn = undefined;
    this.#keysLeft = [key];
    const isInOrder = this.#client.waits.forKey !== undefined;
    if (isInOrder && key !== this.#keys[0]) this.#lookAt(this.#keys.slice(0, this.#keys.indexOf(key)));
    else this.#askNext();
  }

  /** Those that have something come first. So do those of another type at first, for the error. */
  #lookAt(earlier: readonly Key[]): void {
    const isSettled = this.#host.clock.monotonicMs() - this.#sinceMs >= SETTLED_MS;
    const counts = (type: string) => (isSettled ? type === this.#client.waits.type : type !== "none");
    const reads = this.#pacedReads();
    this.#isAsking = true;
    filterByType(
      earlier,
      counts,
      (args, onReply) => reads.add(() => this.#submit(args, { onReply })),
      (found) => {
        // None is left for a client that has lost its rights meanwhile.
        if (this.#keysLeft.length > 0) this.#keysLeft.unshift(...found);
        this.#onReply(null);
      },
    );
  }

  #askNext(): void {
    const key = this.#keysLeft.shift();
    const { forKey } = this.#client.waits;
    const isOnly = key === undefined || forKey === undefined || this.#keys.length === 1;
    this.#ask(isOnly ? this.#args : makeArgs(forKey(this.#args, key)));
  }

  #ask(args: Args): void {
    this.#cancelAnnouncement?.();
    this.#isAsking = true;
    this.#begunMs = this.#host.clock.monotonicMs();
    this.#submit(args, {
      onReply: (reply) => this.#onReply(reply),
      onOverdue: (error) => this.#onOverdue(error),
    });
  }

  #submit(args: Args, sink: ReplySink): void {
    const { context } = this.#client;
    const { readLevel } = context;
    // It is called once for what the leader has, which the replica here may not have yet.
    const isCalled = this.#wait !== undefined && this.#last === undefined;
    if (isCalled && isStaleLevel(readLevel)) context.readLevel = "linearizable";
    this.#host.database.submit(args, context, sink);
    context.readLevel = readLevel;
  }

  #onOverdue(error: MinikeyError): void {
    this.#overdue = { error, from: { ...this.#client.context } };
    const waitsOn = this.#wait !== undefined && this.#last === undefined;
    if (this.#state === "open" && !waitsOn) this.#finishOverdue(error);
  }

  /** Not with nil, which says that nothing was taken. */
  #finishOverdue(error: MinikeyError): void {
    const isLeaving = this.#last !== undefined && this.#last.reply === undefined;
    this.#finish(isLeaving ? undefined : error);
  }

  #onReply(reply: Reply): void {
    const from = this.#overdue?.from ?? this.#client.context;
    this.#isAsking = false;
    this.#overdue = undefined;
    const isRefused = reply instanceof MinikeyError && reply.retryable && reply.outcome === "not-applied";
    const waitsOn = this.#wait !== undefined && (isRefused || isNothing(reply));
    if (this.#state !== "open") this.#putBack(from, reply);
    else if (isNothing(reply) && this.#keysLeft.length > 0) this.#askNext();
    else if (!waitsOn || (isRefused && this.#isTimeOver)) this.#finish(reply);
    else if (this.#owesLook) this.#lookLast();
    else if (this.#last !== undefined) this.#finish(this.#last.reply);
    else this.#waitOn(isRefused);
  }

  #lookLast(): void {
    this.#owesLook = false;
    this.#ask(this.#args);
  }

  /** Somebody was faster, or the partition has no leader at the moment. */
  #waitOn(isRefused: boolean): void {
    const nowMs = this.#host.clock.monotonicMs();
    this.#misses = nowMs - this.#missedMs > MISSES_APART_MS ? 1 : this.#misses + 1;
    this.#missedMs = nowMs;
    // Readers of a stream are called for entries that may be old to them, and a consumer's pause would hold up its group.
    const isUsual = this.#misses <= MISSES_MAX || this.#client.waits.type === "stream";
    if (isUsual && !isRefused) {
      this.#goOn();
      return;
    }
    const pauseMs = Math.min(PAUSE_MS_MAX, 5 * 2 ** Math.min(this.#misses, 10));
    this.#cancelPause = this.#host.clock.after(pauseMs, () => {
      this.#cancelPause = undefined;
      // Nobody calls a reader again for what it has been called for.
      if (isRefused && this.#client.waits.type === "stream") this.#turn ??= this.#keys[0];
      this.#goOn();
    });
  }

  #goOn(): void {
    if (this.#turn === undefined) this.#wait?.again();
    else this.#onTurn(this.#turn);
  }

  #finish(reply: Reply | undefined): void {
    const { waits, context } = this.#client;
    if (waits.announce !== undefined && reply !== undefined && hasTaken(reply))
      this.#host.blockedClients.served.note(context, this.#args, this.#begunMs);
    this.#close("over");
    this.#client.answer(reply, this.#begunMs);
  }

  #close(state: "gone" | "over"): void {
    this.#state = state;
    this.#host.blockedClients.all.delete(this);
    this.#host.blockedClients.withTimeout.delete(this);
    this.#wait?.end();
    this.#cancelTimeout?.();
    this.#cancelPause?.();
    this.#cancelAnnouncement?.();
  }

  #putBack(from: RequestContext, reply: Reply): void {
    const { waits } = this.#client;
    if (!hasTaken(reply) || waits.putBack === undefined) return;
    this.#host.putBack(from, waits.putBack(this.#args, reply));
  }

  // --- What others do to it ---

  abandon(): void {
    if (this.#state === "open") this.#close("gone");
  }

  onInputEnd(): void {
    if (this.#state !== "open") return;
    this.abandon();
    this.#client.answer(undefined, this.#host.clock.monotonicMs());
  }

  leave(): void {
    this.#end(undefined);
  }

  checkAgain(
    refusalOf: (spec: CommandSpec, args: Args) => MinikeyError | undefined,
  ): MinikeyError | undefined {
    const refusal = refusalOf(this.#client.spec, this.#args);
    if (refusal === undefined) return undefined;
    const hasEnded = this.#state !== "open" || this.#last !== undefined;
    this.#keysLeft = [];
    this.#owesLook = false;
    this.#end(refusal);
    return hasEnded ? undefined : refusal;
  }

  unblock(isError: boolean): void {
    this.#end(isError ? unblocked() : NO_LIST);
  }
}

/** Whether the command waits where it finds nothing. Not for the library, whose program has one connection for everything. */
export const isBlocking = (session: Session, { waits }: CommandSpec, args: Args): boolean =>
  waits !== undefined && waits.isAsked?.(args) !== false && !goesByItself(session);

/** The wait of a connection's client, yet to begin. Most libraries ask again by themselves where it ends without an answer. */
export function block(
  host: BlockedHost,
  client: Pick<Client, "session" | "finish">,
  spec: CommandSpec,
  args: Args,
  answer: Answer,
): BlockedCommand {
  const { session } = client;
  const { waits } = spec;
  assert(waits !== undefined, "% does not wait", spec.name);
  const blocked = new BlockedCommand(host, {
    spec,
    waits,
    args,
    context: session.context,
    answer(reply, begunMs) {
      session.blocked = undefined;
      if (reply === undefined) client.finish();
      answer(reply, begunMs);
    },
  });
  session.blocked = blocked;
  return blocked;
}
