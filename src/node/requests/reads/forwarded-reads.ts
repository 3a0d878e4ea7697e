/**
 * What another node was asked for of one batch of reads. It answers the first of them, about a megabyte
 * (peer-request-server.ts), and the rest is asked for again.
 *
 * A connection's reads stay in their order. Whoever has filled an answer goes behind the others, so that these wait for
 * one of its values and not for all.
 */
import type { Reply } from "../../../commands/reply.js";
import { MinikeyError } from "../../../core/errors.js";
import { isTooLong } from "../long-replies/frames.js";

/** Asked for at once after a partial answer, or twice as many as that had: the other node decodes them all. */
const WINDOW_MIN = 64;
/** Of one long reply. Each gives its read a request's time anew. */
const FETCHES_MAX = 4;

export class ForwardedReads {
  /** By request that may yet be answered, the reads that it asks for, in order. */
  readonly #requests = new Map<number, readonly number[]>();
  /** The same of those before `supersede`: what they bring is taken, and the rest is asked for already. */
  readonly #superseded = new Map<number, readonly number[]>();
  #latest = 0;
  /** By owner, the last request whose answer it has filled. */
  readonly #filled = new Map<object, number>();
  #window = WINDOW_MIN;
  /** By owner, the read whose long reply is fetched. */
  readonly #fetching = new Map<object, number>();
  /** By read, how often that has been begun. */
  readonly #fetches = new Map<number, number>();

  /** An answer was partial. */
  get isInParts(): boolean {
    return this.#filled.size > 0;
  }

  /** It was asked for again, as no answer came. */
  get isRepeated(): boolean {
    return this.#requests.size > 1;
  }

  /** False when it has come to nothing too often. */
  tryFetch(i: number, owner: object): boolean {
    const fetches = this.#fetches.get(i) ?? 0;
    if (fetches === FETCHES_MAX) return false;
    this.#fetches.set(i, fetches + 1);
    this.#fetching.set(owner, i);
    return true;
  }

  fetchedReadOf(owner: object): number | undefined {
    return this.#fetching.get(owner);
  }

  onFetchEnded(owner: object): void {
    this.#fetching.delete(owner);
  }

  /** Which of these reads to ask for next, in which order. */
  choose(reads: number[], ownerOf: (i: number) => object): readonly number[] {
    if (!this.isInParts) return reads;
    const rankOf = (i: number) => this.#filled.get(ownerOf(i)) ?? 0;
    return reads.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, this.#window);
  }

  onAsked(request: number, reads: readonly number[]): void {
    this.#requests.set(request, reads);
    this.#latest = request;
  }

  forgetRequests(): void {
    this.#requests.clear();
    this.#superseded.clear();
  }

  /** All is about to be asked for anew, for some connection's sake. Others must not lose their answers each time. */
  supersede(): void {
    for (const [request, reads] of this.#requests) this.#superseded.set(request, reads);
    this.#requests.clear();
    this.#latest = 0;
  }

  /** The reads that it has asked for. Undefined when it is not superseded, or was answered. */
  takeSuperseded(request: number): readonly number[] | undefined {
    const reads = this.#superseded.get(request);
    this.#superseded.delete(request);
    return reads;
  }

  /** Also by a request that is superseded. */
  mayBeAnswered(request: number): boolean {
    return this.isAsked(request) || this.#superseded.has(request);
  }

  isAsked(request: number): boolean {
    return this.#requests.has(request);
  }

  /**
   * An answer to a request that has been repeated is as good as any: it was made after the reads came. A refusal is not,
   * as the repeat may have gone to a better node.
   */
  isOutdated(request: number, replies: readonly Reply[] | undefined): boolean {
    return request !== this.#latest && (replies === undefined || replies.some(isRefusal));
  }

  /** The reads that the first `count` replies to the request are for. No other answer is waited for any more. */
  onAnswered(request: number, count: number, ownerOf: (i: number) => object): readonly number[] {
    const reads = this.#requests.get(request) ?? [];
    this.forgetRequests();
    if (count > 0 && count < reads.length) this.#filled.set(ownerOf(reads[count - 1]), request);
    this.#window = Math.max(WINDOW_MIN, 2 * count);
    return reads.slice(0, count);
  }
}

const isRefusal = (reply: Reply): boolean =>
  reply instanceof MinikeyError && reply.retryable && !isTooLong(reply);
