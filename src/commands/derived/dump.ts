/**
 * DUMP and RESTORE: texts in Redis's own form, so that `MIGRATE` of a Redis and the tools that move keys bring them here
 * and take them away. Source: Redis 7.0, `cluster.c` (`restoreCommand`).
 */
import { type DumpProblem, decodeDump, encodeDump } from "../../codec/redis-dump.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { syntaxError, unsupported } from "../errors.js";
import { Slice, Status } from "../reply.js";
import { bytesReply, integerArg } from "../spec.js";
import type { Args } from "../types.js";
import type { Derive } from "./derivation.js";

const INSTEAD = "minikey export and minikey import move hashes, lists and sets";

/** `GET` refuses a collection without reading it, and shows a document as its text. */
export const deriveDump: Derive = (args) => ({
  asks: [
    ["GET", args.key(1)],
    ["TYPE", args.key(1)],
  ],
  answer([value, type]) {
    const isCollection = value instanceof MinikeyError && value.code === "WRONG_TYPE";
    if (isCollection) return unsupported("DUMP of anything but a string", INSTEAD);
    if (!(value instanceof Slice)) return value;
    if (!(type instanceof Status)) return type;
    // It has gone between the two, and may have been a document.
    if (type.text === "none") return null;
    if (type.text === "json") return unsupported("DUMP of a document", "Redis has no form for it");
    return bytesReply(encodeDump(value.bytes, value.start, value.end));
  },
});

interface RestoreOptions {
  readonly replace: boolean;
  readonly isAbsolute: boolean;
}

/** `RESTORE key ttl dump [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]`; the last two are not kept. */
function parseOptions(args: Args): RestoreOptions {
  let replace = false;
  let isAbsolute = false;
  let used: string | undefined;
  for (let i = 4; i < args.count; i += 1) {
    const word = args.text(i).toUpperCase();
    if (word === "REPLACE") replace = true;
    else if (word === "ABSTTL") isAbsolute = true;
    else if ((word === "IDLETIME" || word === "FREQ") && i + 1 < args.count && (used ?? word) === word) {
      used = word;
      i += 1;
      checkUse(word, integerArg(args, i));
    } else throw syntaxError();
  }
  return { replace, isAbsolute };
}

function checkUse(word: "IDLETIME" | "FREQ", value: number | bigint): void {
  const isFrequency = word === "FREQ";
  if (value >= 0 && (!isFrequency || value <= 255)) return;
  const range = isFrequency ? ">= 0 and <= 255" : ">= 0";
  throw new MinikeyError("OUT_OF_RANGE", `Invalid ${word} value, must be ${range}`);
}

const PROBLEMS: Readonly<Record<DumpProblem, MinikeyError>> = {
  damaged: new MinikeyError("BAD_REQUEST", "DUMP payload version or checksum are wrong"),
  malformed: new MinikeyError("BAD_REQUEST", "Bad data format"),
  "too large": new MinikeyError(
    "VALUE_TOO_LARGE",
    "the value in the DUMP payload is larger than values may be",
  ),
  foreign: unsupported("RESTORE of anything but a string", INSTEAD),
};

export const deriveRestore: Derive = (args, { valueBytesMax }) => {
  const { replace, isAbsolute } = parseOptions(args);
  const ttlMs = integerArg(args, 2);
  if (ttlMs < 0) throw new MinikeyError("OUT_OF_RANGE", "Invalid TTL value, must be >= 0");
  const value = decodeDump(args.bytes.subarray(args.start(3), args.end(3)), valueBytesMax);
  if (typeof value === "string") throw PROBLEMS[value];
  const words: (string | Bytes)[] = ["SET", args.key(1), value];
  if (!replace) words.push("NX");
  if (ttlMs > 0) words.push(isAbsolute ? "PXAT" : "PX", `${ttlMs}`);
  return {
    asks: [words],
    answer: ([reply]) => reply ?? new MinikeyError("KEY_BUSY", "Target key name already exists."),
  };
};
