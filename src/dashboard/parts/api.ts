/**
 * What the pages ask of the node that has served them. Addresses are relative to the page, for a proxy may serve it below
 * another path. The browser itself sends the login.
 */
import type { ErrorAnswer } from "../../server/http/schemas/schemas.js";

const home = (): URL => new URL(".", document.baseURI);
const TIMEOUT_MS = 15_000;
const LOGIN_ENDED =
  "Your login has ended, or its password was changed. What you have typed stays: log in with this page in another tab, then go on here.";
const MAY_HAVE_HAPPENED = " It may have happened all the same: look before you repeat it.";

/** The node's refusal, or that it cannot be reached (`code` is `UNREACHABLE`). */
export class RequestError extends Error {
  readonly code: string;
  readonly status: number;

  constructor(text: string, code: string, status: number) {
    super(text);
    this.code = code;
    this.status = status;
  }
}

/** A proxy may refuse, too, and in words of its own. */
type Refusal = Partial<ErrorAnswer>;

/** Throws `RequestError` for every answer that is none, and for 304. */
export async function send(path: string, init: RequestInit = {}): Promise<Response> {
  const signal = init.signal ?? AbortSignal.timeout(TIMEOUT_MS);
  const isRead = init.method === undefined || init.method === "GET";
  const response = await fetch(new URL(path, home()), { ...init, signal }).catch((error: unknown) => {
    const isLate = error instanceof DOMException && error.name === "TimeoutError";
    const said = isLate ? "The node takes too long." : "The node does not answer.";
    throw new RequestError(isRead ? said : `${said}${MAY_HAVE_HAPPENED}`, "UNREACHABLE", 0);
  });
  if (response.ok) return response;
  const refusal = (await response.json().catch(() => ({}))) as Refusal;
  if (response.status === 401) throw new RequestError(LOGIN_ENDED, refusal.code ?? "NO_AUTH", 401);
  const said = refusal.error ?? `The node answered with status ${response.status}.`;
  const unknown = refusal.outcome === "unknown" ? MAY_HAVE_HAPPENED : "";
  throw new RequestError(sentence(said) + unknown, refusal.code ?? "UNKNOWN", response.status);
}

export async function getJson<Answer>(path: string): Promise<Answer> {
  return (await (await send(path)).json()) as Answer;
}

export async function sendJson<Answer>(method: string, path: string, body?: unknown): Promise<Answer> {
  const init = body === undefined ? {} : { headers: JSON_HEADERS, body: JSON.stringify(body) };
  return (await (await send(path, { method, ...init })).json()) as Answer;
}

export const JSON_HEADERS = { "content-type": "application/json" } as const;

/** A word of a command: text, or bytes that are none. */
export type Word = string | number | { readonly base64: string };

export type Reply = string | number | boolean | null | readonly Reply[] | { readonly [name: string]: Reply };

/** The node sends no map of exactly these names as an object: `reply-json.ts`. */
const hasShape = (reply: Reply, ...names: readonly string[]): boolean =>
  typeof reply === "object" &&
  reply !== null &&
  names.every((name) => Object.hasOwn(reply, name)) &&
  Object.keys(reply).length === names.length;

export const isRefusal = (reply: Reply): reply is Pick<ErrorAnswer, "error" | "code"> =>
  hasShape(reply, "error", "code");

export const isBytes = (reply: Reply): reply is { readonly base64: string } => hasShape(reply, "base64");

const commandPath = (keyspace: string | undefined): string =>
  keyspace === undefined ? "command" : `keyspaces/${encodeURIComponent(keyspace)}/command`;

export async function runCommand(words: readonly Word[], keyspace?: string): Promise<Reply> {
  const { reply } = await sendJson<{ reply: Reply }>("POST", commandPath(keyspace), { command: words });
  return reply;
}

/** As {@link runCommand}, for what people type: that it is refused is no failure of the page, which the browser would log. */
export async function tryCommand(words: readonly Word[], keyspace: string): Promise<Reply> {
  const [reply] = await runCommands([words], keyspace);
  if (isRefusal(reply)) throw new RequestError(sentence(reply.error), reply.code, 200);
  return reply;
}

/** Replies in the order of the commands; a refused one is `{error, code}`. */
export async function runCommands(
  commands: readonly (readonly Word[])[],
  keyspace?: string,
): Promise<readonly Reply[]> {
  const all: Reply[] = [];
  for (const piece of inPieces(commands)) {
    const body = { commands: piece };
    const { replies } = await sendJson<{ replies: readonly Reply[] }>("POST", commandPath(keyspace), body);
    all.push(...replies);
  }
  return all;
}

/** `POST /command` takes a megabyte, and a character is up to three bytes. */
const PIECE_CHARACTERS = 300_000;

/** As many at a time as one request takes. */
export function* inPieces<Item>(items: readonly Item[]): Generator<readonly Item[]> {
  let piece: Item[] = [];
  let characters = 0;
  for (const item of items) {
    const length = JSON.stringify(item).length;
    if (piece.length > 0 && characters + length > PIECE_CHARACTERS) {
      yield piece;
      piece = [];
      characters = 0;
    }
    piece.push(item);
    characters += length;
  }
  if (piece.length > 0) yield piece;
}

/** What went wrong, in words. */
export const explain = (error: unknown): string =>
  error instanceof Error ? error.message : "Something went wrong.";

/** Errors of the node begin small and end without a full stop, as command lines want them. */
function sentence(text: string): string {
  const begun = /^[a-z][a-z']*[\s,]/.test(text) ? text[0].toUpperCase() + text.slice(1) : text;
  return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}
