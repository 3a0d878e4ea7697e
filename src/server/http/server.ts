/**
 * The HTTP server: assembles the routes on Fastify, answers what matches none, and stops without waiting for
 * idle clients. Fastify routes and serialises; parsing and checking of requests is this folder's own.
 *
 * Fastify is loaded by the first `startHttpServer`, so that a process without HTTP never pays for it. No request
 * logging.
 */

import { type AddressInfo, type Socket, Server as SocketServer } from "node:net";
import type { FastifyError, FastifyReply, FastifyRequest, FastifyServerOptions } from "fastify";
import { DEFAULT_VALUE_BYTES_MAX } from "../../commands/check.js";
import { KEY_BYTES_MAX } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Database } from "../../node/protocol/database.js";
import { ACCEPTED_SOCKET_OPTIONS, LISTEN_BACKLOG } from "../../platform/tcp-options.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { ClusterAccess } from "../access/cluster-access.js";
import { accessTo } from "../access-to.js";
import { type ClientLimit, Refusals } from "../client-limit.js";
import { toListenError } from "../listen-error.js";
import { Measures } from "../metrics/measures.js";
import type { RemoteClients } from "../remote-clients.js";
import { Connections as RespConnections } from "../resp/connections.js";
import type { ClientTls } from "../tls/client-tls.js";
import { MissingCertificate } from "../tls/no-certificate.js";
import { admitClients } from "./admit-clients.js";
import { HeldBytes, skipBody } from "./bodies/body.js";
import { BrowserGuard } from "./browser-guard.js";
import { Connections } from "./connections.js";
import { AllowedOrigins } from "./cross-origin.js";
import { Entrance } from "./entrance.js";
import { answerFailure, toAnswer, toMinikeyError } from "./errors.js";
import type { Answer, Headers } from "./exchange.js";
import { Logins } from "./login.js";
import { allowedMethodsBy, type DeclaredRoute } from "./methods.js";
import { registerDashboard } from "./pages/dashboard.js";
import { registerFrontPage } from "./pages/front-page.js";
import { registerOpenApi } from "./pages/openapi.js";
import { PROBE_ROUTES, registerClusterRoutes } from "./routes/cluster-routes.js";
import { registerCommandRoute } from "./routes/command-route.js";
import { registerComputeRoute } from "./routes/compute-route.js";
import { registerKeyRoutes } from "./routes/key-routes.js";
import { awaitNewKeyspaces, registerKeyspaceRoutes } from "./routes/keyspace-routes.js";
import { registerMetricsRoute } from "./routes/metrics-route.js";
import { registerQueryRoutes } from "./routes/query-routes.js";
import { type App, type HttpLimits, type HttpServices, urlOf } from "./services.js";
import { openShortWay } from "./short-way.js";
import { percentDecode } from "./text.js";
import { UnreadableRequests } from "./unreadable-requests.js";

export interface HttpServerOptions {
  /** An IP address or `localhost`. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
  /** By which browsers may call this server, beside addresses and `localhost`. */
  readonly names: readonly string[];
  /** Of pages elsewhere that may use this server: `https://app.example.com`; none by default. */
  readonly origins?: readonly string[];
  readonly database: Database;
  readonly logger: Logger;
  readonly limits?: Partial<HttpLimits>;
  readonly clock: Clock;
  /** Shared with other servers of the node, and started by whoever made it; by default this server has its own. */
  readonly access?: ClusterAccess;
  /** Shared with other servers of the node; none by default. */
  readonly clientLimit?: ClientLimit;
  /** Shared with other servers of the node; by default this server has its own. */
  readonly measures?: Measures;
  /** Undefined for a node without a certificate. */
  readonly tls?: ClientTls | undefined;
  /** All may come in by default. */
  readonly remoteClients?: RemoteClients;
  /** Of the node's RESP server: they answer commands about it, and know its clients. Without one, there are none. */
  readonly respConnections?: RespConnections | undefined;
}

export interface HttpServer {
  readonly port: number;
  /** All that it answers: for proving that each of them is guarded. */
  readonly routes: readonly DeclaredRoute[];
  /** Takes no more connections, and has clients leave while they are still answered. Before `stop`, or not at all. */
  leave(): Promise<void>;
  /** Takes no new requests, lets those under way finish for a while, closes every connection. */
  stop(): Promise<void>;
}

