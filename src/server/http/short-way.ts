/**
 * The short way of the most common requests, `GET`, `PUT` and `DELETE` of `/kv/{key}`: to the same handlers past the
 * router, whose framework costs more than the handlers do. What the framework would look at more closely (other
 * characters in the path, other media types, a body where none belongs) is left to it.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Logger } from "../../ports/logger.js";
import type { Entrance } from "./entrance.js";
import { answerFailure } from "./errors.js";
import { type Answer, Exchange, type Handler } from "./exchange.js";
import { KeyRoutes } from "./routes/key-routes.js";
import type { HttpServices } from "./services.js";

/** One that the router takes as it is; of the percent-encoded characters only those of ASCII. */
const PLAIN_KEY_PATH = /^\/kv\/(?:[\w.~!$&'()*+,:=@/-]|%[2-7][\dA-Fa-f])+(?:\?|$)/;
const PLAIN_MEDIA_TYPE = /^application\/(?:json|octet-stream)(?:; ?charset=utf-8)?$/i;

export function openShortWay(
  server: Server,
  services: HttpServices,
  entrance: Entrance,
  logger: Logger,
): void {
  const routes = new KeyRoutes(services, false);
  const router = server.listeners("request");
  server.removeAllListeners("request");
  server.on("request", (request: IncomingMessage, response: ServerResponse) => {
    const handler = PLAIN_KEY_PATH.test(request.url ?? "") ? handlerOf(routes, request) : undefined;
    if (handler === undefined) {
      for (const listener of router) listener.call(server, request, response);
    } else serve(new Exchange(request, response), handler, entrance, logger);
  });
}

function handlerOf(routes: KeyRoutes, { method = "", headers }: IncomingMessage): Handler | undefined {
  const type = headers["content-type"];
  switch (method) {
    case "GET":
      return routes.get;
    case "PUT":
      return type !== undefined && PLAIN_MEDIA_TYPE.test(type) ? routes.put : undefined;
    case "DELETE": {
      const hasBody = headers["content-length"] !== undefined || headers["transfer-encoding"] !== undefined;
      return type === undefined && !hasBody ? routes.delete : undefined;
    }
    default:
      return undefined;
  }
}

function serve(exchange: Exchange, handler: Handler, entrance: Entrance, logger: Logger): void {
  const { request, response } = exchange;
  const send = (answer: Answer): void => write(response, entrance.complete(request, answer));
  const fail = (error: unknown): void => {
    const { status, headers, body } = answerFailure(error, request, logger);
    send({ status, headers: { ...exchange.headers, ...headers }, body });
  };
  entrance.enter(request, response, false, (refused) => {
    if (refused !== undefined) fail(refused);
    else {
      handler(exchange).then(
        (body) => send({ status: exchange.status, headers: exchange.headers, body }),
        fail,
      );
    }
  });
}

function write(response: ServerResponse, { status, headers, body }: Answer): void {
  if (body !== undefined) headers["content-length"] = String(Buffer.byteLength(body));
  response.writeHead(status, headers).end(body);
}
