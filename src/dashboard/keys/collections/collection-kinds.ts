/** The types whose values are shown as tables of items. */
import type { CollectionKind } from "./collection-kind.js";
import { HASH } from "./hash.js";
import { LIST } from "./list.js";
import { SET } from "./set.js";
import { SORTED_SET } from "./sorted-set.js";
import { STREAM } from "./stream.js";

export const COLLECTION_KINDS: readonly CollectionKind[] = [HASH, LIST, SET, SORTED_SET, STREAM];

/** Undefined for other types. */
export const collectionKind = (type: string): CollectionKind | undefined =>
  COLLECTION_KINDS.find((kind) => kind.type === type);
