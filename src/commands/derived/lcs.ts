/** `LCS key key [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]`. Source: Redis 7.0, `t_string.c` (`lcsCommand`). */
import { type Bytes, EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { syntaxError } from "../errors.js";
import { LongList, MapReply, type Reply, Slice, Status } from "../reply.js";
import { bytesReply, isWord, numberArg } from "../spec.js";
import type { Args } from "../types.js";
import type { Derive } from "./derivation.js";
import { type CommonRun, lcsTableBytes, longestCommonSubsequence } from "./subsequence.js";

interface Options {
  readonly wantsLength: boolean;
  readonly wantsRuns: boolean;
  readonly withLengths: boolean;
  readonly runLengthMin: number;
}

function parseOptions(args: Args): Options {
  let wantsLength = false;
  let wantsRuns = false;
  let withLengths = false;
  let runLengthMin = 0;
  for (let i = 3; i < args.count; i += 1) {
    if (isWord(args, i, "IDX")) wantsRuns = true;
    else if (isWord(args, i, "LEN")) wantsLength = true;
    else if (isWord(args, i, "WITHMATCHLEN")) withLengths = true;
    else if (isWord(args, i, "MINMATCHLEN") && i + 1 < args.count) {
      i += 1;
      runLengthMin = numberArg(args, i);
    } else throw syntaxError();
  }
  if (wantsLength && wantsRuns) {
    throw new MinikeyError("SYNTAX", "If you want both the length and indexes, please just use IDX.");
  }
  return { wantsLength, wantsRuns, withLengths, runLengthMin };
}

const bytesOf = (reply: Reply): Bytes =>
  reply instanceof Slice ? reply.bytes.subarray(reply.start, reply.end) : EMPTY_BYTES;

/** Both values are of one moment. `MGET` shows a collection as nothing: the types tell those from keys that are not there. */
export const deriveLcs: Derive = (args, { valueBytesMax }) => {
  const options = parseOptions(args);
  const keys = [args.key(1), args.key(2)];
  return {
    asks: [["MGET", ...keys], ...keys.map((key) => ["TYPE", key])],
    answer([reply, ...types]) {
      const values = reply instanceof LongList ? reply.toArray() : reply;
      if (!Array.isArray(values)) return values;
      if (types.some((type, i) => values[i] === null && isCollectionType(type))) {
        return new MinikeyError("BAD_REQUEST", "The specified keys must contain string values");
      }
      const [a, b] = values.map(bytesOf);
      return lcsTableBytes(a.length, b.length) > valueBytesMax ? tooLong() : compare(a, b, options);
    },
  };
};

const NO_COLLECTIONS: ReadonlySet<string> = new Set(["none", "string", "json"]);

const isCollectionType = (type: Reply): boolean => type instanceof Status && !NO_COLLECTIONS.has(type.text);

const tooLong = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    "Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
  );

function compare(a: Bytes, b: Bytes, options: Options): Reply {
  const { bytes, runs } = longestCommonSubsequence(a, b);
  if (options.wantsLength) return bytes.length;
  return options.wantsRuns ? describeRuns(runs, bytes.length, options) : bytesReply(bytes);
}

function describeRuns(runs: readonly CommonRun[], length: number, options: Options): Reply {
  const matches = runs
    .filter((run) => run.length >= options.runLengthMin)
    .map(({ a, b, length: runLength }) => (options.withLengths ? [a, b, runLength] : [a, b]));
  return new MapReply([
    ["matches", matches],
    ["len", length],
  ]);
}
