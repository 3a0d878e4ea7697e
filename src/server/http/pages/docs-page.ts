/**
 * `/docs`: the OpenAPI document as a page to read and to try requests on. It is Swagger UI; the page fetches nothing from
 * elsewhere.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import { type App, urlOf } from "../services.js";
import { registerStaticFile } from "../static-files.js";

const STYLES = "swagger-ui.css";
const SCRIPT = "swagger-ui-bundle.js";
const CONTENT_SECURITY_POLICY =
  "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'";

/** Its addresses are relative, for a proxy may serve the page below another path. */
const pageAt = (directory: string): string => `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width">
    <title>MinikeyDB</title>
    <link rel="stylesheet" href="${directory}/static/${STYLES}">
  </head>
  <body>
    <div id="docs"></div>
    <script src="${directory}/static/${SCRIPT}"></script>
    <script src="${directory}/static/start.js"></script>
  </body>
</html>
`;

/** @param documentPath where the server has the OpenAPI document */
const startScript = (documentPath: string): string => `SwaggerUIBundle({
  dom_id: "#docs",
  url: new URL("../..${documentPath}", document.currentScript.src).href,
  deepLinking: true,
  validatorUrl: null,
});
`;

export function registerDocsPage(app: App, documentPath: string): void {
  app.get("/docs", sendPage);
  app.get("/docs/", sendPage);
  app.get("/docs/static/start.js", async (_request, reply) =>
    reply.type("text/javascript; charset=utf-8").send(startScript(documentPath)),
  );
  for (const name of [STYLES, SCRIPT]) registerStaticFile(app, `/docs/static/${name}`, name);
}

function sendPage(request: FastifyRequest, reply: FastifyReply): void {
  const [path = ""] = urlOf(request.raw).split("?");
  void reply
    .header("content-security-policy", CONTENT_SECURITY_POLICY)
    .type("text/html; charset=utf-8")
    .send(pageAt(path.endsWith("/") ? "." : "./docs"));
}
