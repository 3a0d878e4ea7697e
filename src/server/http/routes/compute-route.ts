/** `POST /compute` and `/keyspaces/{name}/compute`: a formula over numbers that are in the database. */
import { assert } from "../../../core/assert.js";
import { MinikeyError } from "../../../core/errors.js";
import { readJsonRequest } from "../bodies/body-values.js";
import { type Answer, type Exchange, throughRouter } from "../exchange.js";
import { JSON_TYPE } from "../replies.js";
import { computeSchema } from "../schemas/schemas.js";
import { type App, ask, type HttpServices, keyspaceOf, queryOf } from "../services.js";
import { readContext } from "./levels.js";

export function registerComputeRoute(app: App, services: HttpServices): void {
  for (const named of [false, true]) {
    const path = named ? "/keyspaces/:keyspace/compute" : "/compute";
    app.post(
      path,
      { schema: computeSchema(named) },
      throughRouter((exchange) => compute(services, named, exchange)),
    );
  }
}

async function compute(services: HttpServices, named: boolean, exchange: Exchange): Promise<Answer["body"]> {
  const { request } = exchange;
  const query = queryOf(request, ["consistency"]);
  const context = readContext(keyspaceOf(services, request, named), query.get("consistency"));
  const body = await readJsonRequest(exchange, services, ["expression", "where", "angle"]);
  const expression = body.string("expression");
  if (expression === undefined) throw new MinikeyError("BAD_REQUEST", "Expression is required");
  const where = body.strings("where") ?? [];
  const unit = body.choice("angle", ["radians", "degrees"]) ?? "radians";
  const result = await ask(services, request, context, ["KV.COMPUTE", unit, expression, ...where.flat()]);
  assert(typeof result === "string", "a result is text");
  exchange.headers = { "content-type": JSON_TYPE };
  return JSON.stringify({ result: Number(result) });
}
