/** `GET /query/{path}` and `/keyspaces/{name}/query/{path}`: one place in a key's document (`commands/query.ts`). */
import type { ValueType } from "../../../core/value-types.js";
import { renderAtPath } from "../bodies/stored-value.js";
import { type Answer, type Exchange, throughRouter } from "../exchange.js";
import { bytesOf, itemsOf, JSON_TYPE } from "../replies.js";
import { querySchema } from "../schemas/schemas.js";
import { type App, ask, type HttpServices, keyspaceOf, queryOf, urlOf } from "../services.js";
import { pathAfterSlash, percentDecode } from "../text.js";
import { readContext } from "./levels.js";

export function registerQueryRoutes(app: App, services: HttpServices): void {
  for (const named of [false, true]) {
    const route = named ? "/keyspaces/:keyspace/query/*" : "/query/*";
    app.get(
      route,
      { schema: querySchema(named) },
      throughRouter((exchange) => query(services, named, exchange)),
    );
  }
}

async function query(services: HttpServices, named: boolean, exchange: Exchange): Promise<Answer["body"]> {
  const { request, response } = exchange;
  const parameters = queryOf(request, ["consistency"]);
  // Everything after `/query/`, as with keys.
  const path = percentDecode(pathAfterSlash(urlOf(request), named ? 4 : 2), "the path");
  const context = readContext(keyspaceOf(services, request, named), parameters.get("consistency"));
  const [, , type, found] = itemsOf(await ask(services, request, context, ["KV.QUERY", path]));
  const value = bytesOf(found);
  services.held.open(response).add(value.length);
  exchange.headers = { "cache-control": "no-cache", "content-type": JSON_TYPE };
  return await renderAtPath(path.utf8Slice(), bytesOf(type).latin1Slice() as ValueType, value);
}
