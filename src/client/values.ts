/**
 * Keys, values and replies between JavaScript and the wire.
 *
 * A value is bytes (from a string, as UTF-8, or a `Uint8Array`) or a document (from any other JSON value).
 */

import { Buffer } from "node:buffer";
import { inspect } from "node:util";
import { isUint8Array } from "node:util/types";
import { holdsCollection } from "../commands/collections/collection-types.js";
import { DoubleReply, Status, VerbatimReply } from "../commands/reply.js";
import { MinikeyError } from "../core/errors.js";
import { isCollection, type ValueType } from "../core/value-types.js";
import { documentText } from "./document-text.js";
import { type Argument, WireMap, type WireReply, WireSet } from "./wire.js";

export type KeyInput = string | Uint8Array;

export type Json = string | number | boolean | null | readonly Json[] | { readonly [field: string]: Json };

/** What `put` takes. A top-level string or `Uint8Array` is bytes; anything else is a document. */
export type ValueInput = Uint8Array | Json;

/** What `command` returns: RESP3 as plain JavaScript. Bytes are read as UTF-8. */
export type PlainReply =
  | string
  | number
  | bigint
  | boolean
  | null
  | MinikeyError
  | PlainReply[]
  | Map<PlainReply, PlainReply>
  | Set<PlainReply>;

/** A key's value with what the server knows about it. */
export interface StoredEntry {
  readonly value: string | Json;
  readonly type: "string" | "json";
  /** Grows with every write; never used twice for a key. */
  readonly version: number;
  /** Milliseconds since 1970, by the cluster's time and not this machine's; undefined for never. `ttl` says what is left. */
  readonly expiresAtMs: number | undefined;
}

/** A named set of keys with its own rules. */
export interface KeyspaceEntry {
  /** What `SELECT` takes; 0 is `default`. A dropped keyspace's number may be given to another. */
  readonly id: number;
  readonly name: string;
  readonly consistency: "strong" | "eventual";
  readonly storage: "disk" | "memory";
  readonly replicas: number;
  readonly partitions: number;
}

/** The answer to `KEYSPACE LIST`; none in that of a server that has no such command. */
export function toKeyspaces(reply: WireReply): KeyspaceEntry[] {
  if (!Array.isArray(reply)) return [];
  const items = (reply as readonly WireReply[]).filter(
    (item) => item instanceof WireMap || Array.isArray(item),
  );
  return items.map((item) => {
    const fields = new Map(entriesOf(item).map(([field, value]) => [toPlain(field), toPlain(value)]));
    return {
      id: Number(fields.get("id")),
      name: textOf(fields.get("name")),
      consistency: fields.get("consistency") === "eventual" ? "eventual" : "strong",
      storage: fields.get("storage") === "memory" ? "memory" : "disk",
      replicas: Number(fields.get("replicas")),
      partitions: Number(fields.get("partitions")),
    };
  });
}

/** Of a map, which RESP2 sends as a list of fields and values. */
function entriesOf(reply: WireReply): WireMap["entries"] {
  if (reply instanceof WireMap) return reply.entries;
  const items = expectArray(reply);
  return Array.from({ length: items.length / 2 }, (_, i) => [items[2 * i], items[2 * i + 1]]);
}

const textOf = (value: PlainReply | undefined): string => (typeof value === "string" ? value : "");

export interface PutCondition {
  readonly ttlMs?: number | undefined;
  readonly onlyIf?: "absent" | { readonly version: number } | undefined;
}

/** This library's options by the names that other libraries of Redis have for them, in lower case. */
const OPTION_BY_FOREIGN_NAME: ReadonlyMap<string, keyof PutCondition> = new Map([
  ...["nx", "xx"].map((name) => [name, "onlyIf"] as const),
  ...["ex", "px", "exat", "pxat", "keepttl", "ttl"].map((name) => [name, "ttlMs"] as const),
]);

/** Not what `wanted && value` leaves where it is not wanted. */
const isGiven = (value: unknown): boolean => Boolean(value);

/** For programs without types: a condition or an expiry that is not understood would be left out, and a lock be overwritten. */
function checkCondition(condition: PutCondition): void {
  if (typeof condition !== "object" && isGiven(condition))
    throw badCondition(`options: expected an object, got ${inspect(condition)}`);
  for (const name in condition) {
    const own = OPTION_BY_FOREIGN_NAME.get(name.toLowerCase());
    if (own !== undefined && condition[own] === undefined && isGiven(Reflect.get(condition, name)))
      throw badCondition(`options: there is no ${name}, but ${own}`);
  }
  const { ttlMs, onlyIf } = condition;
  if (ttlMs !== undefined && ttlMs <= 0) throw badCondition(`ttlMs: expected more than 0, got ${ttlMs}`);
  if (onlyIf === null || (isGiven(onlyIf) && onlyIf !== "absent" && typeof onlyIf !== "object"))
    throw badCondition(`onlyIf: expected "absent" or { version }, got ${inspect(onlyIf)}`);
}

