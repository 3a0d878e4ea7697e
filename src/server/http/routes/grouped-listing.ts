/**
 * Keys as files and folders: those with the delimiter behind the prefix are told as one group, up to and with it
 * (`GET /kv?prefix=&delimiter=`, as object stores list). A group costs the same whether it has two keys or millions: the
 * listing goes on behind its last.
 */
import { KEY_BYTES_MAX, type Key } from "../../../core/bytes.js";

export interface Listing {
  readonly prefix: Key;
  /** The listing begins behind this key; empty for the start. */
  readonly after: Key;
  /** Of keys and groups together. */
  readonly limit: number;
  readonly delimiter: Key;
}

export interface GroupedPage {
  readonly keys: readonly Key[];
  readonly groups: readonly Key[];
  /** Where the next page goes on; undefined at the end. */
  readonly after: Key | undefined;
}

/** Keys of the prefix behind `after`, in order, and whether there are more. */
export type ListKeys = (after: Key, limit: number) => Promise<{ keys: readonly Key[]; hasMore: boolean }>;

/** Looked at first: of a large group all but one are for nothing. */
const FIRST_PAGE = 16;
const LAST_BYTE = "\xff";

export async function listGroups(list: ListKeys, listing: Listing): Promise<GroupedPage> {
  const { prefix, limit, delimiter } = listing;
  const keys: Key[] = [];
  const groups: Key[] = [];
  let { after } = listing;
  for (let pageSize = FIRST_PAGE; ; ) {
    const page = await list(after, Math.min(pageSize, limit));
    let group: Key | undefined;
    let entries = 0;
    for (const key of page.keys) {
      if (group !== undefined && key.startsWith(group)) continue;
      // The next one is on the next page.
      if (keys.length + groups.length === limit) return { keys, groups, after };
      const at = key.indexOf(delimiter, prefix.length);
      group = at === -1 ? undefined : key.slice(0, at + delimiter.length);
      if (group === undefined) keys.push(key);
      else groups.push(group);
      after = group === undefined ? key : endOf(group);
      entries += 1;
    }
    if (!page.hasMore) return { keys, groups, after: undefined };
    if (keys.length + groups.length === limit) return { keys, groups, after };
    pageSize = 2 * entries > page.keys.length ? 2 * pageSize : FIRST_PAGE;
  }
}

/** Behind every key that begins so. */
const endOf = (group: Key): Key => group + LAST_BYTE.repeat(Math.max(1, KEY_BYTES_MAX - group.length));
