/** What the HTTP parser cannot read ends its connection, with an answer that says why. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { TLS_HANDSHAKE } from "../tls/client-tls.js";
import { HANDSHAKE_FAILURE, type MissingCertificate } from "../tls/no-certificate.js";
import { fromParserError, toRawResponse } from "./errors.js";

type ParserError = NodeJS.ErrnoException & { reason?: string; rawPacket?: unknown };

/** It is carried out before the body that it announces has come, so a refusal must not stand for its answer. */
const needsNoBody = ({ method, headers }: IncomingMessage): boolean =>
  method === "DELETE" && headers["transfer-encoding"] === undefined;

export class UnreadableRequests {
  readonly #missingCertificate: MissingCertificate | undefined;
  /** Earlier requests are still being answered on these. */
  readonly #waiting = new WeakSet<Socket>();

  constructor(missingCertificate: MissingCertificate | undefined) {
    this.#missingCertificate = missingCertificate;
  }

  refuse(error: ParserError, socket: Socket): void {
    if (!socket.writable || error.code === "ECONNRESET") socket.destroy();
    else if (!this.#waiting.has(socket)) this.#answerInTurn(error, socket);
  }

  /** The refusal waits for the answers to earlier requests: sent sooner, it would read as the answer to one of them. */
  #answerInTurn(error: ParserError, socket: Socket): void {
    const answering = (socket as Socket & { _httpMessage?: ServerResponse | null })._httpMessage ?? undefined;
    const isBehindOthers = answering !== undefined && (answering.req.complete || needsNoBody(answering.req));
    // A timeout cannot wait: the client may not be reading at all, or its request may yet come whole. Earlier answers are lost.
    if (isBehindOthers && error.code === "ERR_HTTP_REQUEST_TIMEOUT") socket.destroy();
    else if (isBehindOthers) {
      this.#waiting.add(socket);
      answering.once("close", () => {
        this.#waiting.delete(socket);
        if (answering.req.complete) this.refuse(error, socket);
        else socket.end();
      });
    } else if (answering?.headersSent === true) socket.destroy();
    else if (error.rawPacket instanceof Uint8Array && error.rawPacket[0] === TLS_HANDSHAKE) {
      this.#missingCertificate?.onHello(socket.remoteAddress);
      socket.end(HANDSHAKE_FAILURE);
    } else {
      socket.end(toRawResponse(fromParserError(error.code, error.reason)));
      // The parser would go on, and carry out what has been refused. Nor would another timeout end a silent client.
      if (error.code === "ERR_HTTP_REQUEST_TIMEOUT") socket.destroySoon();
    }
  }
}
