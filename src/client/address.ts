/**
 * Where a node listens: `host:port`, `[::1]:port`, `host` (port 6380), or a URL as Redis's clients take it:
 * `redis://user:password@host:port/1`, and `rediss://…` for TLS. What a URL holds beyond the address is
 * percent-encoded. Errors never repeat a password, nor what may be one because a sign in it was not encoded.
 */
import { MinikeyError } from "../core/errors.js";

const DEFAULT_PORT = 6380;

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Throws `BAD_REQUEST` for what is not an address. */
export function parseAddress(text: string): Address {
  const match = /^(?:\[(?<six>[0-9a-f:.]+)\]|(?<host>[^\s:/@]+))(?::(?<port>\d{1,5}))?$/i.exec(text.trim());
  const host = match?.groups?.six ?? match?.groups?.host;
  const port = match?.groups?.port === undefined ? DEFAULT_PORT : Number(match.groups.port);
  if (host === undefined || port < 1 || port > 65_535) throw notAnAddress(text);
  return { host, port };
}

export function formatAddress(address: Address): string {
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

export interface ParsedUrl {
  readonly address: Address;
  /** `rediss://`: the node is to be reached by TLS; false when the URL says that it is not; absent without a URL. */
  readonly tls?: boolean;
  readonly username?: string;
  readonly password?: string;
  readonly keyspace?: string;
}

const SCHEME = /^(redis|rediss|minikey):\/\//i;

/** An address in either form. What follows the slash of a URL is the keyspace's number or name. */
export function parseAddressOrUrl(text: string): ParsedUrl {
  const scheme = SCHEME.exec(text.trim())?.[1].toLowerCase();
  if (scheme === undefined) return { address: parseAddress(text) };
  const url = URL.canParse(text) ? new URL(text) : undefined;
  // Of `redis://user:pass/word@host` the standard makes the host "user".
  if (url === undefined || /@/.test(url.pathname + url.search + url.hash)) throw notAnAddress(text);
  const part = (encoded: string): string | undefined => (encoded === "" ? undefined : decode(encoded, text));
  const username = part(url.username);
  const password = part(url.password);
  const keyspace = part(url.pathname.slice(1));
  return {
    address: parseAddress(url.port === "" ? url.hostname : `${url.hostname}:${url.port}`),
    tls: scheme === "rediss",
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password }),
    ...(keyspace === undefined ? {} : { keyspace }),
  };
}

function decode(encoded: string, url: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    throw notAnAddress(url);
  }
}

function notAnAddress(text: string): MinikeyError {
  const at = text.lastIndexOf("@");
  if (at >= 0) {
    const expected =
      "expected redis://user:password@host:port, with signs such as @ / # % and , as %40 %2F %23 %25 %2C";
    return new MinikeyError("BAD_REQUEST", `not an address: "…${text.slice(at)}" (${expected})`);
  }
  // A URL that was cut at a comma in its password ends with the first part of it.
  const shown = SCHEME.test(text) ? text.replace(/:(?!\/\/).*$/, ":…") : text;
  return new MinikeyError("BAD_REQUEST", `not an address: ${JSON.stringify(shown)} (expected host:port)`);
}
