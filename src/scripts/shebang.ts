/** A script's first line as Redis 7 has it: `#!lua flags=no-writes,…`. Source: Redis 7.2, `eval.c`. */
import { type Bytes, copyBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";

/** The last three are about a Redis that is stale, or one of a cluster: they change nothing here. */
const FLAGS = new Set(["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"]);
const FLAGS_OPTION = "flags=";
const NEWLINE = 0x0a;

export interface ScriptFlags {
  readonly mayWrite: boolean;
  /** It runs in a keyspace that is full. */
  readonly allowsOom: boolean;
}

export interface Declared {
  /** With a comment in the place of that line. */
  readonly source: Bytes;
  /** Undefined when the script has no such line. */
  readonly flags: ScriptFlags | undefined;
}

const refusal = (text: string): MinikeyError => new MinikeyError("SYNTAX", text);

/** Throws `SYNTAX`. */
export function readShebang(source: Bytes): Declared {
  if (source.latin1Slice(0, Math.min(2, source.length)) !== "#!") return { source, flags: undefined };
  const end = source.indexOf(NEWLINE);
  if (end < 0) throw refusal("Invalid script shebang");
  const [engine, ...options] = source.latin1Slice(0, end).trim().split(/\s+/);
  if (engine !== "#!lua") throw refusal(`Unexpected engine in script shebang: ${engine}`);
  const flags = options.flatMap((option) => {
    if (!option.startsWith(FLAGS_OPTION)) throw refusal(`Unknown lua shebang option: ${option}`);
    return option === FLAGS_OPTION ? [] : option.slice(FLAGS_OPTION.length).split(",");
  });
  const unknown = flags.find((flag) => !FLAGS.has(flag));
  if (unknown !== undefined) throw refusal(`Unexpected flag in script shebang: ${unknown}`);
  const commented = copyBytes(source, 0, source.length);
  commented.latin1Write("--", 0, 2);
  const mayWrite = !flags.includes("no-writes");
  return { source: commented, flags: { mayWrite, allowsOom: !mayWrite || flags.includes("allow-oom") } };
}
