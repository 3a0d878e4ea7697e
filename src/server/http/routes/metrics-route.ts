/** `/metrics`, for Prometheus: for those who may see the cluster. What writes it is loaded by the first who asks. */
import type { Measures } from "../../metrics/measures.js";
import { scrape } from "../../metrics/scrape.js";
import { metricsSchema } from "../schemas/node-schemas.js";
import { type App, demandRight, type HttpServices, queryOf } from "../services.js";

export function registerMetricsRoute(app: App, services: HttpServices, measures: Measures): void {
  app.get("/metrics", { schema: metricsSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    demandRight(services, request.raw, ["CLUSTER", "NODES"]);
    const { expose } = await import("../../metrics/exposition.js");
    const { contentType, text } = await expose(await scrape(services.database, measures));
    return reply.type(contentType).send(text);
  });
}
