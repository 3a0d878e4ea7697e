/** Several contexts of one client, as for another keyspace or level. */
import { ContextOrder } from "./context-order.js";
import type { RequestContext } from "./database.js";

/** A copy of `terms` whose commands keep their order with those of `client`, and whose stale reads show their writes. */
export function inOrderOf(client: Pick<RequestContext, "order">, terms: RequestContext): RequestContext {
  return { ...terms, order: (client.order ??= new ContextOrder()) };
}
