/** `/health`, `/ready`, `/cluster`: is the process alive, can it serve, and what does it know of the others. */
import type { FastifyRequest } from "fastify";
import { MinikeyError } from "../../../core/errors.js";
import type { ClusterStatus } from "../../../node/protocol/database.js";
import { scheduleIn } from "../../backup/schedule.js";
import { toHttpError } from "../errors.js";
import { clusterSchema, healthSchema, readySchema } from "../schemas/node-schemas.js";
import { type App, demandRight, type HttpServices, queryOf } from "../services.js";
import { clusterAnswer } from "./cluster-answer.js";

/** Load balancers ask these by names of their own. By a name that is not the node's, or without a login where one is needed, they tell the status alone. */
export const PROBE_ROUTES: ReadonlySet<string> = new Set(["/health", "/ready"]);

export function registerClusterRoutes(app: App, services: HttpServices): void {
  const { access, database, guard, logins } = services;
  const mayKnowMore = (request: FastifyRequest): boolean =>
    guard.isAddressed(request.raw) && logins.isKnown(request.raw);

  app.get("/health", { schema: healthSchema }, (request, reply) => {
    queryOf(request.raw, []);
    if (!mayKnowMore(request)) return reply.send({ status: "ok" });
    const { nodeId, version, uptimeSeconds } = database.status();
    return reply.send({ status: "ok", nodeId, version, uptimeSeconds });
  });

  app.get("/ready", { schema: readySchema }, (request, reply) => {
    queryOf(request.raw, []);
    const status = database.status();
    if (status.ready && access.areKnown) return reply.send({ ready: true });
    const error = new MinikeyError("NOT_READY", "the node is not ready");
    const {
      status: code,
      headers,
      body,
    } = toHttpError(error, request.method, {
      ready: false,
      ...(mayKnowMore(request) ? { reasons: reasonsOf(status) } : {}),
    });
    return reply.code(code).headers(headers).type("application/json; charset=utf-8").send(body);
  });

  app.get("/cluster", { schema: clusterSchema }, (request, reply) => {
    queryOf(request.raw, []);
    demandRight(services, request.raw, ["CLUSTER", "NODES"]);
    return reply.send(
      clusterAnswer(database.status(), scheduleIn(database.backups.schedule), database.moves()),
    );
  });
}

/** What keeps the node from being ready, as far as its own view tells. */
function reasonsOf({ nodeId, clusterId, keyspaces, partitions }: ClusterStatus): string[] {
  if (clusterId === "") return ["the node does not know its cluster yet"];
  const reasons: string[] = [];
  for (const { keyspace, partition, leader, replicas } of partitions) {
    const own = replicas.find(({ node }) => node === nodeId);
    if (own === undefined) continue;
    const name = keyspaces.find(({ id }) => id === keyspace)?.name ?? String(keyspace);
    if (own.role === "replica") continue;
    const isEventual = keyspaces.find(({ id }) => id === keyspace)?.consistency === "eventual";
    if (isEventual || (leader !== undefined && own.role === "learner")) {
      reasons.push(`partition ${partition} of ${name} is being copied here`);
    } else if (leader === undefined) reasons.push(`partition ${partition} of ${name} has no leader`);
    else if (own.lag > 0) reasons.push(`partition ${partition} of ${name} is ${own.lag} entries behind here`);
  }
  return reasons.length > 0 ? reasons : ["the node is still starting"];
}
