/** How XADD and XTRIM shorten streams. Source: Redis 7.2, `t_stream.c` (`streamParseAddOrTrimArgsOrReply`, `streamTrim`). */
import type { Span } from "../../../collections/node.js";
import type { EditableStream, Stream } from "../../../collections/stream.js";
import { compareIds, type StreamId } from "../../../collections/stream-id.js";
import { MinikeyError } from "../../../core/errors.js";
import { syntaxError } from "../../errors.js";
import { isWord, numberArg } from "../../spec.js";
import type { Args } from "../../types.js";
import { isOption } from "../count-args.js";
import { idArg, type WantedId, wantedIdArg } from "./stream-args.js";

export interface TrimOptions {
  /** Keep so many entries at most. */
  readonly lengthMax?: number | undefined;
  /** Keep those with this id and larger ones. */
  readonly idMin?: StreamId | undefined;
  /** Entries go in steps, so that not each XADD has to touch the beginning, too. */
  readonly isRough: boolean;
  /** Remove no more than so many; 0 for no limit. */
  readonly limit: number;
}

/** As much as Redis has in one node, which a rough trim removes as a whole or not at all. */
const STEP_ENTRIES = 100;
const STEP_BYTES = 4096;
const LIMIT_DEFAULT = 100 * STEP_ENTRIES;

export interface StreamOptions {
  /** Undefined when nothing is to be trimmed. */
  readonly trim: TrimOptions | undefined;
  /** NOMKSTREAM */
  readonly onlyIfThere: boolean;
  /** Of XADD; undefined when it is missing. */
  readonly id: WantedId | undefined;
  /** The argument behind the options: that of the id. */
  readonly next: number;
}

function refuse(text: string): never {
  throw new MinikeyError("SYNTAX", text);
}

function notNegative(args: Args, i: number, name: string): number {
  const value = numberArg(args, i);
  if (value < 0) throw new MinikeyError("OUT_OF_RANGE", `The ${name} argument must be >= 0.`);
  return value;
}

/** The options from argument 2 on. */
export function parseStreamOptions(args: Args, command: "XADD" | "XTRIM"): StreamOptions {
  const isAdding = command === "XADD";
  let bound: Pick<TrimOptions, "lengthMax" | "idMin"> | undefined;
  let isRough = false;
  let limit: number | undefined;
  let onlyIfThere = false;
  let id: WantedId | undefined;
  let i = 2;
  for (; i < args.count; i += 1) {
    const isLength = isOption(args, i, "MAXLEN");
    if (isLength || isOption(args, i, "MINID")) {
      if (bound !== undefined) {
        refuse("syntax error, MAXLEN and MINID options at the same time are not compatible");
      }
      const hasMore = i + 2 < args.count;
      isRough = hasMore && isWord(args, i + 1, "~");
      i += isRough || (hasMore && isWord(args, i + 1, "=")) ? 2 : 1;
      bound = isLength ? { lengthMax: notNegative(args, i, "MAXLEN") } : { idMin: idArg(args, i) };
    } else if (isOption(args, i, "LIMIT")) {
      i += 1;
      limit = notNegative(args, i, "LIMIT");
    } else if (isAdding && isWord(args, i, "NOMKSTREAM")) onlyIfThere = true;
    else if (isAdding) {
      id = wantedIdArg(args, i);
      break;
    } else throw syntaxError();
  }
  if (bound === undefined && limit !== undefined && limit > 0) {
    refuse("syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (bound === undefined && !isAdding) {
    refuse("syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit !== undefined && !isRough) {
    refuse("syntax error, LIMIT cannot be used without the special ~ option");
  }
  limit ??= isRough ? LIMIT_DEFAULT : 0;
  const trim = bound && { lengthMax: bound.lengthMax, idMin: bound.idMin, isRough, limit };
  return { trim, onlyIfThere, id, next: i };
}

type Trimmed = Pick<Stream, "length" | "topEntryBytes" | "countBefore">;

/** Returns how many entries it removed. */
export function trimStream(stream: EditableStream, options: TrimOptions): number {
  const count = countToTrim(stream, options);
  stream.trim(count);
  return count;
}

/** Whether any entry would go, once the stream has that one at its end. */
export function trimsAfter(stream: Stream, id: StreamId, fields: Span, options: TrimOptions): boolean {
  const longer: Trimmed = {
    length: stream.length + 1,
    topEntryBytes: fields.end - fields.start,
    countBefore: (idMin) => stream.countBefore(idMin) + (compareIds(id, idMin) < 0 ? 1 : 0),
  };
  return countToTrim(longer, options) > 0;
}

function countToTrim(stream: Trimmed, { lengthMax, idMin, isRough, limit }: TrimOptions): number {
  const { length } = stream;
  const tooMany = idMin === undefined ? Math.max(0, length - (lengthMax ?? 0)) : stream.countBefore(idMin);
  return isRough && tooMany > 0 ? inSteps(tooMany, stream, limit) : tooMany;
}

/** How many make a step goes by the newest entry: it is at hand, and it is what the stream grows by. */
function inSteps(tooMany: number, { length, topEntryBytes }: Trimmed, limit: number): number {
  const step = Math.min(STEP_ENTRIES, Math.max(1, Math.floor(STEP_BYTES / topEntryBytes)));
  const wholeSteps = (count: number): number => count - (count % step);
  const removed = tooMany === length ? length : wholeSteps(tooMany);
  return limit > 0 && removed > limit ? wholeSteps(limit) : removed;
}
