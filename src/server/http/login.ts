/**
 * Who sends a request: `Authorization` with a name and a password (Basic, RFC 7617) or a bearer token (RFC 6750), else the
 * user whose name the client's certificate has, or nobody, who may be the user `default` where that needs no password.
 * Everything but the probes is for those who are somebody.
 */
import type { IncomingMessage } from "node:http";
import type { Principal } from "../../access/access-control.js";
import { noAuth } from "../../access/denied.js";
import { DEFAULT_USER } from "../../access/users-document.js";
import { MinikeyError } from "../../core/errors.js";
import type { ClusterAccess } from "../access/cluster-access.js";
import type { RemoteClients } from "../remote-clients.js";
import type { ClientTls } from "../tls/client-tls.js";

const BASIC = /^basic +([\w+/-]+=*) *$/i;
const BEARER = /^bearer +(\S+) *$/i;

export interface LoginOptions {
  /** The node has found its cluster, and will know its users in a moment. */
  readonly hasCluster: () => boolean;
  /** Knows what clients' certificates say. */
  readonly tls?: Pick<ClientTls, "nameOf"> | undefined;
  readonly remoteClients?: RemoteClients | undefined;
}

export class Logins {
  readonly #access: ClusterAccess;
  readonly #options: LoginOptions;
  readonly #principals = new WeakMap<IncomingMessage, Principal>();

  constructor(access: ClusterAccess, options: LoginOptions) {
    this.#access = access;
    this.#options = options;
  }

  /** Undefined for a request without a login. */
  principalOf(request: IncomingMessage): Principal | undefined {
    return this.#principals.get(request);
  }

  /** The request may know more than the state of the node. */
  isKnown(request: IncomingMessage): boolean {
    return (this.principalOf(request) ?? this.#access.anonymous()) !== undefined;
  }

  /** Calls `done` when it is known who sends the request, with an error where that is nobody. */
  check(request: IncomingMessage, isForProbes: boolean, done: (refused?: MinikeyError) => void): void {
    const { authorization } = request.headers;
    // Probes are answered at once, whoever sends them.
    if (this.#access.areKnown ? authorization === undefined : isForProbes) {
      const refused = this.#tryCertificate(request);
      done(isForProbes ? undefined : refused);
    } else {
      this.#find(request, authorization).then(
        (refused) => done(isForProbes ? undefined : refused),
        (error: unknown) => done(isForProbes ? undefined : (error as MinikeyError)),
      );
    }
  }

  /** For a request without a login of its own. */
  #tryCertificate(request: IncomingMessage): MinikeyError | undefined {
    const name = this.#options.tls?.nameOf(request.socket);
    const principal = name === undefined ? undefined : this.#access.byCertificate(name);
    if (principal !== undefined) {
      this.#principals.set(request, principal);
      return undefined;
    }
    if (this.#access.anonymous() === undefined) return noAuth();
    return this.#refusalOfDefault(request);
  }

  /** The connection may be older than the last change of the users. */
  #refusalOfDefault(request: IncomingMessage): MinikeyError | undefined {
    return this.#options.remoteClients?.refusalOf(request.socket.remoteAddress, true);
  }

  async #find(
    request: IncomingMessage,
    authorization: string | undefined,
  ): Promise<MinikeyError | undefined> {
    if (authorization !== undefined || this.#options.hasCluster()) await this.#access.expectKnown();
    // Without logins here, the header is that of a proxy in front, which has its own.
    if (authorization === undefined || this.#access.hasNoLogins) return this.#tryCertificate(request);
    const principal = await this.#login(request, authorization);
    if (principal === undefined) return new MinikeyError("WRONG_PASSWORD", "wrong user, password or token");
    this.#principals.set(request, principal);
    return principal.user === DEFAULT_USER ? this.#refusalOfDefault(request) : undefined;
  }

  async #login(request: IncomingMessage, authorization: string): Promise<Principal | undefined> {
    const [, token] = BEARER.exec(authorization) ?? [];
    if (token !== undefined) return this.#access.byToken(token);
    const [, encoded = ""] = BASIC.exec(authorization) ?? [];
    const [user = "", ...password] = Buffer.from(encoded, "base64").toString().split(":");
    const from = request.socket.remoteAddress ?? "";
    // As with `AUTH password`.
    const name = user === "" ? DEFAULT_USER : user;
    const principal = await this.#access.authenticate(name, password.join(":"), from);
    if (principal === undefined) {
      this.#access.denials.add({
        reason: "auth",
        context: "toplevel",
        object: "HTTP",
        user: name,
        client: `addr=${from}`,
      });
    }
    return principal;
  }
}
