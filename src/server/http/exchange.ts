/**
 * One request and its answer, in Node.js's own terms: what a route does is the same whether the router found it
 * (`throughRouter`) or the request took the short way past it (`short-way.ts`).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Readable } from "node:stream";
import type { FastifyReply, FastifyRequest } from "fastify";

/** By lower-case names; a list has a line each. */
export type Headers = Record<string, string | string[]>;

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  /** Undefined for an answer without a body. */
  readonly body: string | Uint8Array | undefined;
}

/** What a handler has said of the answer so far; an error's answer keeps the headers. */
export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  status = 200;
  headers: Headers = {};

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.request = request;
    this.response = response;
  }
}

/** Resolves with the body. */
export type Handler = (exchange: Exchange) => Promise<Answer["body"]>;

/** `handle` as the router's framework calls it. That also sends a stream, as fast as the client takes it. */
export const throughRouter =
  (handle: (exchange: Exchange) => Promise<Answer["body"] | Readable>) =>
  async (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
    const exchange = new Exchange(request.raw, reply.raw);
    try {
      const body = await handle(exchange);
      return reply.code(exchange.status).headers(exchange.headers).send(body);
    } catch (error) {
      void reply.headers(exchange.headers);
      throw error;
    }
  };
