/**
 * A running etcd, read page by page at one revision. When that is compacted meanwhile, the walk goes on at a later one, and
 * another walk follows.
 *
 * A lease becomes the moment at which it ends. Leases that are kept alive end later with each look, without any change of
 * their keys' revision: that is why a copy looks at every key again, and compares. A lease is told as it is now, not at
 * the revision: a key whose lease has ended is read again, since it may have been given another.
 */
import { asBytes, type Bytes } from "../../../core/bytes.js";
import type { Entry } from "../../export/keyspace-reader.js";
import { readAhead } from "../../export/streams.js";
import { ExitError } from "../../failure.js";
import type { Source, SourcePage } from "../source.js";
import { EtcdError, EtcdGateway, type Fields, TooMuch } from "./gateway.js";
import { behindKey, KeyRanges } from "./key-ranges.js";

const PAGE_KEYS_MAX = 2_000;
const PAGE_KEYS_FIRST = 100;
/** Of an answer: as many keys are asked for as had room in it before. */
const PAGE_BYTES = 8 * 1024 * 1024;
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;
/** A lease is told in whole seconds, and the answer takes a while. */
const LEASE_TOLERANCE_MS = 2_000;
const CALLS_AT_ONCE = 32;
/** For the end of a lease that is over. */
const ENDED = -1;

interface KeyValue {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly lease: string;
}

export class EtcdSource implements Source {
  readonly name: string;
  readonly database = 0;
  readonly expiryToleranceMs = LEASE_TOLERANCE_MS;
  readonly #gateway: EtcdGateway;
  readonly #prefix: Buffer;
  /** Lease → when it ends. */
  readonly #leases = new Map<string, number>();
  #revision = "";
  #wasWhole = true;
  #pageKeys = PAGE_KEYS_FIRST;

  private constructor(gateway: EtcdGateway, prefix: string) {
    this.#gateway = gateway;
    this.name = gateway.name;
    this.#prefix = Buffer.from(prefix);
  }

  /** Fails with one line when it does not answer, or does not let the user in. */
  static async open(url: string, prefix: string, timeoutMs: number): Promise<EtcdSource> {
    const source = new EtcdSource(new EtcdGateway(url, timeoutMs), prefix);
    await source.count();
    return source;
  }

  async count(): Promise<number> {
    const { first, end } = new KeyRanges(this.#prefix);
    const answer = await this.#range(first, end, { count_only: true });
    return Number(answer["count"] ?? 0);
  }

  async *pages(): AsyncGenerator<SourcePage, void, undefined> {
    this.#revision = "";
    this.#wasWhole = true;
    this.#leases.clear();
    for await (const page of readAhead(this.#walk())) {
      yield { entries: await this.#withMoments(page), leftOut: [] };
    }
  }

  async *#walk(): AsyncGenerator<readonly KeyValue[], void, undefined> {
    const ranges = new KeyRanges(this.#prefix);
    while (!ranges.isOver) {
      const answer = await this.#page(ranges);
      if (answer === undefined) continue;
      this.#revision ||= String((answer["header"] as Fields)["revision"]);
      const page = keyValuesOf(answer);
      if (page.length > 0) yield page;
      const last = page.at(-1);
      if (answer["more"] !== true || last === undefined) ranges.widen();
      else ranges.goOn(page[0].key, last.key, Number(answer["count"]));
    }
  }

  /** Undefined when it is to be asked for again, in another way. */
  async #page({ first, end }: KeyRanges): Promise<Fields | undefined> {
    const limit = this.#pageKeys;
    const revision = this.#revision === "" ? {} : { revision: this.#revision };
    try {
      const answer = await this.#range(first, end, { limit, ...revision }, ANSWER_BYTES_MAX);
      const page = keyValuesOf(answer);
      if (page.length === 0) return answer;
      const bytes = page.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
      const fitting = Math.floor((PAGE_BYTES / bytes) * page.length);
      this.#pageKeys = Math.max(1, Math.min(PAGE_KEYS_MAX, fitting, limit * 4));
      return answer;
    } catch (error) {
      if (error instanceof TooMuch && limit > 1) {
        this.#pageKeys = Math.max(1, limit >> 3);
        return undefined;
      }
      if (!(error instanceof EtcdError) || !error.isCompacted) throw error;
      this.#revision = "";
      this.#wasWhole = false;
      return undefined;
    }
  }

  async #range(first: Buffer, end: Buffer, more: Fields, bytesMax?: number): Promise<Fields> {
    const range = { key: first.toString("base64"), range_end: end.toString("base64"), ...more };
    return await this.#call("kv/range", range, bytesMax);
  }

  /** Of etcd's refusals only that of a compacted revision stays an `EtcdError`; the others fail with one line. */
  async #call(path: string, body: Fields, bytesMax?: number): Promise<Fields> {
    try {
      return await this.#gateway.call(path, body, bytesMax);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.isCompacted) throw error;
      throw new ExitError(`${this.name}: ${explained(error)}`);
    }
  }

