/**
 * etcd's JSON gateway: every call of its API as a POST (https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/). Bytes are
 * base64 there, 64-bit numbers are texts, and fields that are 0 or empty are left out.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { ExitError, usageError } from "../../failure.js";

const ETCD_PORT = "2379";
const RETRY_AFTER_MS = 250;
/** gRPC's codes (https://grpc.github.io/grpc/core/md_doc_statuscodes.html) that another attempt may get over. */
const TRANSIENT = new Set([4, 8, 14]);

/** An answer that etcd gave, and that is none of those that pass. */
export class EtcdError extends Error {
  readonly grpcCode: number;

  constructor(message: string, grpcCode: number) {
    super(message);
    this.grpcCode = grpcCode;
  }

  /** The revision that was asked for is not kept any more. */
  get isCompacted(): boolean {
    return /has been compacted/.test(this.message);
  }

  get isLogin(): boolean {
    return this.grpcCode === 16 || /invalid auth token/.test(this.message);
  }
}

/** The answer has more bytes than may be; the call was given up. */
export class TooMuch extends Error {}

export type Fields = Readonly<Record<string, unknown>>;

export class EtcdGateway {
  /** For messages. */
  readonly name: string;
  readonly #base: string;
  readonly #login: Fields | undefined;
  readonly #timeoutMs: number;
  #token: string | undefined;

  /** @param text `http://user:password@host:port`, `https://…`, or `etcd://…` for the first */
  constructor(text: string, timeoutMs: number) {
    const url = URL.canParse(text) ? new URL(text.replace(/^etcd:/i, "http:")) : undefined;
    if (
      url === undefined ||
      !/^https?:$/.test(url.protocol) ||
      url.hostname === "" ||
      /@/.test(url.pathname)
    ) {
      throw usageError("expected the address of an etcd, as http://host:2379");
    }
    const hasPort = /^\w+:\/\/(?:[^/]*@)?(?:\[[^\]]*\]|[^:/]*):\d+/.test(text);
    if (!hasPort) url.port = ETCD_PORT;
    this.name = url.host;
    this.#base = `${url.protocol}//${url.host}/v3`;
    const password = decoded(url.password) || process.env["MINIKEY_SOURCE_PASSWORD"];
    if (url.username !== "") this.#login = { name: decoded(url.username), password };
    this.#timeoutMs = timeoutMs;
  }

  /** The answer to a call such as `kv/range`. Fails with `EtcdError`, or with one line when nobody answers for long. */
  async call(path: string, body: Fields, bytesMax = Number.POSITIVE_INFINITY): Promise<Fields> {
    const deadlineMs = performance.now() + this.#timeoutMs;
    let isNewLogin = false;
    for (;;) {
      try {
        if (this.#login !== undefined && this.#token === undefined) {
          isNewLogin = true;
          this.#token = String((await this.#post("auth/authenticate", this.#login, bytesMax))["token"]);
        }
        return await this.#post(path, body, bytesMax);
      } catch (error) {
        if (error instanceof TooMuch || error instanceof ExitError) throw error;
        if (error instanceof EtcdError && error.isLogin && this.#login !== undefined && !isNewLogin) {
          // Tokens end.
          this.#token = undefined;
          continue;
        }
        const isLasting = error instanceof EtcdError && !TRANSIENT.has(error.grpcCode);
        if (isLasting) throw error;
        if (performance.now() >= deadlineMs) throw new ExitError(`${this.name}: ${reasonOf(error)}`);
      }
      await sleep(RETRY_AFTER_MS);
    }
  }

  async #post(path: string, body: Fields, bytesMax: number): Promise<Fields> {
    const response = await fetch(`${this.#base}/${path}`, {
      method: "POST",
      headers: this.#token === undefined ? {} : { authorization: this.#token },
      body: JSON.stringify(body),
      // Where it leads, the login is not meant for.
      redirect: "error",
      signal: AbortSignal.timeout(this.#timeoutMs),
    });
    const answer = parsed(await textOf(response, bytesMax));
    if (response.ok && answer !== undefined) return answer;
    // A proxy without a server behind it.
    if (answer === undefined && response.status >= 500) throw new Error(`it answers ${response.status}`);
    if (answer === undefined || typeof answer["message"] !== "string") {
      throw new ExitError(
        `${this.name} answers ${response.status} and no JSON of etcd: is it the client port of an etcd 3.4 or later?`,
      );
    }
    throw new EtcdError(answer["message"], Number(answer["code"] ?? 2));
  }
}

/** A part of the login. The error does not repeat it. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw usageError(
      "expected http://user:password@host:port, with signs such as @ / # and % as %40 %2F %23 %25",
    );
  }
}

async function textOf(response: Response, bytesMax: number): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    chunks.push(chunk);
    bytes += chunk.length;
    // Leaving the loop ends the answer.
    if (bytes > bytesMax) throw new TooMuch();
  }
  return Buffer.concat(chunks).toString();
}

function parsed(text: string): Fields | undefined {
  try {
    const answer: unknown = JSON.parse(text);
    return typeof answer === "object" && answer !== null ? (answer as Fields) : undefined;
  } catch {
    return undefined;
  }
}

/** `fetch` says only that it failed, and its cause why. */
function reasonOf(error: unknown): string {
  const { message, cause } = error as Error;
  const { code, message: why } = (cause ?? {}) as NodeJS.ErrnoException;
  if (code === "ECONNREFUSED") return "connection refused";
  return why ?? message;
}
