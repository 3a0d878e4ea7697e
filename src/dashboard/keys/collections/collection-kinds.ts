/** The types whose values are shown as tables of items. */
import type { CollectionType } from "../../../server/http/schemas/schemas.js";
import type { CollectionKind } from "./collection-kind.js";
import { HASH } from "./hash.js";
import { LIST } from "./list.js";
import { SET } from "./set.js";
import { SORTED_SET } from "./sorted-set.js";
import { STREAM } from "./stream.js";

const BY_TYPE: Readonly<Record<CollectionType, CollectionKind>> = {
  hash: HASH,
  list: LIST,
  set: SET,
  zset: SORTED_SET,
  stream: STREAM,
};

export const COLLECTION_KINDS: readonly CollectionKind[] = Object.values(BY_TYPE);

/** Undefined for other types. */
export const collectionKind = (type: string): CollectionKind | undefined =>
  COLLECTION_KINDS.find((kind) => kind.type === type);