  async #withMoments(page: readonly KeyValue[]): Promise<Entry[]> {
    const leases = [...new Set(page.map(({ lease }) => lease))].filter((lease) => !this.#leases.has(lease));
    await inBatches(leases, async (lease) => this.#leases.set(lease, await this.#endOf(lease)));
    const entries: Entry[] = [];
    const ended: KeyValue[] = [];
    for (const keyValue of page) {
      const { key, value, lease } = keyValue;
      const expiresAtMs = this.#leases.get(lease) ?? 0;
      if (expiresAtMs === ENDED) ended.push(keyValue);
      else entries.push({ key, value, type: "string", expiresAtMs });
    }
    if (ended.length === 0) return entries;
    const handedOver = await inBatches(ended, (keyValue) => this.#withOtherLease(keyValue));
    return [...entries, ...(await this.#withMoments(handedOver.flat()))];
  }

  /** The key as it is now; nothing when it is gone, or about to go with the lease that it had. */
  async #withOtherLease({ key, lease }: KeyValue): Promise<KeyValue[]> {
    const now = keyValuesOf(await this.#range(Buffer.from(key), behindKey(key), {}));
    return now.filter((keyValue) => keyValue.lease !== lease);
  }

  /** 0 for never, or `ENDED`. */
  async #endOf(lease: string): Promise<number> {
    if (lease === "0") return 0;
    const answer = await this.#call("lease/timetolive", { ID: lease });
    // Rounded down: a lease in its last second has 0, one that has ended -1.
    const seconds = Number(answer["TTL"] ?? 0);
    return seconds < 0 ? ENDED : Date.now() + Math.max(seconds, 1) * 1_000;
  }

  async wasWhole(): Promise<boolean> {
    return await Promise.resolve(this.#wasWhole);
  }

  /** Its revisions go on after a restart. */
  get isRestartSeen(): boolean {
    return true;
  }

  async has(keys: readonly Uint8Array[]): Promise<readonly boolean[]> {
    const found = new Set<string>();
    let first: Buffer = Buffer.from(keys[0]);
    const end = behindKey(keys[keys.length - 1]);
    for (;;) {
      const answer = await this.#range(first, end, { keys_only: true, limit: PAGE_KEYS_MAX });
      const page = keyValuesOf(answer);
      for (const { key } of page) found.add(key.latin1Slice());
      const last = page.at(-1);
      if (answer["more"] !== true || last === undefined) break;
      first = behindKey(last.key);
    }
    return keys.map((key) => found.has(asBytes(key).latin1Slice()));
  }

  facts(): Readonly<Record<string, string>> {
    return { revision: this.#revision };
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }
}

/** What `ask` gives for each item, in their order; so many are asked at once. */
async function inBatches<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (let start = 0; start < items.length; start += CALLS_AT_ONCE) {
    answers.push(...(await Promise.all(items.slice(start, start + CALLS_AT_ONCE).map(ask))));
  }
  return answers;
}

const keyValuesOf = (answer: Fields): KeyValue[] =>
  ((answer["kvs"] ?? []) as readonly Readonly<Record<string, string>>[]).map(
    ({ key, value = "", lease = "0" }) => ({ key: unpacked(key), value: unpacked(value), lease }),
  );

const unpacked = (text: string): Bytes => asBytes(Buffer.from(text, "base64"));

function explained({ message, isLogin }: EtcdError): string {
  if (/user name is empty/.test(message)) return "it asks for a login: http://user:password@host:port";
  if (/authentication failed/.test(message)) return "it refuses the login: wrong name or password";
  return isLogin ? `it refuses the login (${message})` : message;
}
