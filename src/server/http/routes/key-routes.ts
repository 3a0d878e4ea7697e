/**
 * `/kv` and `/keyspaces/{name}/kv`: one key's value, and keys in order.
 *
 * A value on this side is JSON: a string is bytes (its UTF-8), anything else a document, kept as the text that
 * was sent without its whitespace; with a `type`, hashes, lists and sets are JSON, too. Bytes that are no text go as base64, or raw both ways as
 * `application/octet-stream`. docs/http.md is the user's view of all this.
 */
import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import type { Reply } from "../../../commands/reply.js";
import type { Word } from "../../../commands/words.js";
import { asBytes, type Key, latin1ToBytes, utf8ToBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { isCollection, type ValueType } from "../../../core/value-types.js";
import { OCTETS, prefersOctets, readValue } from "../bodies/body-values.js";
import { renderValue, type StoredValue, toBase64 } from "../bodies/stored-value.js";
import {
  entityTag,
  hasAlready,
  matchesStrongly,
  preconditionsOf,
  type WriteCondition,
  writePreconditionsOf,
} from "../conditions.js";
import { type Answer, type Exchange, type Headers, throughRouter } from "../exchange.js";
import { bytesOf, itemsOf, JSON_TYPE } from "../replies.js";
import { deleteKeySchema, getKeySchema, listKeysSchema, putKeySchema } from "../schemas/schemas.js";
import { type App, ask, type HttpServices, keyspaceOf, queryOf, urlOf } from "../services.js";
import { pathAfterSlash, percentDecode } from "../text.js";
import { preconditionFailed, writeWhen } from "./conditional-write.js";
import { type ListKeys, listGroups } from "./grouped-listing.js";
import { readContext, writeContext } from "./levels.js";

const LIST_LIMIT_DEFAULT = 100;
const LIST_LIMIT_MAX = 1000;
/** Without these, each character is one byte of the key. */
const NEEDS_DECODING = /[^ -$&-~]/;

export function registerKeyRoutes(app: App, services: HttpServices): void {
  for (const named of [false, true]) {
    const routes = new KeyRoutes(services, named);
    const base = named ? "/keyspaces/:keyspace/kv" : "/kv";
    app.get(base, { schema: listKeysSchema(named) }, throughRouter(routes.list));
    app.get(`${base}/*`, { schema: getKeySchema(named) }, throughRouter(routes.get));
    app.put(`${base}/*`, { schema: putKeySchema(named) }, throughRouter(routes.put));
    app.delete(`${base}/*`, { schema: deleteKeySchema(named) }, throughRouter(routes.delete));
  }
}

/** Handlers, each a property: they are handed out without their object. */
export class KeyRoutes {
  readonly #services: HttpServices;
  readonly #named: boolean;

  constructor(services: HttpServices, named: boolean) {
    this.#services = services;
    this.#named = named;
  }

  readonly get = async (exchange: Exchange): Promise<Answer["body"]> => {
    const { request } = exchange;
    const query = queryOf(request, ["consistency"]);
    const key = this.#key(request);
    const { ifMatch, ifNoneMatch } = preconditionsOf(request.headers);
    const context = readContext(keyspaceOf(this.#services, request, this.#named), query.get("consistency"));
    const answer = await ask(this.#services, request, context, ["KV.GET", key]);
    if (answer === null) throw new MinikeyError("NOT_FOUND", "Key not found");
    const found = toStored(answer);
    const { type, version, expiresAtMs, value } = found;
    this.#services.held.open(exchange.response).add(value.length);

    const wantsRaw = prefersOctets(request.headers.accept);
    // The bytes of a collection are the database's own.
    const isRaw = wantsRaw && !isCollection(type);
    const tag = entityTag(version, isRaw);
    const headers: Headers = { etag: tag, "cache-control": "no-cache", vary: "accept" };
    exchange.headers = headers;
    if (!matchesStrongly(ifMatch, version)) throw preconditionFailed(version);
    if (hasAlready(ifNoneMatch, tag)) {
      exchange.status = 304;
      return undefined;
    }

    const ttlSeconds =
      expiresAtMs === 0 ? undefined : Math.max(0, expiresAtMs - this.#services.database.nowMs()) / 1000;
    if (wantsRaw) headers["minikey-type"] = type;
    if (isRaw) {
      if (ttlSeconds !== undefined) headers["minikey-ttl"] = String(ttlSeconds);
      headers["content-type"] = OCTETS;
      return value;
    }
    headers["content-type"] = JSON_TYPE;
    return renderValue(found, ttlSeconds);
  };

  readonly put = async (exchange: Exchange): Promise<Answer["body"]> => {
    const { request } = exchange;
    const query = queryOf(request, ["consistency", "ttl"]);
    const key = this.#key(request);
    const keyspace = keyspaceOf(this.#services, request, this.#named);
    const context = writeContext(keyspace, query.get("consistency"));
    const preconditions = writePreconditionsOf(request.headers);
    const { type, value, ttlSeconds, isRaw } = await readValue(exchange, this.#services, query.get("ttl"));
    const expiry = ttlSeconds === undefined ? "0" : `+${Math.ceil(ttlSeconds * 1000)}`;
    const write = ({ mode, version: expected }: WriteCondition): Promise<Reply> => {
      const terms = [key, type, mode, String(expected), expiry];
      const command = isCollection(type) ? ["KV.FILL", ...terms, "0", value] : ["KV.PUT", ...terms, value];
      return ask(this.#services, request, context, command);
    };
    const stored = await writeWhen(this.#services, { request, keyspace, context, key, preconditions, write });
    const [created, version] = itemsOf(stored) as [number, number];
    exchange.status = created === 1 ? 201 : 200;
    exchange.headers = { etag: entityTag(version, isRaw), "content-type": JSON_TYPE };
    return JSON.stringify({ status: created === 1 ? "created" : "updated", version });
  };

  readonly delete = async (exchange: Exchange): Promise<Answer["body"]> => {
    const { request } = exchange;
    const query = queryOf(request, ["consistency"]);
    const key = this.#key(request);
    const keyspace = keyspaceOf(this.#services, request, this.#named);
    const context = writeContext(keyspace, query.get("consistency"));
    const preconditions = writePreconditionsOf(request.headers);
    if (preconditions.ifNoneMatch !== undefined) {
      throw new MinikeyError("BAD_REQUEST", "If-None-Match: a delete takes If-Match only");
    }
    // What is missing cannot be deleted anyway: 404 comes before any condition (RFC 9110 §13.2.1).
    const write = ({ version }: WriteCondition): Promise<Reply> =>
      ask(this.#services, request, context, ["KV.DELETE", key, String(version)]);
    const wanted = { request, keyspace, context, key, preconditions, write, ofMissing: 0 };
    const deleted = await writeWhen(this.#services, wanted);
    if (deleted === 0) throw new MinikeyError("NOT_FOUND", "Key not found");
    exchange.headers = { "content-type": JSON_TYPE };
    return JSON.stringify({ status: "deleted" });
  };

  readonly list = async (exchange: Exchange): Promise<Answer["body"]> => {
    const { request } = exchange;
    const query = queryOf(request, ["prefix", "limit", "cursor", "delimiter", "consistency"]);
    const context = readContext(keyspaceOf(this.#services, request, this.#named), query.get("consistency"));
    const prefix = utf8ToBytes(query.get("prefix") ?? "");
    const limit = listLimit(query.get("limit"));
    const after = cursorKey(query.get("cursor"));
    const list: ListKeys = async (from, count) => {
      const words = ["KV.LIST", prefix, latin1ToBytes(from), String(count)];
      const [found, more] = itemsOf(await ask(this.#services, request, context, words));
      return { keys: itemsOf(found).map((item) => bytesOf(item).latin1Slice()), hasMore: more === 1 };
    };
    exchange.headers = { "content-type": JSON_TYPE };
    const delimiter = query.get("delimiter");
    if (delimiter === "") throw new MinikeyError("BAD_REQUEST", "delimiter: expected at least one character");
    if (delimiter !== undefined) {
      const options = { prefix: prefix.latin1Slice(), after, limit };
      const page = await listGroups(list, { ...options, delimiter: utf8ToBytes(delimiter).latin1Slice() });
      const groups = namesOf(page.groups, "prefixes");
      return JSON.stringify({ ...namesOf(page.keys, "keys"), ...groups, cursor: cursorAt(page.after) });
    }
    const { keys, hasMore } = await list(after, limit);
    return JSON.stringify({ ...namesOf(keys, "keys"), cursor: cursorAt(hasMore ? keys.at(-1) : undefined) });
  };

  /** The key in the path: everything after `/kv/`, so that `/` needs no encoding. */
  #key(request: IncomingMessage): Word {
    const encoded = pathAfterSlash(urlOf(request), this.#named ? 4 : 2);
    const key = NEEDS_DECODING.test(encoded) ? percentDecode(encoded, "the key") : encoded;
    const { keyBytesMax } = this.#services.limits;
    if (key.length === 0) throw new MinikeyError("KEY_EMPTY", "the key is empty");
    if (key.length > keyBytesMax) {
      throw new MinikeyError(
        "KEY_TOO_LARGE",
        `the key is ${key.length} bytes; at most ${keyBytesMax} are allowed`,
      );
    }
    return key;
  }
}

function toStored(reply: Reply): StoredValue {
  const [type, version, expiresAtMs, value] = itemsOf(reply) as [Reply, number, number, Reply];
  const name = typeof type === "string" ? type : bytesOf(type).latin1Slice();
  return { type: name as ValueType, version, expiresAtMs, value: bytesOf(value) };
}

function listLimit(text: string | undefined): number {
  if (text === undefined) return LIST_LIMIT_DEFAULT;
  const limit = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (limit < 1 || limit > LIST_LIMIT_MAX) {
    const got = JSON.stringify(text);
    throw new MinikeyError("BAD_REQUEST", `limit: expected 1 to ${LIST_LIMIT_MAX}, got ${got}`);
  }
  return limit;
}

/** Those that are UTF-8 as `what`, and the others, if there are any, as `whatBase64`. */
function namesOf(names: readonly Key[], what: string): Readonly<Record<string, readonly string[]>> {
  const bytes = names.map(latin1ToBytes);
  const others = bytes.filter((name) => !isUtf8(name)).map((name) => toBase64(name));
  const texts = bytes.filter((name) => isUtf8(name)).map((name) => name.utf8Slice());
  return { [what]: texts, ...(others.length === 0 ? {} : { [`${what}Base64`]: others }) };
}

const cursorAt = (after: Key | undefined): string | null =>
  after === undefined ? null : toBase64(latin1ToBytes(after), "base64url");

/** The key that the listing goes on after; empty for the start. */
function cursorKey(cursor: string | undefined): Key {
  const key = asBytes(Buffer.from(cursor ?? "", "base64url"));
  if (cursor !== undefined && toBase64(key, "base64url") !== cursor) {
    throw new MinikeyError("BAD_REQUEST", "cursor: expected one from an earlier answer");
  }
  return key.latin1Slice();
}
