/** Commands that change one item try to do so in place first (collections/in-place.ts): most can. */
import { isCutUpOnOpening } from "../../collections/editable-tree.js";
import { type OpenCollection, tryRemove } from "../../collections/in-place.js";
import { hasItem, type ItemPath, pathToKey } from "../../collections/item-path.js";
import { SHAPES } from "../../collections/record.js";
import type { CollectionType } from "../../core/value-types.js";
import type { Reply } from "../reply.js";
import type { Args, KeyValueView, Run } from "../types.js";
import { spanArg } from "./open.js";

export interface InPlaceForm {
  /** Of the collection at the first key. */
  readonly type: CollectionType;
  readonly hasOneItem: (args: Args) => boolean;
  /** Undefined when it has changed nothing, and leaves the command to its usual form. */
  readonly run: (collection: OpenCollection, args: Args, view: KeyValueView) => Reply | undefined;
}

/** Both forms do the same, to the byte and to the number of the next page: also where they change nothing, or fail. */
export const inPlaceOr =
  ({ type, hasOneItem, run }: InPlaceForm, usual: Run): Run =>
  (view, args) => {
    const collection =
      view.openInPlace !== undefined && hasOneItem(args) ? view.openInPlace(args.key(1), type) : undefined;
    if (collection === undefined || isCutUpOnOpening(collection.record)) return usual(view, args);
    const reply = run(collection, args, view);
    return reply === undefined ? usual(view, args) : reply;
  };

export const withInPlace = <Forms extends { readonly run: Run }>(form: InPlaceForm, forms: Forms): Forms => ({
  ...forms,
  run: inPlaceOr(form, forms.run),
});

/** With the command's name. */
export const hasWords =
  (count: number) =>
  (args: Args): boolean =>
    args.count === count;

/** To the field or member that is argument 2. */
export const pathToName = (collection: OpenCollection, type: "hash" | "set", args: Args): ItemPath =>
  pathToKey(collection.record, SHAPES[type], spanArg(args, 2), collection);

/** `HDEL key field`, `SREM key member` */
export const removingName = (type: "hash" | "set"): InPlaceForm => ({
  type,
  hasOneItem: hasWords(3),
  run(collection, args) {
    const path = pathToName(collection, type, args);
    if (!hasItem(path)) return 0;
    return tryRemove(collection, path) ? 1 : undefined;
  },
});