const LIMITS: HttpLimits = {
  keyBytesMax: KEY_BYTES_MAX,
  valueBytesMax: DEFAULT_VALUE_BYTES_MAX,
  heldBytesMax: 268_435_456,
  pendingRequestsMax: 65_536,
};
/** How long `stop` lets requests under way go on. */
const STOP_GRACE_MS = 3000;
const REQUEST_TIMEOUT_MS = 300_000;
const KEEP_ALIVE_TIMEOUT_MS = 72_000;

/** Rejects with `MinikeyError` `PORT_IN_USE` or `BAD_CONFIG` when the address cannot be had. */
export async function startHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const { host, port, names, database, logger, clock, clientLimit: limit } = options;
  const limits = { ...LIMITS, ...options.limits };
  const origins = new AllowedOrigins(options.origins ?? []);
  const access = options.access ?? accessTo(options);
  const hasCluster = () => database.status().epoch > 0;
  if (options.access === undefined) access.start(hasCluster);
  const guard = new BrowserGuard(names, origins);
  const logins = new Logins(access, { ...options, hasCluster });
  const held = new HeldBytes(limits.heldBytesMax);
  const measures = options.measures ?? new Measures(clock);
  const { requests } = measures;
  const services: HttpServices = { access, logins, database, limits, held, guard, requests, clock };
  const respConnections =
    options.respConnections ?? new RespConnections({ ...options, access, limits, measures, port: () => 0 });
  const app = await createApp(new MissingCertificate(logger));
  const connections = new Connections(app.server, clock);
  app.server.on("connection", (socket: Socket) => measures.http.onConnection(socket));
  const { tls, remoteClients } = options;
  const admission = { limit, tls, remoteClients, refusals: new Refusals(clock) };
  const closeEntering = admitClients(app.server, admission);
  const entrance = new Entrance({ guard, origins, connections, logins, measures: measures.http });
  openShortWay(app.server, services, entrance, logger);
  routeThrough(app, entrance, logger);
  awaitNewKeyspaces(app, services);
  const routes = collectRoutes(app);
  refuseUnmatched(app, routes);
  const declareRoutes = (on: App): void => {
    registerFrontPage(on, services);
    registerKeyRoutes(on, services);
    registerQueryRoutes(on, services);
    registerComputeRoute(on, services);
    registerCommandRoute(on, services, respConnections);
    registerKeyspaceRoutes(on, services);
    registerClusterRoutes(on, services);
    registerMetricsRoute(on, services, measures);
  };
  registerOpenApi(app, {
    version: database.status().version,
    makeApp: async () => await createApp(),
    declareRoutes,
  });
  registerDashboard(app);
  declareRoutes(app);
  try {
    await app.listen({ host, port, backlog: LISTEN_BACKLOG });
  } catch (error) {
    await app.close();
    throw toListenError(error, "HTTP", "--http-port", host, port);
  }
  app.server.on("error", (error) => logger.error("HTTP server failed", { error: error.message }));
  return {
    port: (app.server.address() as AddressInfo).port,
    routes,
    async leave() {
      // As `Server` of `node:net` does it: that of HTTP would close connections whose next request may be on its way.
      SocketServer.prototype.close.call(app.server);
      await connections.leave();
    },
    async stop() {
      if (options.access === undefined) access.stop();
      entrance.close();
      await stop(app, { connections, closeEntering }, clock);
    },
  };
}

type Compilers = NonNullable<NonNullable<FastifyServerOptions["schemaController"]>["compilersFactory"]>;

/**
 * Schemas are documentation; bodies are read by the handlers, which know their bounds. Given here, and not by
 * `setValidatorCompiler`, so that Fastify does not load compilers that nobody uses.
 */
const DOCUMENTATION_ONLY: Compilers = {
  // Fastify's types know no validator but Ajv's.
  buildValidator: (() => () => () => true) as unknown as NonNullable<Compilers["buildValidator"]>,
  buildSerializer: () => () => (data: unknown) => JSON.stringify(data),
};

