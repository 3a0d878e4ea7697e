/**
 * `/`: what this is, how this node does, and where to go on. A page for browsers, a few lines for curl, JSON for
 * programs.
 */
import { preferredType } from "../accept.js";
import { frontPageSchema } from "../schemas/node-schemas.js";
import { type App, type HttpServices, queryOf, urlOf } from "../services.js";
import { FRONT_PAGE_POLICY, renderFrontPage } from "./front-page-html.js";
import { describeNodes, describeState, type Front, frontOf, LINKS } from "./front-state.js";

export function registerFrontPage(app: App, { database }: HttpServices): void {
  app.get("/", { schema: frontPageSchema }, (request, reply) => {
    // The router takes `*`, which means the server as a whole (RFC 9112 §3.2.4), for this path.
    if (!urlOf(request.raw).startsWith("/")) {
      reply.callNotFound();
      return reply;
    }
    queryOf(request.raw, []);
    const { host = `localhost:${request.raw.socket.localPort}` } = request.headers;
    const front = frontOf(database.status(), { host, isSecure: request.protocol === "https" });
    reply.header("vary", "accept").header("cache-control", "no-store");
    switch (preferredType(request.headers.accept, ["text/plain", "text/html", "application/json"])) {
      case "text/html":
        return reply
          .header("content-security-policy", FRONT_PAGE_POLICY)
          .type("text/html; charset=utf-8")
          .send(renderFrontPage(front));
      case "application/json": {
        const { nodeId, version, ready } = front;
        const links = LINKS.map(([path]) => path);
        return reply.send({ name: "MinikeyDB", version, nodeId, ready, links });
      }
      case "text/plain":
        return reply.type("text/plain; charset=utf-8").send(renderText(front));
    }
  });
}

function renderText(front: Front): string {
  const width = Math.max(...LINKS.map(([path]) => path.length));
  return [
    `MinikeyDB ${front.version}: a distributed key-value database`,
    `${describeState(front)}, ${describeNodes(front)}`,
    "",
    ...front.commands.map((command) => `  ${command}`),
    "",
    ...LINKS.map(([path, text]) => `  ${path.padEnd(width)}  ${text}`),
    "",
  ].join("\n");
}
