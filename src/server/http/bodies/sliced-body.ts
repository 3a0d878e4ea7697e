/** A body whose text is made piece by piece: a long one over many turns, and no faster than its client takes it. */
import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";
import type { Exchange } from "../exchange.js";
import type { RequestBytes } from "./body.js";
import { nextTurn } from "./next-turn.js";

/** A body of up to so many bytes is kept whole. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

const isKept = (sizeBytes: number): boolean => sizeBytes <= KEPT_BYTES_MAX;

/**
 * Sets `content-length`. For that the pieces are made once before any is sent, and those of a long body again as its client
 * takes them: `makePieces` has to give the same each time. A body that is kept whole counts in `held`. Undefined when the
 * client has gone.
 */
export async function slicedBody(
  { response, headers }: Exchange,
  held: RequestBytes,
  makePieces: () => Iterable<string>,
): Promise<string | Readable | undefined> {
  const kept: string[] = [];
  let sizeBytes = 0;
  for await (const piece of inTurns(makePieces(), response)) {
    sizeBytes += Buffer.byteLength(piece);
    if (isKept(sizeBytes)) kept.push(piece);
  }
  if (response.destroyed) return undefined;
  headers["content-length"] = String(sizeBytes);
  if (isKept(sizeBytes)) held.count(sizeBytes);
  if (kept.length === 1 && isKept(sizeBytes)) return kept[0];
  const pieces = isKept(sizeBytes) ? kept : makePieces();
  return Readable.from(inTurns(pieces, response), { highWaterMark: 1 });
}

/** A piece a turn, until the client has gone: a socket that takes all at once would make nobody wait. */
async function* inTurns(pieces: Iterable<string>, response: ServerResponse): AsyncGenerator<string> {
  let isFirst = true;
  for (const piece of pieces) {
    if (!isFirst) await nextTurn();
    if (response.destroyed) return;
    isFirst = false;
    if (piece !== "") yield piece;
  }
}