async function createApp(missingCertificate?: MissingCertificate): Promise<App> {
  const { default: fastify } = await import("fastify");
  const unreadable = new UnreadableRequests(missingCertificate);
  const app = fastify({
    logger: false,
    bodyLimit: Number.MAX_SAFE_INTEGER,
    requestTimeout: REQUEST_TIMEOUT_MS,
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
    // Node.js would answer without a body; `Entrance` checks instead.
    http: { ...ACCEPTED_SOCKET_OPTIONS, requireHostHeader: false },
    return503OnClosing: false,
    routerOptions: { maxParamLength: 65_536, querystringParser: () => ({}) },
    schemaController: { compilersFactory: DOCUMENTATION_ONLY },
    rewriteUrl: (request) => withoutOrigin(request.url ?? "/"),
    frameworkErrors: (error, request, reply) => {
      sendAnswer(reply, toAnswer(badUrl(urlOf(request.raw), error), request.method));
    },
    clientErrorHandler: (error, socket) => unreadable.refuse(error, socket),
  });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request, _payload, done) => done(null));
  return app;
}

/** A request line may carry an absolute URL (RFC 9112 §3.2.2). */
const withoutOrigin = (url: string): string =>
  url.startsWith("/") ? url : url.replace(/^https?:\/\/[^/?#]*\/?/i, "/");

/** The router says only that a path is badly encoded; this says where. */
function badUrl(url: string, error: FastifyError): MinikeyError {
  try {
    percentDecode(url.split("?")[0], "the path");
  } catch (named) {
    return toMinikeyError(named);
  }
  return toMinikeyError(error);
}

function sendAnswer(reply: FastifyReply, { status, headers, body }: Answer): void {
  void reply.code(status).headers(headers).send(body);
}

/** Whatever the router takes passes the entrance before and after. */
function routeThrough(app: App, entrance: Entrance, logger: Logger): void {
  app.setErrorHandler((error, request, reply) => {
    sendAnswer(reply, answerFailure(error, request.raw, logger));
  });
  app.addHook("onRequest", (request, reply, done) => {
    entrance.enter(request.raw, reply.raw, isProbe(request), (refused, preflight) => {
      if (preflight === undefined) done(refused);
      else sendAnswer(reply, preflight);
    });
  });
  // A chunk that cannot be read is answered with 400, which says that nothing was done.
  app.addHook("preHandler", ({ raw }, _reply, done) => {
    if (raw.method !== "DELETE" || raw.headers["transfer-encoding"] === undefined) done();
    else skipBody(raw).then(() => done(), done);
  });
  app.addHook("onSend", (request, reply, payload, done) => {
    const given = reply.getHeaders() as Headers;
    const answer = { status: reply.statusCode, headers: given, body: payload as Answer["body"] };
    const { status, headers, body } = entrance.complete(request.raw, answer);
    for (const name of Object.keys(given)) if (!(name in headers)) reply.removeHeader(name);
    reply.code(status).headers(headers);
    done(null, body);
  });
}

const isProbe = (request: FastifyRequest): boolean => PROBE_ROUTES.has(request.routeOptions.url ?? "");

function collectRoutes(app: App): readonly DeclaredRoute[] {
  const routes: DeclaredRoute[] = [];
  app.addHook("onRoute", ({ url, method }) => {
    routes.push({ url, methods: [method].flat() });
  });
  return routes;
}

/** 405 with `Allow` where another method would do, else 404: before any body is looked at. */
function refuseUnmatched(app: App, routes: readonly DeclaredRoute[]): void {
  let allowedMethods: ((path: string) => string[]) | undefined;
  app.setNotFoundHandler((request, reply) => {
    // All routes are declared by now.
    allowedMethods ??= allowedMethodsBy(routes);
    const path = urlOf(request.raw).split("?")[0];
    const allowed = allowedMethods(path);
    if (allowed.length === 0 || allowed.includes(request.method)) {
      const error = new MinikeyError(
        "NOT_FOUND",
        `there is nothing at ${path}: / and /docs say what there is`,
      );
      sendAnswer(reply, toAnswer(error, request.method));
      return;
    }
    const allow = allowed.join(", ");
    reply.header("allow", allow);
    const text = `${request.method} is not allowed here; allowed: ${allow}`;
    sendAnswer(reply, toAnswer(new MinikeyError("METHOD_NOT_ALLOWED", text), request.method));
  });
}

async function stop(
  app: App,
  { connections, closeEntering }: { readonly connections: Connections; closeEntering: () => void },
  clock: Clock,
): Promise<void> {
  const closed = app.close();
  connections.closeIdle();
  closeEntering();
  const cancel = clock.after(STOP_GRACE_MS, () => {
    connections.closeAll();
    closeEntering();
  });
  await closed;
  cancel();
}
