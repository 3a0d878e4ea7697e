/** One command over a channel, as a promise. */
import { isUint8Array } from "node:util/types";
import { MinikeyError } from "../core/errors.js";
import { kindOf, textOf } from "./command-kinds.js";
import {
  type Argument,
  type Channel,
  type CommandKind,
  READ_LEVELS,
  type ReadLevel,
  type WireReply,
  type WireRequest,
  WRITE_LEVELS,
  type WriteLevel,
} from "./wire.js";

export interface RequestLevels extends Pick<WireRequest, "wantsText" | "ignoresVersion"> {
  readonly readLevel?: ReadLevel | undefined;
  readonly writeLevel?: WriteLevel | undefined;
  readonly timeoutMs?: number | undefined;
}

/**
 * Resolves with the reply as the wire gave it; rejects with the `MinikeyError` when that is the reply, and with
 * `BAD_REQUEST` for what its type forbids, since JavaScript does not: an argument that is none (`undefined` would
 * arrive as a text), a level that there is not, and a text that UTF-8 cannot hold.
 */
export function requestOf(
  channel: Channel,
  args: readonly Argument[],
  levels: RequestLevels = {},
): Promise<WireReply> {
  return new Promise((resolve, reject) => {
    checkArguments(args);
    checkLeavesConnection(args);
    checkLevel(levels.readLevel, READ_LEVELS);
    checkLevel(levels.writeLevel, WRITE_LEVELS);
    const onReply = (reply: WireReply): void =>
      reply instanceof MinikeyError ? reject(withOutcome(reply, args)) : resolve(reply);
    channel.submit(new Request(args, levels, onReply));
  });
}

/** What a script has written before its error stays. */
function withOutcome(error: MinikeyError, args: readonly Argument[]): MinikeyError {
  if (error.code !== "SCRIPT_ERROR" || kindOf(args) === "read") return error;
  return new MinikeyError(error.code, error.message, { outcome: "unknown" });
}

/**
 * No object literal: once a program has asked for thousands at a time, V8 would make all further ones among the old objects, where
 * each keeps its promise and its reply until all of the heap is marked.
 */
class Request implements WireRequest {
  readonly args: readonly Argument[];
  readonly kind: CommandKind;
  readonly readLevel: ReadLevel | undefined;
  readonly writeLevel: WriteLevel | undefined;
  readonly timeoutMs: number | undefined;
  readonly wantsText: boolean | undefined;
  readonly ignoresVersion: boolean | undefined;
  readonly onReply: WireRequest["onReply"];

  constructor(args: readonly Argument[], levels: RequestLevels, onReply: WireRequest["onReply"]) {
    this.args = args;
    this.kind = kindOf(args);
    this.readLevel = levels.readLevel;
    this.writeLevel = levels.writeLevel;
    this.timeoutMs = levels.timeoutMs;
    this.wantsText = levels.wantsText;
    this.ignoresVersion = levels.ignoresVersion;
    this.onReply = onReply;
  }
}

/** All calls share the connection, and replies are matched to commands by their order. */
function checkLeavesConnection(args: readonly Argument[]): void {
  const name = String(args[0]);
  if (isSubscribing(name)) throw noMessages(name);
  if (name.length !== "client".length || !/^client$/i.test(name)) return;
  if (/^reply$/i.test(textOf(args[1] ?? "")) && !/^on$/i.test(textOf(args[2] ?? ""))) {
    throw new MinikeyError("UNSUPPORTED", "CLIENT REPLY is not supported here: every call has its reply");
  }
  if (/^no-versions$/i.test(textOf(args[1] ?? ""))) {
    throw new MinikeyError("UNSUPPORTED", "CLIENT NO-VERSIONS is not supported here: each call sets it");
  }
}

/** Throws `BAD_REQUEST` for what their types forbid. Messages are handed out by the channel's text: no other would hear any. */
export function checkSubscription(channel: unknown, listener: unknown): void {
  if (typeof channel !== "string") {
    throw new MinikeyError("BAD_REQUEST", `the channel is ${describeType(channel)}: expected text`);
  }
  checkArguments(["SUBSCRIBE", channel]);
  if (typeof listener !== "function") {
    throw new MinikeyError("BAD_REQUEST", `the listener is ${describeType(listener)}: expected a function`);
  }
}

const describeType = (value: unknown): string => (value === null ? "null" : `of type ${typeof value}`);

/** They are answered with messages, which are no replies. */
const isSubscribing = (name: string): boolean =>
  name.length >= "subscribe".length && /^[ps]?(?:un)?subscribe$/i.test(name);

const noMessages = (name: string): MinikeyError =>
  new MinikeyError(
    "UNSUPPORTED",
    `${name}: messages are no replies: the library has subscribe() for them, and redis-cli shows them`,
  );

/** What arguments of the library's own calls are to those who make them. */
const ROLES: Readonly<Record<string, readonly string[]>> = {
  SET: ["", "the key", "the value"],
  "KV.PUT": ["", "the key", "", "", "", "", "the value"],
  DEL: ["", "the key"],
  "KV.GET": ["", "the key"],
  GET: ["", "the key"],
  "KV.QUERY": ["", "the path"],
  "KV.COMPUTE": ["", "", "the formula"],
  SUBSCRIBE: ["", "the channel"],
};

/** Halves of surrogate pairs, also those in pairs: told at once of a text without characters beyond U+00FF. */
const MAY_HAVE_HALVES = /[\ud800-\udfff]/;
/** Those that are in no pair. */
const HALF = /\p{Surrogate}/u;

function checkArguments(args: readonly unknown[]): void {
  for (let i = 0; i < args.length; i += 1) {
    const argument = args[i];
    if (typeof argument === "string") checkText(args, i, argument);
    else if (!isArgument(argument)) {
      const got = describeType(argument);
      throw new MinikeyError("BAD_REQUEST", `${roleOf(args, i)} is ${got}: expected text, bytes or a number`);
    }
  }
}

const isArgument = (value: unknown): boolean =>
  isUint8Array(value) || typeof value === "number" || typeof value === "bigint";

function checkText(args: readonly unknown[], i: number, text: string): void {
  if (!MAY_HAVE_HALVES.test(text) || !HALF.test(text)) return;
  const at = text.search(HALF);
  const shown = JSON.stringify(text.slice(Math.max(0, at - SHOWN_BEFORE), at + 1));
  throw new MinikeyError(
    "BAD_REQUEST",
    `${roleOf(args, i)} holds half of a surrogate pair at position ${at} (${shown}): UTF-8 has no bytes for it`,
  );
}

function roleOf(args: readonly unknown[], i: number): string {
  const name = String(args[0]);
  return ROLES[name]?.[i] || (i === 0 ? "the command" : `argument ${i} of ${name}`);
}

/** Characters before the bad one that an error repeats. */
const SHOWN_BEFORE = 20;

function checkLevel(level: string | undefined, levels: readonly string[]): void {
  if (level === undefined || levels.includes(level)) return;
  throw new MinikeyError("BAD_REQUEST", `consistency: expected one of ${levels.join(", ")}, got ${level}`);
}
