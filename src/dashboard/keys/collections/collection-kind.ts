/**
 * What the page needs to know of a type whose values are made of items. Each type is a file beside this one, and an entry in
 * `collection-kinds.ts`. Commands go by `POST /command`, page by page, so that it does not matter how many items there are.
 */
import type { Reply, Word } from "../../parts/api.js";
import type { KeyName } from "../key-name.js";

export type Words = readonly Word[];

export interface Row {
  /** Of all rows of a page another one. */
  readonly id: string;
  /** By the names of the kind's fields. */
  readonly values: Readonly<Record<string, KeyName>>;
  /** Of a list's element, or a member with a score: how many come before it. */
  readonly position?: number;
}

export interface Page {
  readonly rows: readonly Row[];
  /** Where the next page begins; undefined on the last. */
  readonly next: string | undefined;
}

/** What an item has, in a column and in the form that adds or changes one. */
export interface ItemField {
  readonly name: string;
  readonly label: string;
  /** It says which item is meant, so a change leaves it as it is. */
  readonly isName?: boolean;
  readonly isLong?: boolean;
  /** In a form, what there is to choose from. */
  readonly choices?: readonly string[];
}

export interface CollectionKind {
  /** As `TYPE` has it. */
  readonly type: string;
  /** With its article: `A hash`. */
  readonly title: string;
  /** What it is made of, one and many. */
  readonly item: readonly [one: string, many: string];
  readonly fields: readonly ItemField[];
  /** Those of the form that adds an item, where they are not `fields`. */
  readonly formFields?: readonly ItemField[];
  readonly size: (key: KeyName) => Words;
  /** Whether items can be found by a pattern. */
  readonly hasPatterns: boolean;
  /** Asks for about `count` items. `from`: as the page before has it, "0" for the first. */
  readonly page: (key: KeyName, from: string, count: number, pattern: string) => Words;
  readonly read: (reply: Reply, from: string, count: number) => Page;
  /** Where it goes on behind the one item at `from`, if that is known without reading the item. */
  readonly skip?: (from: string) => string;
  readonly add: (key: KeyName, values: Readonly<Record<string, string>>) => Words;
  /** Absent where items are only added and removed. */
  readonly change?: (key: KeyName, row: Row, values: Readonly<Record<string, string>>) => Words;
  /** What has to be answered as the row has it, or somebody else has changed the place meanwhile. */
  readonly check?: (key: KeyName, row: Row) => readonly [command: Words, expected: KeyName];
  readonly remove: (key: KeyName, row: Row) => Words;
  /** Said before an item is removed, where it is not plain what goes. */
  readonly removal?: string;
}

/** Items in turns of `count` replies, as the scanning commands give them. */
export function inTurns(reply: Reply, count: number): readonly (readonly Reply[])[] {
  const replies = reply as readonly Reply[];
  return Array.from({ length: replies.length / count }, (_, i) => replies.slice(i * count, (i + 1) * count));
}

/** Of a command such as `HSCAN`: the cursor and the items. */
export function scanned(reply: Reply): { readonly next: string | undefined; readonly items: Reply } {
  const [cursor, items] = reply as readonly [string, Reply];
  return { next: cursor === "0" ? undefined : cursor, items };
}

export const scan = (name: string, key: KeyName, from: string, count: number, pattern: string): Words =>
  pattern === "" ? [name, key, from, "COUNT", count] : [name, key, from, "MATCH", pattern, "COUNT", count];

/** The positions of a page. */
export const between = (from: string, count: number): readonly [first: number, last: number] => [
  Number(from),
  Number(from) + count - 1,
];

/** Where the page behind these rows begins: perhaps there is none, which is seen there. */
export const behind = (rows: readonly Row[], from: string, count: number): string | undefined =>
  rows.length < count ? undefined : String(Number(from) + count);

export const nextPosition = (from: string): string => String(Number(from) + 1);
