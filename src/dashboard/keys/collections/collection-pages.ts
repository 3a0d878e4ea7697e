/** Reads a collection page by page, as much at a time as fits into an answer. */
import { type Reply, RequestError, runCommands, tryCommand } from "../../parts/api.js";
import type { KeyName } from "../key-name.js";
import type { CollectionKind, Page, Words } from "./collection-kind.js";

/** What `PTTL` answers for a key that is not there. */
const NO_KEY = -2;
const PAGE_ITEMS = 100;
/** A pattern that fits nothing is looked for in so many at a time, and so often before the page says how far it is. */
const SOUGHT_ITEMS = 5_000;
const SEARCHES_MAX = 20;
/** A pattern that nothing fits: one character of none. */
const NOTHING = "[]";

interface FoundPage extends Page {
  /** The item at this place does not fit into an answer: there are no rows, and `next` leads past it where that can be. */
  readonly isTooLarge?: boolean;
}

export interface ShownPage extends FoundPage {
  /** A stream is there without entries, too. */
  readonly isThere: boolean;
  /** Of the whole collection; 0 when the key is not there. */
  readonly size: number;
  /** Undefined for a key that stays. */
  readonly ttlSeconds: number | undefined;
}

export async function readPage(
  keyspace: string,
  key: KeyName,
  kind: CollectionKind,
  from: string,
  pattern: string,
): Promise<ShownPage> {
  const [size, ttlMs] = await runCommands([kind.size(key), ["PTTL", key]], keyspace);
  const facts = {
    isThere: typeof ttlMs === "number" && ttlMs !== NO_KEY,
    size: typeof size === "number" ? size : 0,
    ttlSeconds: typeof ttlMs === "number" && ttlMs >= 0 ? ttlMs / 1000 : undefined,
  };
  let page = await readItems(keyspace, key, kind, from, pattern);
  for (let i = 1; i < SEARCHES_MAX && page.next !== undefined; i += 1) {
    if (page.rows.length > 0 || page.isTooLarge === true) break;
    page = await readItems(keyspace, key, kind, page.next, pattern);
  }
  return { ...facts, ...page };
}

async function readItems(
  keyspace: string,
  key: KeyName,
  kind: CollectionKind,
  from: string,
  pattern: string,
): Promise<FoundPage> {
  for (let count = pattern === "" ? PAGE_ITEMS : SOUGHT_ITEMS; ; count = Math.ceil(count / 10)) {
    try {
      return kind.read(await tryCommand(kind.page(key, from, count, pattern), keyspace), from, count);
    } catch (error) {
      if (!(error instanceof RequestError && error.code === "VALUE_TOO_LARGE")) throw error;
    }
    if (count === 1) return { rows: [], next: await skipItem(keyspace, key, kind, from), isTooLarge: true };
  }
}

/** A scan that finds nothing still tells its cursor. It moves by several items, so those stored beside this one are passed, too. */
async function skipItem(
  keyspace: string,
  key: KeyName,
  kind: CollectionKind,
  from: string,
): Promise<string | undefined> {
  if (!kind.hasPatterns) return kind.skip?.(from);
  return kind.read(await tryCommand(kind.page(key, from, 1, NOTHING), keyspace), from, 1).next;
}

export class ChangedMeanwhile extends Error {
  constructor() {
    super("Somebody else has changed this meanwhile: nothing is written. Cancel to see what is there now.");
  }
}

/**
 * Carries out a change of one item; throws `ChangedMeanwhile` when `check` finds that somebody else was first. These are two
 * requests, and a write between them is not seen: HTTP has no WATCH, and a script would need a right of its own.
 */
export async function changeItem(
  keyspace: string,
  command: Words,
  check?: readonly [command: Words, expected: KeyName],
): Promise<Reply> {
  if (check !== undefined) {
    const found = await tryCommand(check[0], keyspace);
    // A row has its score as text.
    const now = typeof found === "number" ? String(found) : found;
    if (JSON.stringify(now) !== JSON.stringify(check[1])) throw new ChangedMeanwhile();
  }
  return await tryCommand(command, keyspace);
}
