/**
 * Who wrote what already: for each origin node the number of its last batch, and the replies of the batches
 * that it has not acknowledged; for each client session (`ONCE`) the replies of its latest commands. A part of
 * the replicated state: the same on every replica, in checkpoints and snapshots (dissertation §6.3).
 *
 * Bounded by count and by bytes, the least recently used first; "recently" is the order of the log, so every
 * replica forgets the same. All maps are kept in that order.
 *
 * What is forgotten is never taken for new, or a late repeat would be applied twice. A session says when it was
 * opened, in seconds by the clock of whoever opened it; the latest such time among the forgotten ones is remembered,
 * and no session is opened that is not later. Clocks may be wrong: who is refused opens a session that is later,
 * by what it is told. So the stamps order sessions, as epochs do, and no clock is trusted. But a name that claims to
 * be of the far future is refused: once forgotten, it would leave no later name to anybody.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { type Reply, Slice } from "../../commands/reply.js";
import { decodeReplyFrom, encodeReply, valueBytesOf } from "../../commands/reply-encoding.js";
import { isSentInParts } from "../../commands/sent-in-parts.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { RecentlyUsed } from "../../core/recently-used.js";
import { retainReply } from "./retain-reply.js";

/** Open ones. Far above the nodes of a cluster times their restarts in the life of a retry. */
const ORIGINS_MAX = 4096;
/**
 * Closed ones, beside the open ones: transactions close many, and must not push out those that go on. Above what
 * is closed in the life of a retry.
 */
const CLOSED_ORIGINS_MAX = 4096;
const CLIENTS_MAX = 16_384;
/** Above the commands that a client keeps under way on one partition. */
const REPLIES_PER_CLIENT_MAX = 256;
/** How far a client's clock may be ahead of the partition's time. Wrong clocks do no harm, so there is much room. */
const AHEAD_SECONDS_MAX = 366 * 24 * 60 * 60;
/** Of all clients' replies in one partition, without what is in lists; and as much of that. */
const CLIENT_REPLY_BYTES_MAX = 16 * 1024 * 1024;
/** What a reply counts beside its bytes. */
const REPLY_OVERHEAD_BYTES = 64;
/** The same of each item of a list. */
const ITEM_OVERHEAD_BYTES = 16;
/** Log entries after which an origin has either got its replies or will not ask for them. */
const ORIGIN_REPLIES_KEPT_ENTRIES = 100_000;

/** A long list of so many bytes, or of 8,192 items, takes milliseconds to encode. */
const SLOW_BYTES = 1024 * 1024;
const SLOW_ITEM_BYTES = 128;

/** For `forgottenUpTo`: the session's replies are given again, and it carries out nothing new. */
const ENDED = 2 ** 48 - 1;

/** In the place of a list for which there is no room. */
const LIST_FORGOTTEN = new MinikeyError(
  "SESSION_FORGOTTEN",
  "this number of the session was carried out, and is not again: its reply is forgotten",
);

export interface OriginSession {
  /** In seconds, by the origin's clock. */
  readonly opened: number;
  lastSequence: number;
  /** A batch was cut short: the origin goes on in a new session, and nothing more is applied in this one. */
  closed: boolean;
  lastUsed: number;
  readonly replies: Map<number, readonly Reply[]>;
}

/** The origin has those of the batches up to `acked`. Of one that was cut short their count stays: it tells how far that came. */
export function forgetReplies({ replies, closed, lastSequence }: OriginSession, acked: number): void {
  // Kept in the order of their numbers.
  for (const sequence of replies.keys()) {
    if (sequence > acked) return;
    if (closed && sequence === lastSequence)
      replies.set(sequence, replies.get(sequence)?.map(() => null) ?? []);
    else replies.delete(sequence);
  }
}

/** Whether checkpoints had better wait for its acknowledgement. Not for a pop of hundreds: a steady consumer always has one open. */
export const isSlowToEncode = (reply: Reply): boolean =>
  isSentInParts(reply) && valueBytesOf(reply, SLOW_ITEM_BYTES) > SLOW_BYTES;

interface ClientSession {
  /** Replies of numbers up to here are forgotten: a repeat of one is refused. */
  forgottenUpTo: number;
  bytes: number;
  listBytes: number;
  readonly replies: Map<number, Reply>;
  /** Replies since `noteCopied`, the latest ones. Each replica's own count. */
  uncopied: number;
}

const newClient = (): ClientSession => ({
  forgottenUpTo: 0,
  bytes: 0,
  listBytes: 0,
  replies: new Map(),
  uncopied: 0,
});

