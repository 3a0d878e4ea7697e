/** What `OBJECT` and `MEMORY` tell of the key in argument 2; nil when it is not there. Source: Redis 7.0, `object.c`. */
import { syntaxError, unsupported } from "../errors.js";
import type { Reply } from "../reply.js";
import { integerArg, isWord } from "../spec.js";
import type { Args } from "../types.js";
import type { Derivation, Derive } from "./derivation.js";

/** Of a record beside its key and value: type, version, expiry, and its place in the index. */
const RECORD_BYTES = 48;

function ofValue(args: Args, tell: (sizeBytes: number, encoding: string) => Reply): Derivation {
  return {
    asks: [["KV.SIZE", args.key(2)]],
    answer: ([size]) => (Array.isArray(size) ? tell(...(size as [number, string])) : size),
  };
}

const notTracked =
  (what: string, why: string): Derive =>
  (args) =>
    ofValue(args, () => unsupported(what, why));

/** `MEMORY USAGE key [SAMPLES count]`: large hashes, lists and sets are estimated, by as many samples as are needed. */
function usage(args: Args): Derivation {
  for (let i = 3; i < args.count; i += 2) {
    if (!isWord(args, i, "SAMPLES") || i + 1 === args.count) throw syntaxError();
    if (integerArg(args, i + 1) < 0) throw syntaxError();
  }
  const keyBytes = args.lengthBytes(2);
  return ofValue(args, (sizeBytes) => RECORD_BYTES + keyBytes + sizeBytes);
}

export interface ValueFact {
  /** The container's name counts too. */
  readonly arity: number;
  /** Asks for `KV.SIZE` alone. */
  readonly derive: Derive;
}

export const VALUE_FACTS = {
  "OBJECT ENCODING": { arity: 3, derive: (args) => ofValue(args, (_sizeBytes, encoding) => encoding) },
  "OBJECT REFCOUNT": { arity: 3, derive: (args) => ofValue(args, () => 1) },
  "OBJECT IDLETIME": {
    arity: 3,
    derive: notTracked("OBJECT IDLETIME", "the time of the last access is not kept"),
  },
  "OBJECT FREQ": {
    arity: 3,
    derive: notTracked("OBJECT FREQ", "HOTKEYS tells which keys are asked for most"),
  },
  "MEMORY USAGE": { arity: -3, derive: usage },
} as const satisfies Record<string, ValueFact>;
