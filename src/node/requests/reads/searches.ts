/**
 * A *search* ends with what it finds, so its arguments and its collection tell only how long it may take. How long it does take is
 * learnt from the pages that its connection's last ones have read (dispatch/walked-values.ts).
 *
 * Work is counted in the bytes of a document that would take as long to go through.
 */
import { isSearch, weightOfRange } from "../../../commands/transactions/long-reads.js";
import type { Args, CommandSpec, WeighedView } from "../../../commands/types.js";
import { weightOn } from "../../../commands/weight.js";

/** Hundreds of reads that go through less fit a turn. */
export const LARGE_BYTES = 32 * 1024;
/** So much of a document takes as long as an argument. */
const BYTES_A_WEIGHT = 2 * 1024;
/** So much of a document takes as long as a byte of a page. */
export const BYTES_A_PAGE_BYTE = 8;
/** Of the pages that a search reads at once. Some 5 ms. */
export const SEARCHED_PAGE_BYTES_MAX = 512 * 1024;

/** Whether it is a search. */
export const mayEndEarly = (spec: CommandSpec): boolean => isSearch(spec) || spec.name === "XPENDING";

/** A search or a scan. A range needs no weight ahead of a write: it takes steps when it turns out long (read-runner.ts). */
const goesByItemsRead = (spec: CommandSpec): boolean =>
  spec.countRead !== undefined && (spec.readInSteps === undefined || isSearch(spec));

/** Whether `walkedBytesMax` applies to it. */
export const isWeighedRead = (spec: CommandSpec): boolean =>
  spec.weigh !== undefined || goesByItemsRead(spec);

/** Of a read of a collection, on that data. */
export const walkedBytesMax = (view: WeighedView, spec: CommandSpec, args: Args): number =>
  BYTES_A_WEIGHT * (goesByItemsRead(spec) ? weightOfRange(view, spec, args) : weightOn(view, spec, args));

export const mayBeLongSearch = (view: WeighedView, spec: CommandSpec, args: Args): boolean =>
  mayEndEarly(spec) && walkedBytesMax(view, spec, args) >= LARGE_BYTES;
