/**
 * Reads that wait on one connection and have keys in common, carried out side by side (docs/adr/0048). Each would else wait a
 * round for the `MGET` before it.
 *
 * Replies are handed over in order. Of a key that an earlier `MGET` has shown, a reply must show nothing older. The first that may
 * is dropped, with all behind it, and these are asked again. The first of a try is never dropped, so each try gets further.
 */
import { namedKeys } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import type { Route } from "../../cluster/router.js";
import { retainReply } from "../../partition/retain-reply.js";
import type { CommandKind, ContextOrder, DeferredCommand } from "../../protocol/context-order.js";
import type { PlacedCommand } from "./placed-command.js";
import { type Shown, ShownVersions } from "./shown-versions.js";

/** Of one `MGET`. A longer one is worth a round of its own. */
const KEYS_MAX = 256;
/** Of replies that wait for earlier ones: further ones are dropped. A try asks for as many as are expected to fit. */
const HELD_BYTES_MAX = 4 * 1024 * 1024;
const AT_ONCE_MIN = 4;
const TAG_START = "{".charCodeAt(0);

/** The reply is valid during the call. */
export type OnShown = (reply: Reply, shown: Shown) => void;

/** Whoever carries such reads out. */
export interface ReadStarter {
  /** Calls `start` as soon as commands on that route may begin. */
  whenRouted(route: Route, start: () => void): void;
  startOverlapping(read: PlacedCommand, onReply: OnShown): void;
}

/** In a strong keyspace, a read of one key or an `MGET`. Not one with a `{tag}`, which orders it with reads of other keys, too. */
export function mayOverlap({ spec, args, kind, route }: PlacedCommand): boolean {
  if (route.eventual !== undefined) return false;
  if (kind === "read") return spec.keys.first === 1 && spec.keys.last === 1 && spec.keysInside === undefined;
  if (kind !== "slots-read" || spec.routing !== "gather" || args.count > 1 + KEYS_MAX) return false;
  return !args.bytes.includes(TAG_START);
}

interface Answer {
  readonly reply: Reply;
  readonly shown: Shown;
}

/** Reads from `#next` on that are under way together. */
interface Try {
  readonly versions: ShownVersions;
  /** By the number of their read. */
  readonly held: Map<number, Answer>;
  heldBytes: number;
  /** Of the values in all its replies. */
  replyBytes: number;
  open: number;
}

export class OverlappingReads implements DeferredCommand {
  readonly kind: CommandKind = "alone";
  /** Arguments are kept for further tries, and so counted from its start to its end. */
  readonly sizeBytes = 0;
  readonly #reads: readonly PlacedCommand[];
  readonly #order: ContextOrder;
  readonly #starter: ReadStarter;
  readonly #keptBytes: number;
  /** The first that is not answered. */
  #next = 0;

  constructor(reads: readonly PlacedCommand[], order: ContextOrder, starter: ReadStarter) {
    this.#reads = reads;
    this.#order = order;
    this.#starter = starter;
    this.#keptBytes = reads.reduce((sum, { args }) => sum + args.bytes.length, 0);
    order.keep(this.#keptBytes);
  }

  start(): void {
    this.#try(this.#reads.length, this.#order.lastReplyBytes);
  }

  /** `expectedBytes`: of the values in one reply. */
  #try(count: number, expectedBytes: number): void {
    const first = this.#next;
    const fitting = Math.max(1, Math.floor(HELD_BYTES_MAX / expectedBytes));
    const end = Math.min(first + Math.min(count, fitting), this.#reads.length);
    const open = end - first;
    const attempt: Try = {
      versions: new ShownVersions(),
      held: new Map(),
      heldBytes: 0,
      replyBytes: 0,
      open,
    };
    this.#starter.whenRouted(this.#reads[first].route, () => {
      for (let i = first; i < end; i += 1) {
        this.#starter.startOverlapping(this.#reads[i], (reply, shown) => {
          this.#onAnswer(attempt, i, { reply, shown });
          attempt.open -= 1;
          if (attempt.open === 0) this.#goOn(this.#next - first, attempt.replyBytes / (end - first));
        });
      }
    });
  }

  #onAnswer(attempt: Try, i: number, answer: Answer): void {
    const sizeBytes = valueBytesOf(answer.reply);
    attempt.replyBytes += sizeBytes;
    if (i > this.#next) {
      attempt.heldBytes += sizeBytes;
      if (attempt.heldBytes <= HELD_BYTES_MAX)
        attempt.held.set(i, { ...answer, reply: retainReply(answer.reply) });
      return;
    }
    for (let due: Answer | undefined = answer; due !== undefined; due = attempt.held.get(this.#next)) {
      const read = this.#reads[this.#next];
      if (!attempt.versions.admit(namedKeys(read.spec, read.args), due.reply, due.shown)) return;
      this.#next += 1;
      read.sink.onReply(due.reply);
    }
  }

  /** Where keys change all the time, few are asked in vain: twice as many as the last try has answered. */
  #goOn(answered: number, meanBytes: number): void {
    if (this.#next < this.#reads.length) {
      this.#try(Math.max(2 * answered, AT_ONCE_MIN), meanBytes);
      return;
    }
    this.#order.letGo(this.#keptBytes);
    this.#order.finish(this.kind);
  }
}
