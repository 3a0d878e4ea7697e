/**
 * `/openapi.json`: OpenAPI 3.1, from the routes' schemas.
 *
 * The library that makes it is loaded by the first request for it, with an application of its own that declares the
 * same routes and listens to nobody: a start does not pay for what most nodes are never asked.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import { SHARED_SCHEMAS } from "../schemas/schemas.js";
import { type App, queryOf } from "../services.js";
import { registerDocsPage } from "./docs-page.js";

export interface Documented {
  readonly version: string;
  /** Makes an application without routes. */
  readonly makeApp: () => Promise<App>;
  /** Declares the routes to describe. */
  readonly declareRoutes: (app: App) => void;
}

export function registerOpenApi(app: App, documented: Documented): void {
  let described: Promise<string> | undefined;
  const answer = async (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
    queryOf(request.raw, []);
    described ??= describe(documented).catch((error: unknown) => {
      // The next request tries again.
      described = undefined;
      throw error;
    });
    const document = await described;
    return reply.type("application/json; charset=utf-8").send(document);
  };
  app.get("/openapi.json", answer);
  // What the page's link led to in version 0.1.0.
  app.get("/docs/json", answer);
  registerDocsPage(app, "/openapi.json");
}

/** The rest of a path by its name in the schemas. */
const nameRest = (url: string): string => url.replace("*", url.includes("/query/") ? ":path" : ":key");

/** The description of the routes, as JSON. */
async function describe({ version, makeApp, declareRoutes }: Documented): Promise<string> {
  const { default: swagger } = await import("@fastify/swagger");
  const app = await makeApp();
  try {
    for (const schema of SHARED_SCHEMAS) app.addSchema(schema);
    await app.register(swagger, {
      openapi: {
        openapi: "3.1.0",
        info: {
          title: "MinikeyDB",
          version,
          description: "A distributed, linearizable, durable key-value database.",
          license: { name: "MIT", identifier: "MIT" },
        },
        components: {
          securitySchemes: {
            password: { type: "http", scheme: "basic" },
            token: { type: "http", scheme: "bearer" },
          },
        },
        // None is needed in a cluster without passwords.
        security: [{}, { password: [] }, { token: [] }],
        tags: [{ name: "Keys" }, { name: "Documents" }, { name: "Keyspaces" }, { name: "Node" }],
      },
      refResolver: { buildLocalReference: (json) => json["$id"] as string },
      transform: ({ schema, url }) => ({ schema, url: nameRest(url) }),
    });
    declareRoutes(app);
    await app.ready();
    return JSON.stringify(app.swagger());
  } finally {
    await app.close();
  }
}
