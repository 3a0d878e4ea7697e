/** What commands, HTTP, `load` and `export` know of a type of collection: one entry each. */
import { MinikeyError } from "../../core/errors.js";
import type { CollectionType } from "../../core/value-types.js";
import { HASH_FORM, type JsonForm, LIST_FORM, SET_FORM, SORTED_SET_FORM, STREAM_FORM } from "./json-forms.js";

export type CollectionGroup = "hash" | "list" | "set" | "sorted-set" | "stream";

interface TypeFacts {
  /** For people, with its article. */
  readonly name: string;
  /** Of its commands, in `COMMAND DOCS`. */
  readonly group: CollectionGroup;
  /** The command that reads all of it. */
  readonly readBy: string;
  /** What Redis's `OBJECT ENCODING` says of a large one. */
  readonly encoding: string;
  readonly json: JsonForm;
}

export const COLLECTION_FACTS: Readonly<Record<CollectionType, TypeFacts>> = {
  hash: { name: "a hash", group: "hash", readBy: "HGETALL", encoding: "hashtable", json: HASH_FORM },
  list: { name: "a list", group: "list", readBy: "LRANGE", encoding: "quicklist", json: LIST_FORM },
  set: { name: "a set", group: "set", readBy: "SMEMBERS", encoding: "hashtable", json: SET_FORM },
  zset: {
    name: "a sorted set",
    group: "sorted-set",
    readBy: "ZRANGE",
    encoding: "skiplist",
    json: SORTED_SET_FORM,
  },
  stream: { name: "a stream", group: "stream", readBy: "XRANGE", encoding: "stream", json: STREAM_FORM },
};

/** For those who have asked for a collection as if it were a text or a document. */
export function holdsCollection(type: CollectionType): MinikeyError {
  const { name, readBy } = COLLECTION_FACTS[type];
  return new MinikeyError("WRONG_TYPE", `the key holds ${name}, which ${readBy} reads`);
}