export class Sessions {
  readonly #origins = new RecentlyUsed<number, OriginSession>();
  readonly #closed = new RecentlyUsed<number, OriginSession>();
  readonly #clients = new RecentlyUsed<string, ClientSession>();
  /** When the latest was opened of those forgotten; −1 for none. */
  #originsForgotten = -1;
  #clientsForgotten = -1;
  #clientBytes = 0;
  #listBytes = 0;
  /** Long replies that a checkpoint or a snapshot has had. Each replica's own. */
  readonly #encodedLong = new WeakSet<readonly Reply[]>();

  /** Undefined for a session never seen, or forgotten. */
  origin(id: number): OriginSession | undefined {
    return this.#origins.get(id) ?? this.#closed.get(id);
  }

  /** A session opened up to this second may be one that was forgotten; −1 when none was. */
  get originsForgotten(): number {
    return this.#originsForgotten;
  }

  /** Whether an origin has yet to acknowledge a long list, which `encode` would take long for. One that was encoded once does not count: its origin may be gone. */
  get hasLongUnacknowledged(): boolean {
    for (const [, { replies }] of [...this.#origins, ...this.#closed]) {
      for (const ofBatch of replies.values())
        if (ofBatch.some(isSlowToEncode) && !this.#encodedLong.has(ofBatch)) return true;
    }
    return false;
  }

  /** Of the replies that are a single value: `encode` writes so much at least. */
  get #valueBytes(): number {
    let sizeBytes = this.#clientBytes;
    for (const [, { replies }] of this.#clients) sizeBytes -= replies.size * REPLY_OVERHEAD_BYTES;
    for (const [, { replies }] of [...this.#origins, ...this.#closed]) {
      for (const ofBatch of replies.values())
        for (const reply of ofBatch) sizeBytes += singleValueBytesOf(reply);
    }
    return sizeBytes;
  }

  /** `opened`: later than `originsForgotten`. */
  openOrigin(id: number, position: number, opened: number): OriginSession {
    this.#forgetOld(this.#origins, ORIGINS_MAX - 1, position);
    const session: OriginSession = {
      opened,
      lastSequence: 0,
      closed: false,
      lastUsed: position,
      replies: new Map(),
    };
    this.#origins.use(id, session);
    return session;
  }

  useOrigin(id: number, session: OriginSession, position: number): void {
    session.lastUsed = position;
    (session.closed ? this.#closed : this.#origins).use(id, session);
  }

  /** Nothing new is applied in the session; its replies are kept for repeats. */
  closeOrigin(id: number, session: OriginSession): void {
    session.closed = true;
    this.#origins.delete(id);
    this.#forgetOld(this.#closed, CLOSED_ORIGINS_MAX - 1, session.lastUsed);
    this.#closed.use(id, session);
  }

  /** Forgets the replies of sessions last used long before `position`, and all of those beyond `countMax`. */
  #forgetOld(sessions: RecentlyUsed<number, OriginSession>, countMax: number, position: number): void {
    for (const [id, session] of sessions) {
      const isOld = session.lastUsed < position - ORIGIN_REPLIES_KEPT_ENTRIES;
      if (isOld) session.replies.clear();
      if (sessions.size > countMax) {
        this.#originsForgotten = Math.max(this.#originsForgotten, session.opened);
        sessions.delete(id);
      } else if (!isOld) break;
    }
  }

  /** The second up to which clients' sessions were forgotten, when this may be one of them; undefined when not. */
  forgottenWith(client: string): number | undefined {
    const session = this.#clients.get(client);
    if (session !== undefined && session.forgottenUpTo !== ENDED) return undefined;
    return openedOf(client) > this.#clientsForgotten ? undefined : this.#clientsForgotten;
  }

  /**
   * True for a session that claims to be opened too long after `nowMs`, the partition's time. The one that a client
   * opens because it was told of forgotten ones never is.
   */
  isAhead(client: string, nowMs: number): boolean {
    const latest = Math.max(nowMs / 1000 + AHEAD_SECONDS_MAX, this.#clientsForgotten + 1);
    return openedOf(client) > latest;
  }

  /** The reply given before, `forgotten` when it may have been applied but is too old to tell, or undefined. */
  repeatOf(client: string, sequence: number): { reply: Reply } | "forgotten" | undefined {
    const session = this.#clients.get(client);
    if (session === undefined) return undefined;
    const reply = session.replies.get(sequence);
    if (reply !== undefined) return { reply };
    return sequence <= session.forgottenUpTo && session.forgottenUpTo !== ENDED ? "forgotten" : undefined;
  }

  remember(client: string, sequence: number, reply: Reply): void {
    const session = this.#clients.get(client) ?? newClient();
    this.#clients.use(client, session);
    session.replies.set(sequence, reply);
    session.uncopied += 1;
    this.#count(session, reply, 1);
    if (session.replies.size > REPLIES_PER_CLIENT_MAX) this.#forgetReply(session);
    if (this.#clientBytes > CLIENT_REPLY_BYTES_MAX || this.#clients.size > CLIENTS_MAX)
      this.#forgetClients(client);
  }

  /** Repeats of those numbers are refused from now on. */
  forgetRepliesBefore(client: string, sequence: number): void {
    const session = this.#clients.get(client);
    if (session === undefined) return;
    for (const entry of session.replies) if (entry[0] < sequence) this.#forgetReply(session, entry);
  }

  /**
   * Forgets half of the lists when there is no room for them, and keeps their numbers. Only behind a command that version 0.1.0
   * does not know: it never forgets lists, and a repeat's size counts towards a batch's limit, so replicas would disagree.
   *
   * `latest`: it has not been sent yet, and stays.
   */
  boundLists(latest: Reply): void {
    if (this.#listBytes <= CLIENT_REPLY_BYTES_MAX) return;
    for (const [, session] of this.#clients) {
      for (const [sequence, reply] of session.listBytes > 0 ? session.replies : []) {
        if (2 * this.#listBytes <= CLIENT_REPLY_BYTES_MAX) return;
        if (reply === latest || listBytesOf(reply) === 0) continue;
        this.#count(session, reply, -1);
        session.replies.set(sequence, LIST_FORGOTTEN);
        this.#count(session, LIST_FORGOTTEN, 1);
      }
    }
  }

  /** What there is no room for. `latest`: its newest reply has not been sent yet, and stays. */
  #forgetClients(latest: string | undefined): void {
    for (const [oldest, old] of this.#clients) {
      if (this.#clientBytes <= CLIENT_REPLY_BYTES_MAX) break;
      while (old.replies.size > (oldest === latest ? 1 : 0)) this.#forgetReply(old);
    }
    while (this.#clients.size > CLIENTS_MAX) {
      const [[oldest, old]] = this.#clients;
      this.#clientsForgotten = Math.max(this.#clientsForgotten, openedOf(oldest));
      for (const reply of old.replies.values()) this.#count(old, reply, -1);
      this.#clients.delete(oldest);
    }
  }

  /** The oldest, unless another is given. */
  #forgetReply(session: ClientSession, given?: readonly [number, Reply]): void {
    const [[sequence, reply]] = given === undefined ? session.replies : [given];
    session.replies.delete(sequence);
    session.forgottenUpTo = Math.max(session.forgottenUpTo, sequence);
    this.#count(session, reply, -1);
  }

  #count(session: ClientSession, reply: Reply, sign: 1 | -1): void {
    const bytes = sign * bytesOf(reply);
    const listBytes = sign * listBytesOf(reply);
    session.bytes += bytes;
    session.listBytes += listBytes;
    this.#clientBytes += bytes;
    this.#listBytes += listBytes;
  }

  encode(writer: ByteWriter): void {
    writer.makeRoom(this.#valueBytes);
    writer.varint(this.#originsForgotten + 1);
    writer.varint(this.#clientsForgotten + 1);
    writer.varint(this.#origins.size + this.#closed.size);
    for (const [id, session] of [...this.#origins, ...this.#closed]) {
      writer.u48(id);
      writer.varint(session.opened);
      writer.varint(session.lastSequence);
      writer.u8(session.closed ? 1 : 0);
      writer.varint(session.lastUsed);
      writer.varint(session.replies.size);
      for (const [sequence, replies] of session.replies) {
        writer.varint(sequence);
        writer.varint(replies.length);
        for (const reply of replies) encodeReply(writer, reply);
        if (replies.some(isSlowToEncode)) this.#encodedLong.add(replies);
      }
    }
    writer.varint(this.#clients.size);
    for (const [client, session] of this.#clients)
      encodeClient(writer, client, session, session.replies.size);
  }

  decode(reader: ByteReader): void {
    this.#origins.clear();
    this.#closed.clear();
    this.#clients.clear();
    this.#clientBytes = 0;
    this.#listBytes = 0;
    this.#originsForgotten = reader.varint() - 1;
    this.#clientsForgotten = reader.varint() - 1;
    for (let left = reader.varint(); left > 0; left -= 1) {
      const id = reader.u48();
      const opened = reader.varint();
      const lastSequence = reader.varint();
      const closed = reader.u8() === 1;
      const lastUsed = reader.varint();
      const replies = new Map<number, readonly Reply[]>();
      for (let batches = reader.varint(); batches > 0; batches -= 1) {
        const sequence = reader.varint();
        const list: Reply[] = [];
        for (let count = reader.varint(); count > 0; count -= 1)
          list.push(retainReply(decodeReplyFrom(reader)));
        replies.set(sequence, list);
      }
      (closed ? this.#closed : this.#origins).use(id, { opened, lastSequence, closed, lastUsed, replies });
    }
    this.#readClients(reader);
  }

  #readClients(reader: ByteReader): void {
    for (let left = reader.varint(); left > 0; left -= 1) {
      const client = reader.latin1();
      const known = this.#clients.get(client);
      const session: ClientSession = known ?? newClient();
      session.forgottenUpTo = Math.max(session.forgottenUpTo, reader.varint());
      for (let count = reader.varint(); count > 0; count -= 1) {
        const sequence = reader.varint();
        const reply = retainReply(decodeReplyFrom(reader));
        if (session.replies.has(sequence)) continue;
        session.replies.set(sequence, reply);
        this.#count(session, reply, 1);
      }
      if (known !== undefined) sortReplies(known.replies);
      while (session.replies.size > REPLIES_PER_CLIENT_MAX) this.#forgetReply(session);
      if (known === undefined) this.#clients.use(client, session);
    }
  }

  // --- For partitions that take over from this one (split-commands.ts) ---

  /** All that clients were answered up to now is about to be copied. */
  noteCopied(): void {
    for (const [, session] of this.#clients) session.uncopied = 0;
  }

  /**
   * The sessions of all clients, and what was forgotten of them, in parts of about `partBytes`. `isRest`: what has come
   * since `noteCopied` alone.
   */
  *clientParts(partBytes: number, isRest: boolean): IterableIterator<Bytes> {
    const clients = [...this.#clients].filter(([, { uncopied }]) => !isRest || uncopied > 0);
    let at = 0;
    do {
      const first = at;
      for (let bytes = 0; at < clients.length && bytes < partBytes; at += 1)
        bytes += clients[at][1].bytes + clients[at][1].listBytes;
      const part = new ByteWriter();
      part.varint(this.#clientsForgotten + 1);
      part.varint(at - first);
      for (const [client, session] of clients.slice(first, at)) {
        encodeClient(part, client, session, isRest ? session.uncopied : session.replies.size);
      }
      yield part.toBytes();
    } while (at < clients.length);
  }

  /** Adds such a part. What has no room is forgotten as always. */
  addClients(reader: ByteReader): void {
    this.#clientsForgotten = Math.max(this.#clientsForgotten, reader.varint() - 1);
    this.#readClients(reader);
    reader.expectEnd();
    this.#forgetClients(undefined);
  }

  /** Of several partitions one may have forgotten a session that another has sent: what it lacks is not new for certain. */
  endThoseMaybeForgotten(): void {
    for (const [client, session] of this.#clients) {
      if (openedOf(client) <= this.#clientsForgotten) session.forgottenUpTo = ENDED;
    }
  }
}

/** The oldest are forgotten first. */
function sortReplies(replies: Map<number, Reply>): void {
  const sorted = [...replies].sort(([a], [b]) => a - b);
  replies.clear();
  for (const [sequence, reply] of sorted) replies.set(sequence, reply);
}

/** With its latest `count` replies. */
function encodeClient(writer: ByteWriter, client: string, session: ClientSession, count: number): void {
  const replies = [...session.replies].slice(Math.max(0, session.replies.size - count));
  writer.latin1(client);
  writer.varint(session.forgottenUpTo);
  writer.varint(replies.length);
  for (const [sequence, reply] of replies) {
    writer.varint(sequence);
    encodeReply(writer, reply);
  }
}

/** When a client opened its session: the second that its name begins with (`1732100000_…`), 0 for other names. */
function openedOf(client: string): number {
  return Number(/^([0-9]{1,10})_/.exec(client)?.[1] ?? 0);
}

/** The same on every replica, however the reply came to be. */
function bytesOf(reply: Reply): number {
  return REPLY_OVERHEAD_BYTES + singleValueBytesOf(reply);
}

const singleValueBytesOf = (reply: Reply): number => (reply instanceof Slice ? reply.end - reply.start : 0);

/** What `bytesOf` leaves out. A short list, as a version or a member with its score, is covered by the overhead. */
function listBytesOf(reply: Reply): number {
  if (typeof reply !== "object" || reply instanceof Slice) return 0;
  const sizeBytes = valueBytesOf(reply, ITEM_OVERHEAD_BYTES);
  return sizeBytes > REPLY_OVERHEAD_BYTES ? sizeBytes : 0;
}