const badCondition = (message: string): MinikeyError => new MinikeyError("BAD_REQUEST", message);

/**
 * The command that stores a value: the one place that knows how documents travel. Their time to live counts from the
 * cluster's time.
 * @param nowMs for nodes of version 0.1.0, which take moments only: by this clock, in milliseconds since 1970
 */
export function putCommand(
  key: KeyInput,
  value: ValueInput,
  condition: PutCondition,
  nowMs?: number,
): Argument[] {
  checkCondition(condition);
  const { onlyIf } = condition;
  const ttlMs = withoutRoundingError(condition.ttlMs);
  const isBytes = typeof value === "string" || isUint8Array(value);
  if (isBytes && typeof onlyIf !== "object") {
    const args: Argument[] = ["SET", key, value];
    if (ttlMs !== undefined) args.push("PX", ttlMs);
    if (onlyIf === "absent") args.push("NX");
    return args;
  }
  const type = isBytes ? "string" : "json";
  const expiry = ttlMs === undefined ? 0 : nowMs === undefined ? `+${ttlMs}` : nowMs + ttlMs;
  const stored = isBytes ? value : documentText(value);
  if (typeof onlyIf === "object") return ["KV.PUT", key, type, "match", onlyIf.version, expiry, stored];
  return ["KV.PUT", key, type, onlyIf === "absent" ? "nx" : "any", 0, expiry, stored];
}

/** As large as a moment in milliseconds. */
const MOMENT_MS = 2 ** 40;

/** `1.1 * 3_600_000` is no whole number, but the moment that it leads to is. */
const withoutRoundingError = (ttlMs: number | undefined): number | undefined =>
  typeof ttlMs === "number" && Number.isInteger(MOMENT_MS + ttlMs) ? Math.round(ttlMs) : ttlMs;

/** Null or `[type, version, expiresAtMs, value]`, as `KV.GET` answers. Throws `WRONG_TYPE` for a hash, a list or a set. */
export function toEntry(reply: WireReply): StoredEntry | null {
  if (reply === null) return null;
  const [typeReply, version, expiresAtMs, bytes] = expectArray(reply);
  const type = expectText(typeReply) as ValueType;
  if (isCollection(type)) throw holdsCollection(type);
  const text = expectText(bytes);
  return {
    value: type === "json" ? (JSON.parse(text) as Json) : text,
    type,
    version: expectNumber(version),
    expiresAtMs: expectNumber(expiresAtMs) || undefined,
  };
}

/** The value in `[key, version, type, value]`, as `KV.QUERY` answers. */
export function queried(reply: WireReply): Json {
  const [, , type, value] = expectArray(reply);
  const text = expectText(value);
  return expectText(type) === "json" ? (JSON.parse(text) as Json) : text;
}

export function toPlain(reply: WireReply): PlainReply {
  if (Buffer.isBuffer(reply)) return reply.toString("utf8");
  if (reply instanceof Status || reply instanceof VerbatimReply) return reply.text;
  if (reply instanceof DoubleReply) return reply.value;
  if (reply instanceof WireMap) {
    return new Map(reply.entries.map(([key, value]) => [toPlain(key), toPlain(value)]));
  }
  if (reply instanceof WireSet) return new Set(reply.items.map(toPlain));
  if (Array.isArray(reply)) return (reply as readonly WireReply[]).map(toPlain);
  return reply as PlainReply;
}

/** A reply that must be a number. */
export function expectNumber(reply: WireReply): number {
  if (typeof reply === "number") return reply;
  if (typeof reply === "bigint") return Number(reply);
  throw unexpected("a number", reply);
}

/** A reply that must be bytes or nil. */
export function expectBytes(reply: WireReply): Buffer | null {
  if (reply === null || Buffer.isBuffer(reply)) return reply;
  throw unexpected("a string", reply);
}

export function expectText(reply: WireReply): string {
  if (Buffer.isBuffer(reply)) return reply.toString("utf8");
  if (reply instanceof Status || reply instanceof VerbatimReply) return reply.text;
  throw unexpected("a string", reply);
}

export function expectArray(reply: WireReply): readonly WireReply[] {
  if (Array.isArray(reply)) return reply as readonly WireReply[];
  throw unexpected("a list", reply);
}

function unexpected(expected: string, reply: WireReply): MinikeyError {
  return new MinikeyError("PROTOCOL", `expected ${expected} as the answer, got ${inspect(toPlain(reply))}`);
}
