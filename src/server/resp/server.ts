/** The RESP server: the port that it listens on, whose connections `Connections` has. */
import { createServer, type Server, type Socket } from "node:net";
import { toAddress } from "../../core/address.js";
import { asBytes, type Bytes } from "../../core/bytes.js";
import type { Database } from "../../node/protocol/database.js";
import { ACCEPTED_SOCKET_OPTIONS, LISTEN_BACKLOG } from "../../platform/tcp-options.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { ClusterAccess } from "../access/cluster-access.js";
import { type ClientLimit, Refusals, tooManyClients } from "../client-limit.js";
import { toListenError } from "../listen-error.js";
import type { Measures } from "../metrics/measures.js";
import type { RemoteClients } from "../remote-clients.js";
import { type ClientTls, TLS_HANDSHAKE } from "../tls/client-tls.js";
import { HANDSHAKE_FAILURE, MissingCertificate } from "../tls/no-certificate.js";
import type { Connection } from "./connection.js";
import { Connections, type RespLimits } from "./connections.js";
import { type OnInput, readIntoSharedBuffer } from "./socket.js";

export type { RespLimits } from "./connections.js";

export interface RespServerOptions {
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
  readonly database: Database;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly limits: RespLimits;
  /** As `ConnectionsOptions` has it. */
  readonly access?: ClusterAccess;
  readonly clientLimit?: ClientLimit;
  readonly measures?: Measures;
  readonly clusterMasters?: "one" | "leaders";
  readonly subscriberCounts?: "cluster" | "node";
  /** Undefined for a node without a certificate. */
  readonly tls?: ClientTls | undefined;
  /** All may come in by default. */
  readonly remoteClients?: RemoteClients;
}

export interface RespServer {
  readonly port: number;
  readonly connections: Connections;
  /** Takes no more connections, and lets clients go while they are still answered. Before `stop`, or not at all. */
  leave(): Promise<void>;
  /** Takes no more connections and commands, answers those taken, and closes. */
  stop(): Promise<void>;
}

/** Rejects with `MinikeyError` `PORT_IN_USE` or `BAD_CONFIG`, or with the operating system's error. */
export async function startRespServer(options: RespServerOptions): Promise<RespServer> {
  const server = new RespListener(options);
  await server.listen();
  return server;
}

class RespListener implements RespServer {
  readonly #options: RespServerOptions;
  readonly connections: Connections;
  readonly #server: Server;
  readonly #refusals: Refusals;
  readonly #missingCertificate: MissingCertificate;

  constructor(options: RespServerOptions) {
    this.#options = options;
    this.#refusals = new Refusals(options.clock);
    this.#missingCertificate = new MissingCertificate(options.logger);
    this.connections = new Connections({ ...options, port: () => this.port });
    this.#server = createServer(
      { ...ACCEPTED_SOCKET_OPTIONS, allowHalfOpen: true, pauseOnConnect: true },
      (socket) => this.#onConnection(socket),
    );
  }

  async listen(): Promise<void> {
    const { host, port, logger } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", (error) => {
        reject(toListenError(error, "RESP", "--resp-port", host, port));
      });
      this.#server.listen({ host, port, backlog: LISTEN_BACKLOG }, resolve);
    });
    this.connections.start();
    this.#server.removeAllListeners("error");
    this.#server.on("error", (error) => logger.error("RESP server failed", { error: error.message }));
  }

  get port(): number {
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : this.#options.port;
  }

  async leave(): Promise<void> {
    this.#server.close();
    await this.connections.leave();
  }

  async stop(): Promise<void> {
    this.#server.close();
    await this.connections.stop();
  }

  #onConnection(accepted: Socket): void {
    const { remoteAddress } = accepted;
    const ends = {
      remote: endOf(remoteAddress, accepted.remotePort),
      local: endOf(accepted.localAddress, accepted.localPort),
    };
    const connection: Connection | undefined = this.connections.tryOpen(ends, (buffer, start, onInput) => {
      let take: OnInput = (bytes, from, to) => {
        take = onInput;
        if (bytes[from] === TLS_HANDSHAKE) {
          this.#startTls(connection!, socket, bytes.subarray(from, to), onInput);
          return;
        }
        const refusal = this.#options.remoteClients?.refusalOf(remoteAddress, false);
        if (refusal === undefined) onInput(bytes, from, to);
        else connection!.end(refusal);
      };
      const socket = readIntoSharedBuffer(accepted, buffer, start, (bytes, from, to) =>
        take(bytes, from, to),
      );
      return socket;
    });
    if (connection !== undefined) return;
    this.#refusals.refuse(accepted, `-${tooManyClients().toRespText()}\r\n`);
  }

  /** `begun` is the start of a handshake. */
  #startTls(connection: Connection, socket: Socket, begun: Bytes, onInput: OnInput): void {
    const { tls } = this.#options;
    if (tls === undefined) {
      this.#missingCertificate.onHello(connection.session.remoteAddress);
      socket.write(HANDSHAKE_FAILURE);
      connection.finish();
      return;
    }
    socket.pause();
    // The buffer is every socket's.
    tls.accept(socket, Uint8Array.from(begun), (secure, certificate) => {
      const { remoteAddress } = secure;
      const refusal = certificate.refusal ?? this.#options.remoteClients?.refusalOf(remoteAddress, true);
      secure.on("data", (chunk: Uint8Array) => onInput(asBytes(chunk), 0, chunk.length));
      connection.useSocket(secure);
      const { name } = certificate;
      if (name !== undefined) this.#logIn(connection, name);
      if (refusal !== undefined) connection.end(refusal);
    });
  }

  /** By a certificate. As with passwords, what this node remembers of the users may be old until it has asked. */
  #logIn({ session }: Connection, name: string): void {
    const { access } = this.connections;
    const logIn = (): void => {
      session.principal ??= access.byCertificate(name);
    };
    if (access.areKnown) logIn();
    else access.whenKnown().then(logIn, logIn);
  }
}

/** A socket for both families has IPv4 addresses in IPv6's clothes. Without an address, the client has gone. */
const endOf = (host = "?", port = 0): string => toAddress(host.replace(/^::ffff:(?=[\d.]+$)/i, ""), port);
