/** Keys as the pages read, list, write and delete them. */
import type { ListAnswer, PutAnswer } from "../../server/http/schemas/schemas.js";
import { getJson, inPieces, JSON_HEADERS, runCommand, runCommands, send } from "../parts/api.js";
import { encode, fromBase64, toBase64 } from "../parts/bytes.js";
import { isText, type KeyName } from "./key-name.js";

export interface Stored {
  readonly type: "string" | "json";
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly version: number;
  /** Undefined for a key that stays. */
  readonly ttlSeconds: number | undefined;
}

export type NewValue = Pick<Stored, "type" | "bytes" | "ttlSeconds">;

/** Whatever time they have left. */
export const isSameValue = (a: NewValue, b: NewValue): boolean =>
  a.type === b.type && a.bytes.length === b.bytes.length && a.bytes.every((byte, at) => byte === b.bytes[at]);

const OCTETS = "application/octet-stream";

/** What `PTTL` answers in place of a time. */
const NO_EXPIRY = -1;
const NO_KEY = -2;

/** The key holds neither a string nor a document. Saved as one, its bytes would take the place of its items. */
export class OtherType extends Error {
  readonly type: string;

  constructor(type: string) {
    super(`This key holds a ${type}.`);
    this.type = type;
  }
}

function checkType(type: string): Stored["type"] {
  if (type === "string" || type === "json") return type;
  throw new OtherType(type);
}

/** Undefined for a key that is not there. Throws `OtherType` for a collection. */
export async function readKey(keyspace: string, key: KeyName): Promise<Stored | undefined> {
  const path = pathOf(keyspace, key);
  if (path === undefined) return await readByCommand(keyspace, key);
  // Asked first, since a browser logs a 404 as a failure.
  if ((await runCommand(["EXISTS", key], keyspace)) === 0) return undefined;
  const response = await send(path, { headers: { accept: OCTETS } });
  const { headers } = response;
  const ttl = headers.get("minikey-ttl");
  return {
    type: checkType(headers.get("minikey-type") ?? "string"),
    bytes: new Uint8Array(await response.arrayBuffer()),
    version: Number(headers.get("etag")?.replaceAll('"', "")),
    ttlSeconds: ttl === null ? undefined : Number(ttl),
  };
}

/**
 * Returns the new version. `version`: what the key is at, 0 for a new one; when it has another by now, nothing is written,
 * and the error's status is 409 or 412. Undefined: written whatever there is. Documents are compact.
 */
export async function writeKey(
  keyspace: string,
  key: KeyName,
  { type, bytes, ttlSeconds }: NewValue,
  version: number | undefined,
): Promise<number> {
  const path = pathOf(keyspace, key);
  const document = type === "json" ? new TextDecoder().decode(bytes) : undefined;
  // A `PUT` takes a JSON string for a text, and not for a document.
  if (path === undefined || document?.startsWith('"') === true) {
    const mode = version === undefined ? "any" : version === 0 ? "nx" : "match";
    const expiry = ttlSeconds === undefined ? "0" : `+${Math.ceil(ttlSeconds * 1000)}`;
    const value = document ?? { base64: toBase64(bytes) };
    const words = ["KV.PUT", key, type, mode, version ?? 0, expiry, value];
    return ((await runCommand(words, keyspace)) as readonly number[])[1];
  }
  const condition: Record<string, string> =
    version === undefined ? {} : version === 0 ? { "if-none-match": "*" } : { "if-match": `"${version}"` };
  const ttl = ttlSeconds === undefined ? "" : `?ttl=${ttlSeconds.toFixed(3)}`;
  const response = await send(`${path}${ttl}`, {
    method: "PUT",
    headers: { ...(document === undefined ? { "content-type": OCTETS } : JSON_HEADERS), ...condition },
    // The document's own text: numbers stay as they are written.
    body: document === undefined ? bytes : `{"value":${document}}`,
  });
  return ((await response.json()) as PutAnswer).version;
}

/** Returns how many were there. */
export async function deleteKeys(keyspace: string, keys: readonly KeyName[]): Promise<number> {
  let deleted = 0;
  for (const piece of inPieces(keys)) deleted += (await runCommand(["DEL", ...piece], keyspace)) as number;
  return deleted;
}

/** Undefined for a key that no path can name: browsers rewrite `.` and `..`, and other bytes than UTF-8 have no form. */
function pathOf(keyspace: string, key: KeyName): string | undefined {
  if (!isText(key) || key.split("/").some((part) => part === "." || part === "..")) return undefined;
  return `keyspaces/${encodeURIComponent(keyspace)}/kv/${encodeURIComponent(key)}`;
}

async function readByCommand(keyspace: string, key: KeyName): Promise<Stored | undefined> {
  const reply = await runCommand(["KV.GET", key], keyspace);
  if (reply === null) return undefined;
  const [type, version, expiresAtMs, value] = reply as [string, number, number, KeyName];
  // Only the node can say how far off that moment is: the browser's clock may differ from its own.
  const ttlMs = expiresAtMs === 0 ? NO_EXPIRY : Number(await runCommand(["PTTL", key], keyspace));
  if (ttlMs === NO_KEY) return undefined;
  return {
    type: checkType(type),
    version,
    bytes: isText(value) ? encode(value) : fromBase64(value.base64),
    ttlSeconds: ttlMs === NO_EXPIRY ? undefined : ttlMs / 1000,
  };
}

// --- Listings ---

export interface KeyPage {
  readonly keys: readonly KeyName[];
  /** As folders: what keys begin with, up to the next colon. */
  readonly groups: readonly KeyName[];
  readonly cursor: string | null;
}

const named = (base64: string): KeyName => ({ base64 });

/** One page of what begins with `prefix`; in folders where there is a `delimiter`. */
export async function listKeys(
  keyspace: string,
  prefix: string,
  options: { readonly cursor?: string | null; readonly limit?: number; readonly delimiter?: string },
): Promise<KeyPage> {
  const { cursor, limit = 100, delimiter } = options;
  const query = new URLSearchParams({ prefix, limit: String(limit) });
  if (cursor) query.set("cursor", cursor);
  if (delimiter !== undefined) query.set("delimiter", delimiter);
  const answer = await getJson<ListAnswer>(`keyspaces/${encodeURIComponent(keyspace)}/kv?${query}`);
  const { keys, keysBase64 = [], prefixes = [], prefixesBase64 = [] } = answer;
  return {
    keys: [...keys, ...keysBase64.map(named)],
    groups: [...prefixes, ...prefixesBase64.map(named)],
    cursor: answer.cursor,
  };
}

export interface FoundKey {
  readonly key: KeyName;
  readonly type: string;
  readonly sizeBytes: number;
  readonly ttlSeconds: number | undefined;
}

/** What there is to say of each; those that have gone meanwhile are left out. */
export async function describeKeys(keyspace: string, keys: readonly KeyName[]): Promise<readonly FoundKey[]> {
  const commands = keys.flatMap((key) => [
    ["TYPE", key],
    ["MEMORY", "USAGE", key],
    ["PTTL", key],
  ]);
  const replies = await runCommands(commands, keyspace);
  return keys.flatMap((key, i) => {
    const [type, sizeBytes, ttlMs] = replies.slice(3 * i) as [string, number | null, number];
    if (sizeBytes === null || ttlMs === NO_KEY) return [];
    return [{ key, type, sizeBytes, ttlSeconds: ttlMs < 0 ? undefined : ttlMs / 1000 }];
  });
}
